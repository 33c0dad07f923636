#!/bin/sh
# A check skips no replica of a healthy cluster, although its ranges leave their groups and return.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=shuffle_ranges=retry,replica_digest_bytes=eager}" "${CHECKS:=10}"
use_ram_disk
start_cluster "$1"
sql "$(node_url 1)" -c "CREATE TABLE t (id int PRIMARY KEY, v text) WITH (tablets = 2);
    INSERT INTO t SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, 2000) i"

checkers=
for node in 1 2 3; do
    yes "BEGIN; SELECT r->'findings', r->'skipped' FROM cairn_check('t') r; COMMIT;" | head -n "$CHECKS" |
        PGOPTIONS='-c client_min_messages=warning' sql "$(node_url "$node")" >"$DIR/checked.$node" 2>&1 &
    checkers="$checkers $!"
done
# shellcheck disable=SC2086
wait $checkers
check 'all checks are complete' "$((3 * CHECKS)) []|[]" "$(sort "$DIR"/checked.* | uniq -c | sed 's/^ *//' | cut -c 1-300)"
end_rounds
