/* SPDX-License-Identifier: MIT */
/* table.c - aligned columns for terminals. Widths are measured after escaping, in terminal columns. */
#include "table.h"

#include "escape.h"
#include "wrap.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { GAP = 2, NARROWEST = 4 /* one escape */ };

static bool make_room(struct table *table)
{
    if (table->count < table->capacity)
        return true;
    size_t capacity = 2 * table->capacity + TABLE_MAX_COLUMNS;
    char **cells = (char **)realloc((void *)table->cells, capacity * sizeof *cells);
    if (!cells)
        return false;
    table->cells = cells;
    table->capacity = capacity;
    return true;
}

void table_add(struct table *table, const char *text, size_t length)
{
    size_t size = 4 * length + 1, *width = &table->widths[table->count % table->columns];
    char *cell = !table->out_of_memory && make_room(table) ? malloc(size) : NULL;

    if (!cell) {
        table->out_of_memory = true;
        return;
    }
    table->cells[table->count++] = escape(cell, size, text, length, "");
    if (table->longest)
        wrap_shorten(cell, table->longest);
    if (text_width(cell) > *width)
        *width = text_width(cell);
}

void table_addf(struct table *table, const char *format, ...)
{
    char text[256];
    va_list values;

    va_start(values, format);
    vsnprintf(text, sizeof text, format, values);
    va_end(values);
    table_add(table, text, strlen(text));
}

void table_add_header(struct table *table)
{
    for (size_t i = table->count; i < table->columns; i++)
        table_addf(table, "%s", table->names[i]);
}

void table_add_time(struct table *table, int64_t ms)
{
    char text[TIME_SIZE];

    table_addf(table, "%s", ms < 0 ? "-" : time_words(ms, true, text));
}

void table_add_latency(struct table *table, int64_t us)
{
    if (us >= 0)
        table_addf(table, "%.1fms", (double)us / 1000);
    else
        table_addf(table, "-");
}

static size_t total_width(const size_t widths[TABLE_MAX_COLUMNS])
{
    size_t total = 0;

    for (size_t i = 0; i < TABLE_MAX_COLUMNS; i++)
        total += widths[i] ? widths[i] + (total ? GAP : 0) : 0;
    return total;
}

/* Leaves out optional columns, which get the width 0, and then narrows the widest ones. */
static void fit(const struct table *table, size_t width, size_t ret[TABLE_MAX_COLUMNS])
{
    memcpy(ret, table->widths, sizeof table->widths);
    for (size_t i = table->columns; i-- > 0 && total_width(ret) > width;)
        if (table->optional & 1U << i)
            ret[i] = 0;
    while (total_width(ret) > width) {
        size_t widest = 0;
        for (size_t i = 1; i < table->columns; i++)
            widest = ret[i] >= ret[widest] ? i : widest;
        if (ret[widest] <= NARROWEST)
            return;
        ret[widest]--;
    }
}

/* Returns the number of lines. With out == NULL it only counts them. */
static size_t print_row(const struct table *table, size_t row, const size_t widths[TABLE_MAX_COLUMNS], FILE *out)
{
    const char *rest[TABLE_MAX_COLUMNS];
    size_t lines = 0;

    for (size_t i = 0; i < table->columns; i++)
        rest[i] = widths[i] ? table->cells[row * table->columns + i] : "";
    for (bool more = true; more; lines++) {
        size_t padding = 0;

        more = false;
        for (size_t i = 0; i < table->columns; i++) {
            const char *text = rest[i];
            size_t length = wrap_line(text, widths[i], &rest[i]), used = text_width_of(text, length);

            if (out && length)
                fprintf(out, "%*s%.*s", (int)padding, "", (int)length, text);
            padding = (length ? 0 : padding) + (widths[i] ? widths[i] + GAP - used : 0);
            more = more || *rest[i];
        }
        if (out)
            fputc('\n', out);
    }
    return lines;
}

size_t table_rows_within(const struct table *table, size_t width, size_t lines)
{
    size_t widths[TABLE_MAX_COLUMNS], rows = 0;

    fit(table, width, widths);
    for (size_t used = 0; rows < table->count / table->columns; rows++) {
        used += print_row(table, rows, widths, NULL);
        if (used > lines)
            break;
    }
    return rows;
}

void table_truncate(struct table *table, size_t rows)
{
    while (table->count > rows * table->columns)
        free(table->cells[--table->count]);
}

bool table_print(struct table *table, FILE *out, size_t width)
{
    size_t widths[TABLE_MAX_COLUMNS];

    fit(table, width, widths);
    for (size_t row = 0; row < table->count / table->columns; row++)
        print_row(table, row, widths, out);
    table_free(table);
    return !table->out_of_memory;
}

void table_free(struct table *table)
{
    table_truncate(table, 0);
    free((void *)table->cells);
}
