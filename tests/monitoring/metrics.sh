#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The metrics of a real run, the table of docs/operations.md, and what share/ makes of them speak of the same things. promtool, where it is
# installed, reads them all, and tries the alerts.
# usage: metrics.sh TEXT      (as /metrics gives it)
set -euo pipefail
text=$(realpath "$1")
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

complain() {
    echo "$*"
    failed=1
}

sed -n 's/^# TYPE \([a-z_]*\) .*/\1/p' "$text" | sort >"$work/told"
sed -nE 's/^\| `(redlatch_[a-z_]+)` \|.*/\1/p' docs/operations.md | sort >"$work/documented"
grep -ohE 'redlatch_[a-z_]+' share/grafana.json share/alerts.yaml | sed -E 's/_(bucket|sum|count)$//' | sort -u >"$work/shown"
[ -s "$work/told" ] || complain 'the text has no metric'
# The run has plain URLs, so it must lack these. tool/test_deployments.c finds them behind Sentinel.
printf 'redlatch_node_%s\n' polls_total polls_failed_total requests_resent_total primary_changes_total shards |
    sort -o "$work/told" - "$work/told"
diff "$work/told" "$work/documented" || complain 'the metrics of a run (<) and those of docs/operations.md (>) differ'
! comm -13 "$work/told" "$work/shown" | grep . || complain 'share/ uses these metrics, which do not exist'

# A label's value that is misspelled would never alert.
while IFS='{' read -r name labels; do
    while read -r label; do
        grep -E "^$name\{" "$text" | grep -qF -- "$label" || echo "no sample of $name has $label"
    done < <(grep -oE '[a-z]+="[^"$]+"' <<<"$labels")
done < <(sed 's/\\"/"/g' share/grafana.json share/alerts.yaml | grep -ohE 'redlatch_[a-z_]+\{[^}]*\}' | sort -u) >"$work/labels"
[ ! -s "$work/labels" ] || complain "$(cat "$work/labels")"

if command -v promtool >/dev/null; then
    promtool check metrics <"$text" || complain 'promtool finds fault with the text'
    {
        printf 'groups:\n  - name: panels\n    rules:\n'
        sed 's/"expr": "/\n&/g' share/grafana.json | sed -nE 's/^"expr": "(([^"\\]|\\.)*)".*/\1/p' |
            sed -E 's/\\"/"/g; s/\$__rate_interval/5m/g; s/\$[a-z]+/.*/g; s/.*/      - record: panel\n        expr: &/'
    } >"$work/panels.yaml"
    promtool check rules "$work/panels.yaml" >"$work/out" 2>&1 || complain "a panel's query is none: $(cat "$work/out")"
    promtool check rules share/alerts.yaml >"$work/out" 2>&1 || complain "$(cat "$work/out")"
    promtool test rules tests/monitoring/alerts.yaml >"$work/out" 2>&1 || complain "$(cat "$work/out")"
else
    echo 'skipped: promtool is not installed: nothing was parsed'
fi
[ "$failed" = 0 ] && echo "$(wc -l <"$work/told") metrics are told and documented"
exit "$failed"
