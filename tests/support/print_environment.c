/* SPDX-License-Identifier: MIT */
/* print_environment.c - a test program for test_environment.sh. It runs its arguments as a command, or else prints its environment. */
#include "check.h"

#include <stdio.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    if (argc > 1) {
        execvp(argv[1], argv + 1);
        ts_fail("cannot run %s", argv[1]);
    }
    for (char **entry = environ; *entry; entry++)
        puts(*entry);
    return 0;
}
