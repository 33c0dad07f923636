#!/bin/sh
# A bulk load must not wait for the log for each row if its rows arrive one by one.
export NODES=1
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
use_ram_disk
start_cluster "$1"
syncs() { metric_sum 1 log_syncs_total; }

before=$(syncs)
sql "$URLS" -c "CREATE TABLE t AS SELECT g, digest FROM generate_series(1, 3000) g,
    LATERAL (SELECT md5(g::text) AS digest) x" || exit 1
count=$(($(syncs) - before))
[ -n "${OPTIMIZATIONS:-}" ] || [ "$count" -lt 1000 ]
round_is "3,000 rows take $count log syncs" $?
check "all rows are stored" "3000|4501500" "$(sql "$URLS" -c "SELECT count(*), sum(g) FROM t WHERE digest = md5(g::text)")"

# fails ROW loads a duplicate key at row 500 and divides by zero at ROW.
fails() {
    sql -v VERBOSITY=sqlstate "$URLS" -c "CREATE TABLE u (id int PRIMARY KEY, v int); INSERT INTO u
        SELECT g % 499, v FROM generate_series(1, 3000) g, LATERAL (SELECT 1 / (g - $1) AS v OFFSET 0) x" 2>&1
}
check "an earlier error of the query comes first" "ERROR:  22012" "$(fails 499)"
check "an earlier duplicate comes first" "ERROR:  23505" "$(fails 501)"
end_rounds
