#!/usr/bin/env bash
# Tests that VACUUM and ANALYZE cover a large transaction that has just committed, whose rows are still on their
# way into the tablet.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
NODES=1 OPTIMIZATIONS=reclaimed_bytes=65536 start_cluster "$1"

run() { sql "$(node_url 1)" "$@"; }

# VACUUM must not wait for a prepared transaction.
run -c 'CREATE TABLE other (id int PRIMARY KEY) WITH (tablets = 3)' -c BEGIN \
    -c 'INSERT INTO other SELECT generate_series(1, 20)' -c "PREPARE TRANSACTION 'open'" \
    -c 'VACUUM FULL other' -c "COMMIT PREPARED 'open'" || exit 1

run -c 'CREATE TABLE post (id int PRIMARY KEY, body text)' \
    -c "INSERT INTO post SELECT g, md5(g::text) FROM generate_series(1, 60000) g" \
    -c 'VACUUM FULL post' || exit 1
check 'VACUUM right after a large DELETE' '10|0' "$(run -c 'DELETE FROM post WHERE id > 10' \
    -c 'VACUUM post' -c "SELECT n_live_tup, n_dead_tup FROM pg_stat_user_tables WHERE relname = 'post'")"
check 'ANALYZE right after a large INSERT' 30000 "$(run -c "INSERT INTO post SELECT g, 'new' FROM generate_series(11, 30000) g" \
    -c 'ANALYZE post' -c "SELECT reltuples FROM pg_class WHERE relname = 'post'")"

run -c 'CREATE TABLE recent (id int PRIMARY KEY)' -c 'INSERT INTO recent SELECT generate_series(1, 1000)' || exit 1
is_in_file() { run -c 'EXPLAIN ANALYZE SELECT sum(id) FROM recent' | grep -q 'blocks read=[1-9]'; }
is_in_file
check 'a small INSERT stays in memory' 1 $?
run -c 'VACUUM recent'
eventually is_in_file
check 'VACUUM flushes it' 0 $?
end_rounds
