# SPDX-License-Identifier: MIT
"""For programs that start private servers. check.c and environment.sh do the same for C and the shell."""

import os

# These name the caller's own servers, or log in to them.
PREFIXES = ("REDLATCH_", "REDISCLI_", "VALKEYCLI_", "REDIS_PASSWORD", "PG", "MYSQL_", "MARIADB_", "CONSUL_", "ETCD_")


def isolate() -> None:
    for name in [name for name in os.environ if name.startswith(PREFIXES)]:
        del os.environ[name]
    # An HTTP proxy would get the requests for private servers, too. Downloads still need it.
    direct = os.environ.get("no_proxy") or os.environ.get("NO_PROXY") or "localhost"
    os.environ["no_proxy"] = direct if direct == "*" else f"{direct},127.0.0.1"
    # Tests read the messages of other programs, and Redis 8 does not start with a locale that is not installed.
    os.environ.pop("LANGUAGE", None)
    os.environ["LC_ALL"] = "C.UTF-8"
