#!/bin/sh
# Temporary tables are local to the session's node, and cause no RPCs and no WAL syncs. Large ones
# are stored in temp/, are encrypted if the store is, and are removed when the session or process
# ends.
. "$(dirname "$0")/../support/common.sh"
export CORES=2
start_cluster "$1"

"$BUILD/tests/sql/slt" --url "$URLS" tests/sql/session/temporary*.slt >"$DIR/slt" || cat "$DIR/slt"
check "PostgreSQL's answers" "0 failed" "$(sed -n '$s/.*passed, //p' "$DIR/slt")"

# NODE: opens a session, to which `say TEXT` sends statements and prints psql's output
open_session() {
    feed 3 psql -X -q -A -t "$(node_url "$1")" >>"$DIR/out" 2>&1
}
say() {
    : >"$DIR/out"
    printf '%s\n\\echo .\n' "$1" >&3
    eventually grep -q '^\.$\|connection to server was lost' "$DIR/out"
    grep -v '^\.$' "$DIR/out"
}
traffic() {
    for n in 1 2 3; do curl -s --noproxy '*' "http://$(node_http "$n")/metrics"; done |
        awk '/^cairn_(log_syncs|rpc_requests_sent)_total/ { sum += $2 } END { print sum }'
}
# Checks that the statements cause no RPCs or WAL syncs. An idle cluster has a few of each per
# second, whereas replicated work causes at least two per statement.
is_silent() { # NAME STATEMENTS
    before=$(traffic) began=$(date +%s)
    check "$1: runs" "" "$(say "$(for _ in $(seq 150); do echo "$2"; done)")"
    beyond=$(($(traffic) - before - 20 * ($(date +%s) - began + 5)))
    check "$1: requests and syncs beyond an idle cluster's" 0 $((beyond > 0 ? beyond : 0))
}
files() { find "$(node_store 1)/temp" -type f | wc -l; }
has_no_files() { [ "$(files)" = 0 ]; }

od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$DIR/key"
chmod 600 "$DIR/key"
stop_node 1
start_node 1 --store-key "file:$DIR/key"
wait_healthy
open_session 1
say "CREATE TEMP TABLE t (k int PRIMARY KEY, v int); CREATE INDEX ON t (v);"
is_silent rows "INSERT INTO t VALUES (1, 1), (2, 2); UPDATE t SET v = 3 WHERE v = 1; DELETE FROM t;"
is_silent objects "CREATE TEMP TABLE u (k serial PRIMARY KEY, v int CHECK (v > 0));
    CREATE TEMP VIEW w AS TABLE u; INSERT INTO u (v) VALUES (1); CREATE INDEX ON u (v);
    ALTER TABLE u ADD t text; TRUNCATE u RESTART IDENTITY; ANALYZE u; DROP VIEW w; DROP TABLE u;"
say "CREATE TEMP TABLE c (k int GENERATED ALWAYS AS IDENTITY) ON COMMIT DELETE ROWS;"
is_silent "ON COMMIT" "INSERT INTO c DEFAULT VALUES; CREATE TEMP TABLE d ON COMMIT DROP AS TABLE c;"

other() { sql "$(node_url 2)" -c "$1" 2>&1; }
other "CREATE TABLE kept (a int, b text); INSERT INTO kept VALUES (1, 'b');
       CREATE TYPE mood AS ENUM ('fine'); CREATE TYPE pair AS (x int, y text);
       CREATE TYPE box_of AS (v int);
       CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1'"
say "CREATE TEMP TABLE uses (k int DEFAULT one(), m mood, p pair[]);
     INSERT INTO uses VALUES (7, 'fine', ARRAY[(1, 'y')::pair]);
     CREATE TEMP VIEW of_a AS SELECT a FROM kept; CREATE TEMP VIEW of_b AS SELECT b FROM kept;
     CREATE TEMP TABLE heir () INHERITS (kept); INSERT INTO heir VALUES (2);
     CREATE TYPE pg_temp.around AS (b box_of);
     CREATE FUNCTION public.k_of(uses) RETURNS int LANGUAGE sql AS 'SELECT \$1.k';"
check "others see none of it" "0|1|" "$(other "SELECT count(*), (SELECT count(*) FROM kept),
    to_regproc('k_of') FROM pg_class WHERE relpersistence = 't'")"
check "what lasts cannot use it" 1 \
    "$(say 'CREATE TABLE holds (u uses);' | grep -c 'cannot use temporary object "uses"')"
check "nor once a block is over" "1 0" "$(say "BEGIN; CREATE TEMP SEQUENCE lent; SAVEPOINT before;
    ALTER TABLE kept ALTER a SET DEFAULT nextval('lent'); RELEASE before; COMMIT;" |
    grep -c 'cannot use temporary object "lent"') $(other 'SELECT count(*) FROM pg_attrdef')"
check "tablets are not for it, and it says so" 2 "$(say 'CREATE TEMP TABLE one (k int) WITH (tablets = 4);
    ALTER TABLE one SET (tablets = 2);' | grep -c 'NOTICE: .* has one tablet')"
