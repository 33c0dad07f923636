#!/bin/sh
# Random locking queries and writes beside a conflicting transaction (tests/sql/iso_conflict.c) have
# the same outcome on three nodes as on PostgreSQL. So have the interleaved transactions of
# tests/sql/iso_schedule.c. SEEDS and TABLETS select other runs.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
start_postgres 'fsync = off'
eventually sql "$(node_url 1)" -c 'ALTER SYSTEM SET privileges = enforce'

for generator in conflicts schedules; do
    "$BUILD/tests/sql/iso" "--$generator" "${SEEDS:-1..4}" --tablets "${TABLETS:-3}" --url "$URLS" \
        --against "$SOURCE" >"$DIR/out"
    check "the exit status of the $generator" 0 $?
    cat "$DIR/out"
    check "statements of the $generator have waited" 1 "$(grep -c '^waited: [1-9]' "$DIR/out")"
done
end_rounds
