#!/bin/sh
# PostgreSQL 15's answers (tests/sql/pg) from three nodes; what keeps a core for 100 ms ends its node.
. "$(dirname "$0")/common.sh"
STALL_MS=${STALL_MS:-100}
start_cluster "$1"
"$1/cairnsql" -q -c "ALTER SYSTEM SET privileges = enforce" "$(node_url 1)" || exit 1
slt_everywhere "$1" tests/sql/pg/*.slt
