#!/bin/sh
# Runs tests/sql/pg on three nodes and expects PostgreSQL 15's results. A node aborts if a core
# computes for 100 ms without yielding.
. "$(dirname "$0")/common.sh"
export FIXED_LEADERS=1
STALL_MS=${STALL_MS:-100}
start_cluster "$1"
"$1/cairnsql" -q -c "ALTER SYSTEM SET privileges = enforce" "$(node_url 1)" || exit 1
slt_everywhere "$1" tests/sql/pg/*.slt