check "others drop and alter what it uses" "" "$(other "DROP TYPE mood; DROP FUNCTION one;
    ALTER TYPE pair DROP ATTRIBUTE x, ADD ATTRIBUTE z int; ALTER TABLE kept DROP b, ADD c int;
    ALTER TYPE box_of ALTER ATTRIBUTE v TYPE text")"
check "it follows, and says so" 4 "$(say 'BEGIN; TABLE of_a; ROLLBACK;' | grep -c WARNING)"
check "again after a rollback" '7|{"(y,)"} | 1 2| 7| ' "$(say "SET client_min_messages = error;
    INSERT INTO uses DEFAULT VALUES; TABLE uses; TABLE of_a; TABLE heir;
    SELECT k_of(uses), to_regclass('of_b') FROM uses WHERE k = 7;" | tr '\n' ' ')"
check "a type keeps its fields" "(v)" "$(say "SELECT (ROW(ROW('v'))::around).b;")"
other "CREATE TABLE model (k serial, a int, b int, c int); INSERT INTO model (a) VALUES (1)"
say "CREATE TEMP TABLE alike (LIKE model INCLUDING DEFAULTS); ALTER TABLE alike ALTER k DROP NOT NULL;
     CREATE FUNCTION pg_temp.mark() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.a = -new.a; RETURN new; END';
     CREATE TRIGGER of_a BEFORE UPDATE ON model FOR EACH ROW WHEN (new.a > 0) EXECUTE FUNCTION pg_temp.mark();
     CREATE TRIGGER of_b BEFORE UPDATE ON model FOR EACH ROW WHEN (new.b > 0) EXECUTE FUNCTION pg_temp.mark();
     CREATE POLICY of_b ON model USING (b IN (SELECT b FROM alike));
     CREATE RULE of_c AS ON UPDATE TO model DO ALSO INSERT INTO alike (c) VALUES (new.c);
     CREATE STATISTICS pg_temp.of_both ON a, b FROM model;"
other "ALTER TABLE model DROP b, DROP c, DROP k"
check "what read a dropped column or sequence goes" "-2 |3|| 0" "$(say "UPDATE model SET a = 2 RETURNING a;
    INSERT INTO alike (a) VALUES (3); TABLE alike;
    SELECT count(*) FROM (SELECT oid FROM pg_policy UNION SELECT oid FROM pg_statistic_ext) o;" | paste -sd ' ')"
check "a cursor reads what was dropped since" "1 2" "$(say "BEGIN; CREATE TEMP TABLE was AS SELECT 1;
    DECLARE a CURSOR FOR TABLE was; TRUNCATE was; INSERT INTO was VALUES (2);
    DECLARE b CURSOR WITH HOLD FOR TABLE was; DROP TABLE was; FETCH a; COMMIT; FETCH b; CLOSE b;" |
    paste -sd ' ')"
"$BUILD/tests/sql/iso" --url "$URLS" tests/sql/session/temporary.iso >"$DIR/iso" || cat "$DIR/iso"
check "a type changes while it waits" "0 failed" "$(sed -n '$s/.*passed, //p' "$DIR/iso")"

say "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO kept SELECT count(*) FROM kept;
     INSERT INTO t VALUES (1, 1); CREATE TEMP SEQUENCE never; DROP TABLE heir;" >"$DIR/mine"
other "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO kept SELECT count(*) FROM kept; COMMIT"
say 'COMMIT;' >>"$DIR/mine"
check "a commit is refused" 1 "$(grep -c -m 1 'ERROR: ' "$DIR/mine")"
check "and has taken back both kinds" "0||1" \
    "$(say "SELECT count(*), to_regclass('never'), (SELECT count(*) FROM heir) FROM t;")"

fill="CREATE TEMP TABLE big AS SELECT g AS k, repeat('plain as day ' || g, 50) AS t
      FROM generate_series(1, 120000) g;"
say "$fill"
check "a large one is in files" 1 $(($(files) > 0))
check "that tell nothing" "" "$(grep -rl 'plain as day' "$(node_store 1)/temp")"
check "and is read in lanes, after a rollback" "120000|7200060000" \
    "$(say "BEGIN; DELETE FROM big WHERE k % 4 = 0; ROLLBACK; UPDATE big SET t = '' WHERE k = 4;
            SET parallel_setup_cost = 0; SELECT count(t), sum(k) FROM big;")"
exec 3>&-
eventually has_no_files

open_session 1
say "$fill"
kill_node 1
wait "$(node_pid 1)" 2>/dev/null # The process holds the lock on the store until it exits.
exec 3>&-
check "a killed node leaves files" 1 $(($(files) > 0))
start_node 1 --store-key "file:$DIR/key"
wait_healthy
check "and removes them when it starts" 0 "$(files)"

open_session 1
say "CREATE TEMP TABLE t AS SELECT 1; BEGIN; INSERT INTO t VALUES (2);"
stop_node 1 # No assertion may fail during shutdown.
exec 3>&-
end_rounds
