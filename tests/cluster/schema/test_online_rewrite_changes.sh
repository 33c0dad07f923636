#!/bin/sh
# What happens to a table while its online rewrite waits for the switch decides how the rewrite ends.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0,rewrite_step_rows=64}"
use_ram_disk
start_cluster "$1"
q() { sql "$(node_url 1)" -c 'SET client_min_messages = warning' -c "$1" 2>&1; }
fresh() {
    q "DROP TABLE IF EXISTS t, other;
        CREATE TABLE t (id int PRIMARY KEY, v int, s text) ${1:-WITH (tablets = 3)};
        INSERT INTO t SELECT i, i, i FROM generate_series(1, 300) i"
}
is_waiting() { q "SELECT 1 FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND NOT granted" | grep 1; }
open_session() {
    feed 8 sql -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate "$(node_url 3)" >"$DIR/out" 2>&1
    session=$!
    echo "$1; SELECT 'ready';" >&8
    eventually grep ready "$DIR/out"
}
close_session() {
    printf '%s;\n\\q\n' "$1" >&8
    wait "$session"
}

# during COMMANDS CHANGE [MESSAGE [SEVERITY]] runs CHANGE after all rows have been copied once. A
# reader keeps the rewrite from making its switch until then, and commits the change itself.
during() {
    open_session 'BEGIN; LOCK t IN ACCESS SHARE MODE'
    sql -v VERBOSITY=terse "$(node_url 2)" -c "ALTER TABLE t $1" >"$DIR/alter" 2>&1 &
    alter=$!
    eventually is_waiting
    close_session "$2; COMMIT"
    wait "$alter"
    check "$1 beside $2" "ready ${3:+${4:-ERROR}:  $3}" "$(cat "$DIR/out") $(cat "$DIR/alter")"
}

rekey='DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (v)'
fresh
during "$rekey" 'UPDATE t SET v = 1 WHERE id = 300' 'could not create unique index "t_pkey"'
during 'ALTER s TYPE int USING s::int' "UPDATE t SET s = 'x' WHERE id = 1" \
    'invalid input syntax for type integer: "x"'
during 'ALTER id TYPE bigint, ADD CHECK (v > 0)' 'UPDATE t SET v = 0 WHERE id = 300' \
    'check constraint "t_v_check" of relation "t" is violated by some row'
during "$rekey" 'INSERT INTO t VALUES (0)' 'column "v" of relation "t" contains null values'
during 'ADD k serial, ADD EXCLUDE (v WITH =)' 'INSERT INTO t VALUES (-1, 5)' \
    'could not create exclusion constraint "t_v_excl"'
check 'the table is as it was' '(1,1,x)|integer|' \
    "$(q "SELECT t, pg_typeof(id), to_regclass('t_k_seq') FROM t WHERE id = 1")"

fresh
during "$rekey" 'UPDATE t SET v = 301 - v'
check 'rows that swap their keys are no duplicates' 300 "$(q 'SELECT count(*) FROM t WHERE id + v = 301')"
again='table "t" was altered while it was being rewritten, so the statement starts again'
during 'ALTER id TYPE bigint' 'ALTER TABLE t ADD z int DEFAULT 2' "$again" NOTICE
check 'both changes are kept' 'bigint|600' "$(q 'SELECT pg_typeof(min(id)), sum(z) FROM t')"
during 'ALTER id TYPE int' 'TRUNCATE t' "$again" NOTICE
check 'truncated rows do not return' 0 "$(q 'SELECT count(*) FROM t')"
during 'ALTER id TYPE bigint' 'DROP TABLE t' 'table "t" was dropped while it was being rewritten'

fresh
q 'CREATE TABLE other (id int PRIMARY KEY); INSERT INTO other SELECT generate_series(1, 300)'
refer='ALTER id TYPE bigint, ADD FOREIGN KEY (v) REFERENCES other'
violation='insert or update on table "t" violates foreign key constraint "t_v_fkey"'
during "$refer" 'DELETE FROM other WHERE id = 7' "$violation"
during "$refer" 'UPDATE t SET v = 999 WHERE id = 7' "$violation"
during "$refer" 'INSERT INTO other VALUES (999)'

fresh 'PARTITION BY RANGE (id); CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (100);
    CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (100) TO (1000)'
during 'ALTER v TYPE bigint USING v * 2, ADD k serial' 'ANALYZE t; GRANT SELECT ON t TO PUBLIC;
    CREATE TABLE t3 PARTITION OF t FOR VALUES FROM (1000) TO (2000);
    UPDATE t SET id = id + 950 WHERE id < 60'
check 'rows move between partitions' '90300|300' "$(q 'SELECT sum(v), count(DISTINCT k) FROM t')"

fresh "WITH (tablets = 3, distribute_by = 'id')"
during 'DROP CONSTRAINT t_pkey, ALTER id TYPE bigint USING -id' 'DELETE FROM t WHERE id > 100'
check 'a co-located table' '100|5' "$(q 'SELECT count(*), (SELECT v FROM t WHERE id = -5) FROM t')"

open_session 'BEGIN ISOLATION LEVEL REPEATABLE READ'
q 'ALTER TABLE t ALTER v TYPE bigint'
close_session 'SELECT count(*) FROM t'
check 'an older snapshot fails' 'ERROR:  40001' "$(tail -n 1 "$DIR/out")"

q 'INSERT INTO t SELECT generate_series(1, 20000)'
check 'a blocking rewrite says why' \
    'NOTICE:  table "t" is locked while it is rewritten, because the transaction has already written or locked it' \
    "$(sql "$(node_url "$(leader_of t)")" -c 'BEGIN; LOCK t; ALTER TABLE t ALTER v TYPE int; COMMIT' 2>&1)"
end_rounds
