#!/bin/sh
# While a data group has no majority, everything that does not need its tables still works.
# Of five new nodes, all hold the catalog, 2, 3 and 4 the table t, and 4 and 5 a majority of the other groups.
. "$(dirname "$0")/../support/common.sh"
NODES=5 start_cluster "$1"
on() { node=$1; shift; sql "$(node_url "$node")" "$@" 2>&1 | paste -sd ' ' -; }
other() { echo "$(node_url "$1" | sed 's#/cairn$##')/other"; }
sql "$(node_url 1)" -c 'CREATE TABLE t (k int PRIMARY KEY)' -c 'INSERT INTO t VALUES (1)' \
    -c 'CREATE FUNCTION f() RETURNS bigint STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM t); END $$' \
    -c 'CREATE DATABASE other' || exit 1
sql "$(other 1)" -c 'CREATE TABLE lost (k int PRIMARY KEY)' -c 'CREATE TABLE lost2 (k int PRIMARY KEY)' || exit 1
kill_node 4
kill_node 5
# Until a node has noticed the loss, a snapshot of all tables still asks the lost groups.
has_noticed() { grep -aE "event=node_(lost|alive) peer=$2" "$(node_store "$1").log" | tail -n 1 | grep -q lost; }
for node in 1 2 3; do
    eventually has_noticed $node 4
    eventually has_noticed $node 5
done
eventually sql "$(node_url 2)" -c 'UPDATE t SET k = k'

# A statement gives up on a group after ten seconds, so these run beside the other checks.
# They use different tables, so that neither waits for the other's lock.
sql "$(other 3)" -c 'SELECT * FROM lost' >"$DIR/select" 2>&1 &
select_pid=$!
sql "$(other 3)" -c 'DROP TABLE lost2' >"$DIR/drop" 2>&1 &
drop_pid=$!

n=1
for level in 'READ COMMITTED' 'REPEATABLE READ' SERIALIZABLE; do
    n=$((n + 1))
    check "$level" $n "$(on $((n - 1)) -c "BEGIN ISOLATION LEVEL $level" -c "INSERT INTO t VALUES ($n)" \
        -c 'SELECT count(*) FROM t' -c COMMIT)"
done
for mode in 'REPEATABLE READ' 'SERIALIZABLE READ ONLY' 'SERIALIZABLE READ ONLY DEFERRABLE'; do
    check "$mode, first without a table" '0 4' \
        "$(on 1 -c "BEGIN ISOLATION LEVEL $mode" -c 'SELECT 0' -c 'SELECT count(*) FROM t' -c COMMIT)"
done
check 'a STABLE function' 4 "$(on 1 -c 'SELECT f()')"
check 'a cursor' '1 2' "$(on 1 -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' \
    -c 'DECLARE c CURSOR FOR SELECT k FROM t ORDER BY k' -c 'FETCH 2 FROM c' -c COMMIT)"
check 'an exported snapshot ignores a later commit without an error' '4 4' "$(on 1 <<END
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT pg_export_snapshot() AS id \\gset
\\setenv ID :id
\\! psql -X -q "$(node_url 3)" -c 'INSERT INTO t VALUES (5)'
\\! psql -X -qAt "$(node_url 2)" -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' -c "SET TRANSACTION SNAPSHOT '\$ID'" -c 'SELECT count(*) FROM t'
SELECT count(*) FROM t;
END
)"
check 'write skew fails, although the first transaction enrolls after the second has ended' 1 "$(on 1 <<END | grep -c 'read/write dependencies'
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT 0;
\\! psql -X -q "$(node_url 3)" -c 'BEGIN ISOLATION LEVEL SERIALIZABLE' -c 'INSERT INTO t SELECT max(k) + 1 FROM t' -c COMMIT
INSERT INTO t SELECT max(k) + 2 FROM t;
COMMIT;
END
)"
check 'DDL' 6 "$(on 2 -c 'CREATE TABLE wide (k int PRIMARY KEY) WITH (tablets = 3)' -c 'INSERT INTO wide SELECT k FROM t' \
    -c 'ALTER TABLE wide ADD v int' -c 'CREATE INDEX ON wide (v)' -c ANALYZE -c 'SELECT count(*) FROM wide' -c 'DROP TABLE wide')"
check 'a new table avoids the lost group of its database' 1 "$(sql "$(other 2)" -c 'CREATE TABLE fresh (k int PRIMARY KEY)' \
    -c 'INSERT INTO fresh VALUES (1)' -c 'SELECT k FROM fresh' 2>&1)"
check 'pg_dump of a healthy table' '1 2 3 4 5 6' "$(pg_dump -a -t t "$(node_url 3)" 2>&1 | grep -x '[0-9]' | sort | paste -sd ' ' -)"
check 'the node is ready' ready "$(curl -s "http://$(node_http 2 | sed 's#^http://##')/ready" | head -n 1)"
wait $select_pid $drop_pid
check 'reading a lost table' 1 "$(grep -c 'cairnctl group recover [34]' "$DIR/select" || cat "$DIR/select")"
check 'dropping a lost table' 1 "$(grep -c 'cairnctl group recover [34]' "$DIR/drop" || cat "$DIR/drop")"

# Without node 1, node 2 loses its lease and has to read the catalog again.
pause_node 1
sleep 1
kill -CONT "$(node_pid 1)"
eventually sql "$(node_url 2)" -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' -c 'SELECT min(k) FROM t'
check 'after a pause' 1 "$(cat "$DIR/said")"

stop_node 1
start_node 1
eventually sql "$(node_url 1)" -c 'BEGIN ISOLATION LEVEL SERIALIZABLE' -c 'SELECT min(k) FROM t' -c COMMIT
check 'after a restart' 1 "$(cat "$DIR/said")"
end_rounds
