#!/bin/sh
# Compares schema changes with the records of PostgreSQL in schema_locks.txt. Each statement must
# block exactly the same readers and writers, must not wait for any others, and must do no more work
# on rows. The three sessions use different nodes. The forms with CONCURRENTLY are in
# tests/sql/isolation/schema/concurrent_removal.iso.
#
# With POSTGRES_URL, the script verifies the records themselves on a new PostgreSQL server.
. "$(dirname "$0")/../support/common.sh"
if [ -n "${POSTGRES_URL:-}" ]; then
    DIR=$(mktemp -d)
    URLS=$POSTGRES_URL
else
    use_ram_disk
    FIXED_LEADERS=1 start_cluster "$1"
fi
sql "${URLS%%,*}" -c 'SET client_min_messages = error' -f tests/cluster/schema/schema_locks.sql || exit 1

awk -F '|' -v postgres="${POSTGRES_URL:-}" '!/^#/ && NF {
    if (NF > 3 && !postgres) { $1 = $4; $2 = $5 }
    printf "b> BEGIN; CALL use_others($$%s$$)\nBEGIN\nCALL\n", $1
    printf "a> BEGIN; SET LOCAL lock_timeout = 5000; SELECT measure($$%s$$) %s $$%s$$\n", $3, postgres ? "=" : "<=", $2
    printf "BEGIN\nSET\nt\nSELECT 1\n"
    printf "c> SELECT blocked() -- %s\n%s\nSELECT 1\n", $3, $1
    printf "c> SET lock_timeout = 5000; CALL use_others($$%s$$) -- %s\nSET\nCALL\n", $1, $3
    printf "a> ROLLBACK\nROLLBACK\nb> ROLLBACK\nROLLBACK\n"
    # Wait until the locks are gone on the node of the probe.
    printf "c> CALL use_others($$-$$)\nCALL\n"
}' tests/cluster/schema/schema_locks.txt >"$DIR/schema_locks.iso"
"$1/tests/sql/iso" --url "$URLS" "$DIR/schema_locks.iso"
