/* SPDX-License-Identifier: MIT */
/* json.h - JSON to stdout. Commas and keys are its matter; in an array the key is NULL. */
#ifndef TOOL_JSON_H
#define TOOL_JSON_H

#include <stddef.h>
#include <stdint.h>

void json_open(const char *key, char bracket); /* '{' or '[' */
void json_close(char bracket);                 /* '}' or ']'; after the last one the line ends */
void json_number(const char *key, int64_t value);
void json_decimal(const char *key, double value, int decimals);
void json_null(const char *key);
void json_text(const char *key, const char *value);
void json_bytes(const char *key, const void *value, size_t length); /* what is not UTF-8 becomes {"hex": "..."} */

#endif
