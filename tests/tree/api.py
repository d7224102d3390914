#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Check that docs/api.md names every public function, and every field under its struct's heading.

The check first runs on a small header with known gaps, to show that it finds them.

usage: api.py      (from anywhere)
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

FUNCTION = re.compile(r"(?:RL_API|static inline|#define)\s[^;(#]*?\b(rl_\w+)\(")
STRUCT = re.compile(r"typedef struct (rl_\w+) \{(.*?)\}", re.DOTALL)
DECLARATOR = re.compile(r"(\w+)(?:\[\w+\])*\s*[,;]")
FUNCTION_POINTER = re.compile(r"\(\*(\w+)\)\(.*?\)")
EXPLAINED_ONCE = re.compile(r"size|reserved\d*")


def check(headers: str, page: str) -> tuple[list[str], int, int]:
    """Returns the missing names, and the numbers of functions and fields."""
    code = re.sub(r"/\*.*?\*/", "", headers, flags=re.DOTALL)
    functions = FUNCTION.findall(code)
    missing = [name for name in functions if f"`{name}`" not in page]
    count = 0
    for struct, body in STRUCT.findall(code):
        section = page.partition(f"\n### `{struct}`\n")[2].partition("\n#")[0]
        declared = DECLARATOR.findall(FUNCTION_POINTER.sub(r"\1", body))
        fields = [name for name in declared if not EXPLAINED_ONCE.fullmatch(name)]
        missing += [f"{struct}.{name}" for name in fields if f"`{name}`" not in section]
        count += len(fields)
    return missing, len(functions), count


def self_test() -> None:
    header = """
        RL_API RL_CHECK const char *rl_a(int x); /* RL_API int rl_comment(void); */
        static inline int rl_b(void) { return rl_a(1); }
        #define rl_c(x) rl_a(x)
        typedef struct rl_s { size_t size; int one, two[N]; void (*three)(int a, int b); int reserved2; } rl_s;
    """
    everything = ["rl_a", "rl_b", "rl_c", "rl_s.one", "rl_s.two", "rl_s.three"]
    for page, expected in (
        ("", everything),
        ("`rl_a` `rl_b` `rl_c`\n### `rl_s`\n`one` `two` `three`", []),
        ("`rl_a_b` `rl_b` `rl_c`\n### `rl_s`\n`one` `two`\n### `rl_t`\n`three`", ["rl_a", "rl_s.three"]),
    ):
        missing = check(header, page)[0]
        if missing != expected:
            sys.exit(f"self-test with {page!r}: expected {expected}, got {missing}")


def main() -> None:
    self_test()
    root = Path(__file__).resolve().parents[2]
    headers = "".join(path.read_text(encoding="utf-8") for path in sorted(root.glob("include/*.h")))
    missing, functions, fields = check(headers, (root / "docs/api.md").read_text(encoding="utf-8"))
    if missing:
        sys.exit(f"docs/api.md lacks {', '.join(missing)}")
    if not functions or not fields:
        sys.exit("no function or no field was found in include/")
    print(f"{functions} functions and {fields} fields, all named")


if __name__ == "__main__":
    main()
