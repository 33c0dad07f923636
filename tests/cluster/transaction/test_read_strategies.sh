#!/bin/sh
# EXPLAIN (ANALYZE, SNAPSHOT) names the strategy with which a statement has read.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
# The lower threshold lets a slow machine get a read lease.
OPTIMIZATIONS=normal,read_lease_reads=4 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE item (id int PRIMARY KEY, n int)' \
    -c 'CREATE TABLE line (n int)' -c 'CREATE TABLE rate (n int) WITH (reference)' \
    -c 'INSERT INTO item VALUES (1, 1)' \
    -c "CREATE FUNCTION total() RETURNS int STABLE LANGUAGE plpgsql
        AS 'BEGIN RETURN (SELECT sum(n) FROM item); END'" || exit 1
wait_healthy || exit 1
LOOKUP='SELECT n FROM item WHERE id = 1;'

leader() { node_url "$(leader_of item)"; }
follower() { node_url $(($(leader_of item) % 3 + 1)); }
# uses leader|follower STRATEGY STATEMENT [EARLIER_STATEMENTS]
uses() {
    echo "${4:-} EXPLAIN (ANALYZE, SNAPSHOT) $3" | sql "$("$1")" | grep -qx "Read Strategy: $2"
}

eventually uses leader leaders "$LOOKUP"
eventually uses follower 'no tables' 'SELECT 1'
eventually uses follower transaction "$LOOKUP" 'BEGIN ISOLATION LEVEL REPEATABLE READ;'
eventually uses follower 'all groups' 'SELECT total()'
eventually uses follower 'write only' 'INSERT INTO line VALUES (1)'
eventually uses follower 'first scan' 'UPDATE item SET n = 2 WHERE id = 1'
eventually uses follower leaders 'SELECT random() FROM item'
eventually uses follower 'read index' 'SELECT * FROM item, line' 'UPDATE line SET n = n;'
eventually uses follower 'read lease' "$LOOKUP" "$(yes "$LOOKUP" | head -n 50)"
eventually uses follower 'reference leases' 'SELECT * FROM rate'
eventually uses follower stale "$LOOKUP" "SET max_read_staleness = '10s';"

answer() { psql -X -q -A -t "$(node_url 1)" -c "$1" 2>&1; }
check 'JSON has the strategy' 1 \
    "$(answer 'EXPLAIN (ANALYZE, SNAPSHOT, FORMAT JSON) SELECT 1' | grep -c '"Read Strategy": "no tables"')"
check 'the line needs the option' 'Execution Time' \
    "$(answer "EXPLAIN (ANALYZE, VERBOSE) $LOOKUP" | grep -oE 'Read Strategy|Execution Time')"
check 'the option needs ANALYZE' 'ERROR:  EXPLAIN option SNAPSHOT requires ANALYZE' \
    "$(answer "EXPLAIN (SNAPSHOT) $LOOKUP")"
end_rounds
