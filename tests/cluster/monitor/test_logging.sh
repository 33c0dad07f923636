#!/bin/sh
# Checks what the server log says about statements, plans and lock waits, in all three formats.
# shellcheck disable=SC2016 # The log contains placeholders such as $1.
. tests/cluster/support/common.sh
export SETTINGS='rebalance_delay = -1' # A change of leader would release the row locks.
start_cluster "$1"
url=$(node_url 2)
log=$(node_store 2).log

run() { printf '%s;\n' "$@" | psql -X -q "$url" >/dev/null 2>&1; }
mark() { start=$(($(wc -l <"$log") + 1)); }
recent() { tail -n "+$start" "$log"; }
has() { check "$1" found "$(recent | grep -q -e "$2" && echo found || recent)"; }
configure() {
    echo 'ALTER SYSTEM RESET ALL;' >"$DIR/changes"
    [ $# -eq 0 ] || printf 'ALTER SYSTEM SET %s;\n' "$@" >>"$DIR/changes"
    eventually sql "$(node_url 1)" -f "$DIR/changes"
    mark
}
commands() { recent | sed -n 's/.* event=statement .* statement="*\([A-Z]*\).*/\1/p' | xargs; }

run 'CREATE TABLE item (id int PRIMARY KEY, note text)' "INSERT INTO item VALUES (1, 'secret'), (2, 'b')"
configure 'log_min_duration_statement = 0'
run "SELECT id /* secret */ FROM item WHERE note = 'secret' AND id < 5"
has 'a slow statement' 'event=slow_statement .* statement="SELECT id FROM item WHERE note = $1 AND id < $2;*" query_id=-*[1-9]'
id=$(recent | sed -n 's/.* query_id=\([-0-9]*\).*/\1/p')
eventually sql "$url" -c "SELECT 1 / count(*) FROM pg_stat_statements WHERE queryid = $id"
run "DO 'BEGIN NULL; END'"
id=$(recent | sed -n 's/.* statement="DO .* query_id=\([-0-9]*\).*/\1/p')
eventually sql "$url" -c "SELECT 1 / count(*) FROM pg_stat_statements WHERE queryid = $id"
run "SELECT $(seq -s, 1000) AS the_end"
has 'a long statement' '$1000 AS the_end'
run 'SET standard_conforming_strings = off' "SELECT 'a\\' secret'" "SELECT 'secret'::int"
has 'a failed statement' 'sqlstate=22P02 .*statement="SELECT $1::int'
configure
run "SELECT 'it's secret, isn't it'"
has 'a syntax error' 'sqlstate=42601 .*statement=<redacted'

for case in 'none:' 'ddl:CREATE DROP' 'mod:CREATE INSERT INSERT PREPARE EXECUTE EXPLAIN TRUNCATE DROP' \
    'all:CREATE INSERT INSERT SELECT PREPARE EXECUTE EXPLAIN EXPLAIN TRUNCATE DROP'; do
    configure "log_statement = '${case%:*}'"
    run 'CREATE TABLE t (a text)' "INSERT INTO t VALUES ('secret')" "INSERT INTO t VALUES ('secret')" 'SELECT * FROM t' \
        'PREPARE p AS DELETE FROM t' 'EXECUTE p' 'EXPLAIN DELETE FROM t' 'EXPLAIN ANALYZE EXECUTE p' 'TRUNCATE t' 'DROP TABLE t'
    check "log_statement = ${case%:*}" "${case#*:}" "$(commands)"
done
configure 'log_statement = mod'
run "CREATE PROCEDURE touch() LANGUAGE sql AS 'UPDATE item SET note = note WHERE id = 2'" 'CALL touch()'
check 'statements inside routines are left out' CREATE "$(commands)"
mark
printf '%s\n' 'P - | DELETE FROM item WHERE id = 9' 'B - -' 'E - 0' S ---- 1 2 'C:DELETE 0' Z:I >"$DIR/extended.wire"
"$BUILD/tests/sql/wire" --url "$url" "$DIR/extended.wire" >"$DIR/played" || cat "$DIR/played"
has 'the extended protocol' 'event=statement .*"DELETE FROM item WHERE id = $1"'

configure 'auto_explain.log_min_duration = 0' 'auto_explain.log_analyze = on'
run "SELECT id /* secret */ FROM item WHERE note = 'secret' AND id < 5"
has 'a plan, although one was cached' 'event=statement_plan .*Scan.* on item .*actual time=[0-9.]* rows=1 .*note = ?'
mark
run 'CALL touch()' 'SET auto_explain.sample_rate = 0' 'SELECT 1' 'RESET ALL' "SET auto_explain.log_min_duration = '1h'" 'SELECT 1'
check 'nested, unsampled and fast statements have no plan' '' "$(recent | grep statement_plan)"
check LOAD '' "$(sql "$url" -c "LOAD 'auto_explain'" 2>&1)"
run 'SET auto_explain.log_nested_statements = on' 'DO $$ BEGIN DELETE FROM item WHERE id = 3; END $$'
has 'a nested plan' 'statement="DELETE FROM item .*plan="Delete on item'
run BEGIN 'DECLARE c CURSOR FOR SELECT * FROM item' 'FETCH c' COMMIT
has 'the plan of a cursor' 'statement="DECLARE c .*Seq Scan on item'
run 'SET auto_explain.log_format = json' 'SELECT id / (id - 1) FROM item'
has 'the plan of a failed statement' 'statement="SELECT id / .*Node Type'

configure 'log_lock_waits = on' "deadlock_timeout = '50ms'"
run 'CREATE TABLE guarded (a int)'
mkfifo "$DIR/typed"
sql "$(node_url 3)" -f "$DIR/typed" >"$DIR/holder" 2>&1 &
exec 9>"$DIR/typed"
echo "BEGIN; UPDATE item SET note = 'c' WHERE id = 1; LOCK guarded; SELECT pg_advisory_xact_lock(1);
    SELECT 'pid', pg_backend_pid();" >&9
eventually grep -q ^pid "$DIR/holder"
holder=$(sed -n 's/^pid|//p' "$DIR/holder")
run "UPDATE item SET note = 'secret' WHERE id = 1" &
run 'SELECT * FROM guarded' &
run 'SELECT pg_advisory_lock(1)' &
canceled=$!
for wait in 'on transaction .* table=public.item' 'AccessShareLock on relation .* table=public.guarded' 'on advisory lock .*'; do
    eventually grep -q "event=lock_wait .*$wait holders=$holder statement=" "$log"
done
run "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_advisory_lock%'"
wait $canceled
echo 'COMMIT;' >&9
exec 9>&-
eventually grep -q 'event=lock_acquired .*public.item' "$log"
eventually grep -q 'event=lock_acquired .*public.guarded' "$log"
check 'a canceled wait is logged once, and acquires nothing' event=lock_wait \
    "$(recent | grep 'on advisory lock' | grep -o 'event=[a-z_]*')"

configure 'log_format = json' 'log_min_duration_statement = 0'
run 'SELECT 7 AS "é""\"'
check 'JSON' 'SELECT $1 AS "é""\"' "$(echo "SELECT rtrim(:'line'::json ->> 'statement', ';')" |
    sql "$(node_url 1)" -v line="$(recent | grep slow_statement)")"
configure 'log_format = postgresql' 'log_min_duration_statement = 0'
run "SELECT 'secret'::int"
has "PostgreSQL's format" '^[-0-9]* [0-9:.]* UTC \[[0-9]*\]: user=cairn,db=cairn,app=psql,client=127.0.0.1 LOG:  duration: [0-9.]* ms  statement: SELECT $1'
has 'an error in that format' ' STATEMENT:  SELECT $1::int'

configure 'log_user_data = on' "log_statement = 'all'" 'log_min_duration_statement = 0'
run "SELECT 'visible'" "CREATE ROLE ann PASSWORD 'secret'"
has 'log_user_data' "event=statement .*SELECT 'visible'"
check 'no constant, comment or password was logged' '' "$(grep secret "$DIR"/nodes/*.log)"
end_rounds
