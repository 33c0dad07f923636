#!/usr/bin/env bash
# Tests what changes cost on a sharded table: row estimates count live rows, an ordered read fetches
# about its LIMIT, and every replica frees the space of deleted rows, with and without VACUUM.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
OPTIMIZATIONS=reclaimed_bytes=65536 start_cluster "$1"

on() { sql "$(node_url "$1")" "${@:2}"; }
file_kb() { du -sk --apparent-size "$(node_store "$1")/sst" 2>/dev/null | cut -f 1; }
all_below() { [ "$(file_kb 1)" -lt "$1" ] && [ "$(file_kb 2)" -lt "$1" ] && [ "$(file_kb 3)" -lt "$1" ]; }

on 1 -c 'CREATE TABLE post (id int PRIMARY KEY, likes int, body text) WITH (tablets = 6)' \
    -c "INSERT INTO post SELECT g, 0, (SELECT string_agg(md5(g || '.' || i), '') FROM generate_series(1, 8) i)
        FROM generate_series(1, 30000) g" -c 'VACUUM FULL post' || exit 1
loaded=$(file_kb 1)
check 'VACUUM FULL writes the rows to files' 1 $((loaded > 3000))

on 2 -c 'UPDATE post SET likes = 1 WHERE id % 50 = 0' -c 'ANALYZE post' || exit 1
check 'the estimate after an update' 30000 "$(on 2 -c "SELECT reltuples FROM pg_class WHERE relname = 'post'")"
for node in 1 2 3; do
    check "the updated rows through node $node" '30000|600|7680000' \
        "$(on $node -c 'SELECT count(*), sum(likes), sum(length(body)) FROM post')"
    check "a page through node $node" '29999 29998 29997 t' "$(on $node -c BEGIN \
        -c 'SELECT id FROM post WHERE likes + 0 = 0 ORDER BY id DESC LIMIT 3' \
        -c "SELECT seq_tup_read + idx_tup_fetch < 200 FROM pg_stat_xact_user_tables WHERE relname = 'post'" | paste -sd ' ')"
done

# This is too little for an automatic purge.
on 3 -c 'DELETE FROM post WHERE id % 10 = 1' -c 'VACUUM post' || exit 1
check 'VACUUM leaves no dead rows' '27000|0' \
    "$(on 3 -c "SELECT n_live_tup, n_dead_tup FROM pg_stat_user_tables WHERE relname = 'post'")"
eventually all_below $((loaded * 95 / 100))

on 1 -c 'DELETE FROM post WHERE id > 3000' || exit 1
eventually all_below $((loaded / 5))
kill_node 3
check 'VACUUM FULL without a node' 2700 "$(eventually on 1 -c 'SELECT count(*) FROM post' >/dev/null 2>&1
    on 1 -c 'VACUUM FULL post' -c 'SELECT count(*) FROM post')"
end_rounds
