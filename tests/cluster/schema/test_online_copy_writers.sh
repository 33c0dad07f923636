#!/bin/sh
# An online rewrite ends although its writers never pause, and they get no error.
# With ROW_S=0.03, the copy is so slow that it has to throttle them several times.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
OPTIMIZATIONS=online_rewrite_bytes=0,rewrite_restarts=2,copy_throttle_overruns=0 start_cluster "$1"
q() { sql "$(node_url 1)" -c "SET statement_timeout = '120s'" -c "$1" 2>&1; }
q 'CREATE TABLE t (id int PRIMARY KEY, v int, n int); INSERT INTO t SELECT i, i, 0 FROM generate_series(1, 100) i;
    CREATE FUNCTION size() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM t); END $$'
printf '%s\n' '\set id random(1, 100)' 'UPDATE t SET n = n + 1 WHERE id = :id' '\sleep 2 ms' >"$DIR/script"
pgbench -n -T 600 -f "$DIR/script" -l --log-prefix "$DIR/latency" "$(node_url 2)" >"$DIR/writer" 2>&1 &
LOAD_PID=$!
eventually q 'SELECT 1 / sum(n) FROM t'

# Converting a row takes longer than writing it. Only an overloaded machine causes the warning.
check 'a writer that is faster than the copy' '' \
    "$(q "ALTER TABLE t ALTER v TYPE bigint USING v + (pg_sleep(${ROW_S:-0.004}) IS NULL)::int" | grep -v '^WARNING.*may now wait')"
check 'a function that reads the table' '' \
    "$(q 'ALTER TABLE t ALTER v TYPE int USING v + size()' | grep -v '^NOTICE.*calls a function that uses the table')"

kill -ALRM "$LOAD_PID" # pgbench ends as if its time were over.
wait "$LOAD_PID"
check 'the exit status of the writer' 0 $?
LOAD_PID=
check 'the rows' "15050|$(cat "$DIR"/latency.* | wc -l)" "$(q 'SELECT sum(v), sum(n) FROM t')"
awk '$3 > most { most = $3 } END { printf "the longest write took %d ms\n", most / 1000 }' "$DIR"/latency.*
end_rounds
