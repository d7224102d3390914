#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tests/run.sh --ci counts changes from the last release, and fails where it could not check them. A failure or a forbidden skip fails it.
# --due runs a suite until it has passed in full on a clean commit.
# The real runner works on a small repository, with the real table and a stub in place of meson.
set -euo pipefail
command -v git >/dev/null || { echo 'SKIP: git is not installed' && exit 77; }
tests=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset CI CI_BASE

commit() {
    git add .
    git -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false commit -qm "$1"
}

# gives STATUS PATTERN ARGUMENT...: the runner ends with this status, and prints such a line.
gives() {
    local status=0
    tests/run.sh "${@:3}" >"$work/said" 2>&1 || status=$?
    [ "$status" = "$1" ] && grep -q "$2" "$work/said" && return
    cat "$work/said" && echo "expected of ${*:3}: status $1, and $2" && exit 1
}

mkdir -p "$work/clone/tests/"{compat,model}
cd "$work/clone"
git init -q
echo /build >.gitignore
cp "$tests"/{run.sh,rows.py,rows.toml,meson.build} tests
echo "# The record" >tests/passed.txt
cat >tests/packages.sh <<'END'
core_packages=()
packages_need() { :; }
packages_want() { :; }
packages_missing() { :; }
conda_package() { mkdir -p "build/conda/${1/=/-}/bin" && ln -sf /bin/echo "build/conda/${1/=/-}/bin/${1%=*}"; }
END
echo '#!/bin/sh' >tests/builds.sh
cat >tests/run_tests.py <<'END'
#!/bin/sh
# Every test passes, but the suite $SUITE leaves $RESULTS and ends with $STATUS.
mkdir -p "$1/meson-logs"
case " $* " in *" --suite=$SUITE "*) ;; *) RESULTS=passed STATUS=0 ;; esac
[ -z "$RESULTS" ] || printf '%b\n' "$RESULTS" >"$1/meson-logs/$2.results"
exit "${STATUS:-0}"
END
chmod +x tests/{builds.sh,run_tests.py}
commit 'The release'
printf '1.0 %s\n\n' "$(git rev-parse --short HEAD)" >tests/compat/releases.txt
touch tests/model/changed.pml
commit 'The change'
touch CHANGELOG.md
commit 'A later commit'
git update-ref refs/remotes/origin/main HEAD

gives 0 ' builds: .* model ' --ci
if grep ' package ' "$work/said"; then echo 'a suite has run although its inputs are unchanged' && exit 1; fi
CI_BASE=missing gives 1 'git does not know that commit' --ci
gives 2 'no row or suite is called strom' strom
gives 0 ' redis: topology ' topology
SUITE=plain RESULTS='failed\ncause two holders' STATUS=1 gives 1 '^default failed: two holders' --ci
grep -q '^mutations  *ok' "$work/said"
SUITE=lint RESULTS='' STATUS=1 gives 1 '^builds  *FAILED' lint
SUITE=lint RESULTS=passed STATUS=1 gives 1 '^builds  *FAILED' lint
skipped='skipped\nnote skipped: no abidiff'
SUITE=compat RESULTS=$skipped gives 1 'must not be skipped: no abidiff' --ci compat
SUITE=mutations RESULTS=$skipped gives 1 'must not be skipped' --ci mutations
SUITE=compat RESULTS=$skipped gives 0 '^default  *skipped' compat
CI=true SUITE=fleet RESULTS=$skipped gives 1 'must not be skipped' --all fleet
SUITE=newest RESULTS='passed\nnote skipped: a_case' gives 1 'valkey failed: .* must not be skipped: a_case' newest

git diff --exit-code # Only --all and --due write the record.

# is_due ROW/SUITE yes|no
is_due() {
    local found=no
    if grep -qx "$1" <(tests/run.sh --due --list); then found=yes; fi
    [ "$found" = "$2" ] || { echo "line ${BASH_LINENO[0]}: is $1 due? $found" && exit 1; }
}
SUITE=threads RESULTS=failed STATUS=1 gives 1 '^tsan  *FAILED' --due tsan
SUITE=threads RESULTS='passed\nskipped\ngap no g++' gives 0 'not recorded.*no g++' --due tsan
touch untracked
gives 0 'not recorded.*clean commit' --due tsan
rm untracked
is_due tsan/tsan yes
gives 0 '^default  *ok' --all plain
is_due default/plain no
is_due default/smallest yes
SUITE=lint RESULTS=failed STATUS=1 gives 1 '^builds  *FAILED' --due builds
[ "$(tests/run.sh --due --list | grep ^builds/)" = builds/lint ] # Its neighbours share its queue in CI.
gives 0 ' builds: lint \.\.\.' --due builds
SUITE=real RESULTS='passed\nskipped\ngap envoy is not installed' gives 0 '^bench  *ok' --due
[ -z "$(tests/run.sh --due --list)" ]
mkdir -p docs lib/discovery
touch docs/guide.md
commit 'The record, and a page'
is_due default/plain yes
is_due tsan/tsan no
gives 0 ' default: ' --ci
if grep topology "$work/said"; then echo 'topology has run although its inputs are unchanged' && exit 1; fi
touch lib/discovery/discovery.c
commit 'Failover code'
is_due tsan/tsan yes
gives 0 ' default: .* topology ' --ci

for row in $(tests/run.sh --due --list | cut -d/ -f1 | uniq); do
    grep -q "\"$row\"" "$tests/../.github/workflows/ci.yml" || { echo "the weekly workflow lacks the row $row" && exit 1; }
done

git clone -q --depth 1 "file://$work/clone" "$work/shallow"
mkdir "$work/archive" build/archive
git archive HEAD | tar -x -C "$work/archive"
git archive HEAD | tar -x -C build/archive
cd build/archive
gives 1 'not a git checkout of its own' --ci
cd "$work/shallow"
gives 1 'this clone is shallow' --ci
cd "$work/archive"
GIT_CEILING_DIRECTORIES=$work gives 1 'not a usable git checkout' --ci
gives 0 '^core  *ok'
