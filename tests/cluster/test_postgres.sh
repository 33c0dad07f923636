#!/bin/sh
# Runs tests/sql/pg on three nodes and expects PostgreSQL 15's results. A node aborts if a core
# computes for 100 ms without yielding.
#
# With EVERY=N, only every Nth file runs, and each file that mentions parallel execution.
. "$(dirname "$0")/common.sh"
export FIXED_LEADERS=1
STALL_MS=${STALL_MS:-100}
start_cluster "$1"
"$1/cairnsql" -q -c "ALTER SYSTEM SET privileges = enforce" "$(node_url 1)" || exit 1
files=$({
    find tests/sql/pg -name '*.slt' | LC_ALL=C sort | awk -v every="${EVERY:-1}" 'NR % every == 0'
    grep -ilE 'parallel|worker| cores' tests/sql/pg/*.slt
} | LC_ALL=C sort -u)
# shellcheck disable=SC2086
slt_everywhere "$1" $files
