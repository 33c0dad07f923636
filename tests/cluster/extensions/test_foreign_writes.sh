#!/bin/sh
# Writes through postgres_fdw to PostgreSQL and to the cluster itself, and compares the results with
# those of PostgreSQL's own postgres_fdw. Then it forces internal retries and failures of commits,
# and counts the remote rows.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
start_postgres 'fsync = off'
export PGOPTIONS='-c client_min_messages=warning'
far() { sql "$SOURCE" -c "$1" 2>&1; }
near() { psql -XAtq -v VERBOSITY=sqlstate "$(node_url "${2:-1}")" -c "$1" 2>&1; }
holds() { [ "$(far "SELECT $1")" = t ]; }

run_script() { # LOCAL_URL REMOTE_URL USER CHECKS_IDENTITY
    address=${2##*:}
    psql -XAt "$1" -v local="$1" -v remote="$2" -v port="${address%/*}" -v dbname="${2##*/}" -v user="$3" \
        -v checks_identity="$4" <tests/cluster/extensions/foreign_writes.sql 2>&1
}
compare() { check "$1" '' "$(run_script "$(node_url 1)" "$2" "$3" 1 | diff "$DIR/expected" -)"; }

# PostgreSQL identifies a remote row by its ctid alone, and so would change both partitions.
run_script "$SOURCE" "$SOURCE" postgres 0 >"$DIR/expected"
printf '%s\n' 'Rows with equal ctids' 'INSERT 0 2' 'UPDATE 1' '1|first!' '2|second' 'UPDATE 2' '1|second' \
    'DELETE 1' '2|first!' 'DELETE 1' '1|parent' >>"$DIR/expected"
compare 'writes to the cluster itself' "$(node_url 2)" cairn
compare 'writes to PostgreSQL' "$SOURCE" postgres

# The server draws `attempt` from a sequence, which therefore also counts the undone writes.
far 'CREATE TABLE far.log (n int, attempt serial)'
near "CREATE FOREIGN TABLE log (n int) SERVER s OPTIONS (schema_name 'far');
    CREATE TABLE pair (id int PRIMARY KEY, n int); INSERT INTO pair VALUES (1, 0), (2, 0);
    CREATE TABLE audited (n int);
    CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN INSERT INTO log VALUES (NEW.n); RETURN NEW; END \$\$;
    CREATE TRIGGER audit AFTER INSERT ON audited FOR EACH ROW EXECUTE FUNCTION audit()"

check 'a simple UPDATE is sent whole' 1 "$(near 'EXPLAIN UPDATE log SET n = n + 1 WHERE n = 1' | grep -c 'Remote SQL: UPDATE')"
check 'FOR UPDATE locks the remote row' 55P03 "$(far 'INSERT INTO far.log VALUES (0)'
    sql "$(node_url 1)" -c BEGIN -c 'SELECT FROM log FOR UPDATE' \
        -c "\\! psql -Xq -v VERBOSITY=sqlstate $SOURCE -c 'SELECT FROM far.log FOR UPDATE NOWAIT'" 2>&1 | sed -n 's/^ERROR: *//p')"
# Each remote subtransaction that writes has a transaction ID of its own.
count_writers() { far 'SELECT count(*), count(DISTINCT xmin::text) FROM far.log WHERE n > 0; DELETE FROM far.log WHERE n > 0'; }
near 'INSERT INTO audited SELECT generate_series(1, 300); TRUNCATE audited'
check 'the writes of a row trigger share a subtransaction' '300|1' "$(count_writers)"
near "DO \$\$ BEGIN FOR i IN 1..4 LOOP INSERT INTO log VALUES (i); BEGIN INSERT INTO log VALUES (10); INSERT INTO log VALUES (10 / (i % 2));
    EXCEPTION WHEN division_by_zero THEN INSERT INTO log VALUES (100); END; END LOOP; END \$\$"
check 'an exception block still undoes its own' 250 "$(far 'SELECT sum(n) FROM far.log')"
count_writers >/dev/null
check_locks() { # REMOTE_URL USER
    address=${1##*:}
    sql "$1" -c "CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE TABLE people (id int PRIMARY KEY, name text, mood mood);
        INSERT INTO people SELECT i, 'P' || i, 'sad' FROM generate_series(1, 100) i; CREATE VIEW names AS SELECT id, name FROM people"
    near "CREATE SCHEMA via_$2; SET search_path = via_$2; CREATE TABLE picked AS SELECT 7 AS id;
        CREATE SERVER via_$2 FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '${address%/*}', dbname '${1##*/}');
        CREATE USER MAPPING FOR cairn SERVER via_$2 OPTIONS (user '$2');
        CREATE FOREIGN TABLE people (id int, name text, mood text) SERVER via_$2 OPTIONS (schema_name 'public');
        CREATE FOREIGN TABLE names (id int, name text) SERVER via_$2 OPTIONS (schema_name 'public')"
    begin="SET search_path = via_$2; BEGIN"
    joined="UPDATE people p SET name = name || '!' FROM picked WHERE p.id = picked.id"

    for write in "$joined" "DELETE FROM people WHERE initcap(name) = 'P7'"; do
        check "$2 locks one row for $write" 99 "$(sql "$(node_url 1)" -c "$begin; $write" \
            -c "\\! psql -XAt $1 -c 'SELECT count(*) FROM (SELECT FROM people FOR UPDATE SKIP LOCKED) free'")"
    done
    for change in "UPDATE people SET name = 'changed' WHERE id = 7" 'DELETE FROM people WHERE id = 7'; do
        check "$2 refuses a write after $change" 'ERROR:  40001' "$(psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" \
            -c "$begin; SELECT FROM people WHERE id < 0" -c "\\! psql -Xq $1 -c \"$change\"" -c "$joined" 2>&1 | grep .)"
    done
    check "$2 has an enum for a text" 1 "$(near "$begin; SELECT id FROM people WHERE upper(coalesce(mood, 'glad')) = 'SAD' AND mood > 'glad'
        AND CASE WHEN mood LIKE 's%' THEN true END ORDER BY mood, id LIMIT 1")"
    for value in 'lower(mood)' "coalesce(lower(mood), 'glad')" "CASE WHEN id = 2 THEN lower(mood) END"; do
        check "$2 assigns $value to an enum" sad "$(near "$begin; UPDATE people SET mood = $value WHERE id = 2 RETURNING mood")"
    done
    for value in "CASE WHEN id = 2 THEN 'glad' ELSE mood END" "CASE id WHEN 2 THEN (SELECT 'glad') END" "replace(name, 'P2', 'glad')" \
        "'gla' || replace(name, 'P2', 'd')" "coalesce(CASE WHEN id = 2 THEN 'glad' END, mood)"; do
        check "$2 assigns $value to an enum" glad "$(near "$begin; UPDATE people SET mood = $value WHERE id = 2 RETURNING mood")"
    done
    check "$2 assigns a choice to a view" x "$(near "$begin; UPDATE names SET name = CASE WHEN id = 1 THEN 'x' END WHERE id = 1 RETURNING name")"
    check "$2 edits a text of a view" xp1 "$(near "$begin; UPDATE names SET name = lower(btrim('x' || name)) WHERE id = 1 RETURNING name")"
    check "$2 updates a view" 'P1!' "$(near "$begin; UPDATE names SET name = CASE WHEN id = 1 THEN name || '!' END WHERE id = 1 RETURNING name")"
}
check_locks "$SOURCE" postgres
check_locks "$(node_url 2)" cairn

# The foreign table declares neither the types nor the collations of its remote columns.
check_undeclared() { # REMOTE_URL USER
    sql "$1" -c "CREATE TABLE unlike (id int, a text COLLATE \"C\", b text COLLATE \"POSIX\", x mood, y mood, v mood, flag bool,
            p text[] COLLATE \"C\", q text[] COLLATE \"POSIX\", f bool DEFAULT true, pad char(3) DEFAULT 'a');
        INSERT INTO unlike VALUES (1, 'Sad', 'sad', 'sad', 'sad', 'sad', NULL, '{k}', '{k}'), (2, 'm', 'n', NULL, 'glad', 'glad', NULL, '{k}', '{l}')"
    begin="SET search_path = via_$2; BEGIN"
    near "$begin; CREATE FOREIGN TABLE unlike (id int, a text, b text, x text, y text, v varchar, flag bool, p text[], q text[],
        f text, pad text) SERVER via_$2 OPTIONS (schema_name 'public'); COMMIT"

    for term in 'lower(a) = lower(b)' 'lower(a) = b' "lower(a) <> b || 'x' AND id = 1" 'lower(a) LIKE b' "lower(a) IN (b, 'z')" \
        'lower(a) IS NOT DISTINCT FROM b' "a || b = 'Sadsad'" "a || b IN ('Sadsad', 'z')" "a || b = ANY ('{Sadsad}')" "a || b < 'T'" \
        "upper(a || b) = 'SADSAD'" 'a ILIKE b' 'a ~* b' "a || b ~ 'ds'" 'strpos(lower(a), b) = 1' "replace(a, b, '') = 'Sad'" \
        "substring(lower(a), b) = 'sad'" "btrim(a, b) = 'S'" "CASE WHEN id = 1 THEN a ELSE b END = 'Sad'" \
        'CASE WHEN a <> b THEN id END = 1' 'a = b OR length(a) = 3' 'p = q OR length(a) = 9' "(a || b = 'Sadsad')::text || a < 'u' AND id = 1" \
        'x = lower(a)' 'lower(a) = x' "x IN (lower(a), 'z')" 'x IS NOT DISTINCT FROM lower(a)' "x LIKE 's%' OR length(a) = 9" \
        "x = 'sad' OR length(a) = 3" "id = 1 AND (x <> 'no label' OR length(a) = 9)" "lower(x) = 'sad'" 'coalesce(x, y) = x' \
        "id = 1 AND (f = 't' OR length(a) = 9)" "id = 1 AND (pad IN ('a  ', 'z') OR length(a) = 9)" \
        "x IS NOT NULL OR length(a) = 9" "coalesce(x, y) = lower(a)"; do
        check "$2 evaluates $term" 1 "$(near "$begin; SELECT id FROM unlike WHERE $term")"
    done
    for query in 'count(*) FROM unlike l JOIN unlike r ON l.id = r.id AND l.a <> r.b' 'count(DISTINCT a || b) FROM unlike' \
        'count(*) FROM (SELECT FROM unlike GROUP BY a || b) g' 'count(*) FROM (SELECT FROM unlike GROUP BY coalesce(a, b)) g' \
        'count(*) FILTER (WHERE a <> b) FROM unlike' 'count(*) FROM unlike l JOIN unlike r ON l.a || l.b = r.a || r.b' \
        'count(*) FROM unlike l JOIN unlike r ON l.id = r.id AND l.a || r.b < r.b'; do
        check "$2 selects $query" 2 "$(near "$begin; SELECT $query")"
    done
    for change in "flag = lower(a) = lower(b) WHERE id = 1 RETURNING flag" "x = coalesce(x, y) WHERE id = 2 RETURNING x = 'glad'" \
        "v = lower(a) WHERE id = 1 RETURNING v = 'sad'" "x = CASE WHEN a <> b THEN 'glad' ELSE x END WHERE id = 1 RETURNING x = 'glad'"; do
        check "$2 sets $change" t "$(near "$begin; UPDATE unlike SET $change")"
    done

    sql "$1" -c "CREATE VIEW unlike_view AS SELECT id, a, b, x AS \"an 'x\", v, flag, f FROM unlike"
    near "$begin; CREATE FOREIGN TABLE unlike_view (id int, a text, b text, \"an 'x\" text, v varchar, flag text, f text)
        SERVER via_$2 OPTIONS (schema_name 'public'); COMMIT"
    for change in "a = b || 'x' RETURNING a = 'sadx'" "a = upper(b) RETURNING a = 'SAD'" "a = upper(f) RETURNING a = 'T'" \
        "a = CASE WHEN id = (SELECT 1) THEN upper(b) ELSE b END RETURNING a = 'SAD'" \
        "a = b || ' AS text) \" '' = CAST(\\', v = lower(a) RETURNING length(a) = 25 AND v = 'sad'" \
        "a = 'k', \"an 'x\" = replace(b, 's', 'gl'), flag = lower(f) RETURNING \"an 'x\" || flag = 'gladt'"; do
        check "$2 sets $change in a view" t \
            "$(near "$begin; UPDATE unlike_view SET ${change% RETURNING *} WHERE id = 1 RETURNING ${change#* RETURNING }")"
    done
    check "$2 refuses a computed text that is no label" 'ERROR:  22P02' "$(near "$begin; UPDATE unlike SET x = upper(b)")"
    check "$2 refuses a computed text that is too long" 'ERROR:  22001' "$(near "$begin; UPDATE unlike SET pad = b || 'x'")"
    check "$2 compares the results of functions itself" 1 \
        "$(near "$begin; EXPLAIN SELECT FROM unlike WHERE lower(a) = lower(b)" | grep -c 'Remote SQL.*lower')"
}
check_undeclared "$SOURCE" postgres
check_undeclared "$(node_url 2)" cairn

far "CREATE TABLE far.indexed (a text, b text); CREATE INDEX ON far.indexed (a); CREATE INDEX ON far.indexed (lower(b))"
near "CREATE FOREIGN TABLE indexed (a text, b text) SERVER s OPTIONS (schema_name 'far')"
for term in "a = 'k'" "'k' = a" "a IN ('k', 'l')" "a = ANY ('{k,l}')" "a LIKE 'k%'" 'a IS NULL'; do
    query=$(near "EXPLAIN SELECT FROM indexed WHERE $term OR lower(b) = 'k'" | sed -n 's/.*Remote SQL: //p')
    check "$term uses a remote index beside a function" 1 "$(far "SET enable_seqscan = off; EXPLAIN $query" | grep -c BitmapOr)"
done
check 'a BEFORE trigger gets locked rows' 1 "$(near "BEGIN; CREATE TRIGGER first BEFORE UPDATE ON log FOR EACH ROW EXECUTE FUNCTION audit();
    EXPLAIN UPDATE log SET n = 1; ROLLBACK" | grep -c 'FOR UPDATE')"
check 'and so does a move' 1 "$(near 'EXPLAIN UPDATE near.whole SET k = 1' | grep -c 'FOR UPDATE')"
check 'RETURNING has the old row' '0|9' "$(near 'UPDATE log SET n = 9 RETURNING old.n, new.n')"
check 'a row leaves a foreign partition' 'near.whole_here|1|0' "$(near "INSERT INTO near.whole VALUES (2, 'v'); UPDATE near.whole SET k = 1;
    SELECT tableoid::regclass, k, (SELECT count(*) FROM near.part) FROM near.whole")"
far 'CREATE TABLE far.step (k int)'
near "CREATE TABLE steps (k int) PARTITION BY LIST (k); CREATE TABLE step_1 PARTITION OF steps FOR VALUES IN (1);
    CREATE FOREIGN TABLE step PARTITION OF steps FOR VALUES IN (2, 3) SERVER s OPTIONS (schema_name 'far')"
check 'a row that enters a foreign partition is updated once' 2 \
    "$(near 'INSERT INTO steps VALUES (1); UPDATE steps SET k = k + 1; SELECT k FROM steps')"
near 'CREATE TABLE few (k int); INSERT INTO few VALUES (3), (3); ANALYZE few'
check 'a join does not meet the rows that its statement inserts' '2,3,3' \
    "$(near "INSERT INTO step SELECT k FROM few WHERE NOT EXISTS (SELECT FROM step WHERE k = few.k);
        SELECT string_agg(k::text, ',' ORDER BY k) FROM step")"
# psql cannot fetch a portal in parts, so these are the messages of the protocol.
message() { # TYPE BODY
    printf "%s\\0\\0\\0%b%b" "$1" "\\0$(printf %o $(($(printf %b "$2" | wc -c) + 4)))" "$2"
}
converse() { # COMMAND...
    address=$(node_url 1 | sed 's#.*@##; s#/.*##; s#:#/#')
    {
        message '' '\0\03\0\0user\0cairn\0\0'
        message Q 'BEGIN\0'
        "$@"
        message S ''
        message X ''
    } | bash -c "exec 3<>/dev/tcp/$address; cat >&3; cat <&3" | grep -ao 'k=[0-9]*\|INSERT 0 1' | xargs
}
fetch_around() { # QUERY WRITE
    message P "\\0$1\\0\\0\\0"
    message B 'p\0\0\0\0\0\0\0\0'
    message E 'p\0\0\0\0\01'
    message S ''
    message Q "$2\\0"
    message E 'p\0\0\0\0\0'
}
near 'CREATE TABLE sought (k int); INSERT INTO sought VALUES (2), (7); ANALYZE sought'
check 'a portal does not meet the rows inserted between its fetches' 'k=2 INSERT 0 1' \
    "$(converse fetch_around "SELECT 'k=' || k FROM sought JOIN step USING (k)" 'INSERT INTO step VALUES (7)')"
fetch_unnamed_around() { # QUERY WRITE
    message P "w\\0$2\\0\\0\\0"
    message P "\\0$1\\0\\0\\0"
    message B '\0\0\0\0\0\0\0\0'
    message E '\0\0\0\0\01'
    message B 'w\0w\0\0\0\0\0\0\0'
    message E 'w\0\0\0\0\0'
    message E '\0\0\0\0\0'
}
check 'nor does the unnamed portal' 'k=2 INSERT 0 1' \
    "$(converse fetch_unnamed_around "SELECT 'k=' || k FROM sought JOIN step USING (k)" 'INSERT INTO step VALUES (7)')"

# A scan that begins after a write must not see it.
LATE='SELECT 0 AS k UNION ALL SELECT k FROM step WHERE k > 2' ADD='INSERT INTO step VALUES (7)'
in_block() { near "BEGIN; $1; ROLLBACK" | xargs; }
check 'a late scan of a cursor' '0 3 3' "$(in_block "DECLARE c CURSOR FOR $LATE; FETCH c; $ADD; FETCH ALL c")"
check 'a late scan after a rollback' '0 3 3' "$(in_block "DECLARE c CURSOR FOR $LATE;
    SAVEPOINT a; $ADD; ROLLBACK TO a; $ADD; FETCH ALL c")"
check 'a late subquery' 3 "$(in_block "DECLARE c CURSOR FOR SELECT (SELECT max(k) FROM step); $ADD; FETCH c")"
check 'a late scan of an INSERT' '10 13 13' "$(in_block "INSERT INTO step SELECT k + 10 FROM ($LATE) late RETURNING k")"
check 'a late scan of a loop' 3 "$(in_block "DO 'DECLARE n int; BEGIN FOR n IN $LATE LOOP $ADD; END LOOP; END';
    SELECT count(*) FROM step WHERE k = 7")"
DESCENT='WITH RECURSIVE r (n) AS (SELECT 4 UNION SELECT k FROM r JOIN step ON k = n - 1) SELECT n FROM r'
check 'a recursive term in an INSERT' '3 2 1' \
    "$(in_block "INSERT INTO step SELECT n - 1 FROM ($DESCENT) r LIMIT 9 RETURNING k")"
check 'a recursive term over several fetches' '4 3 2' "$(in_block "INSERT INTO step SELECT generate_series(10, 300);
    DECLARE c CURSOR FOR $DESCENT; FETCH 2 c; INSERT INTO step VALUES (1); FETCH ALL c")"
far 'CREATE TABLE far.named (r regclass, list regclass[])'
check 'the name in a regclass is qualified' '|far.step|{far.step,NULL}' "$(near "SET search_path = far, public;
    CREATE FOREIGN TABLE public.named (r regclass, list regclass[]) SERVER s OPTIONS (schema_name 'far');
    CREATE TABLE far.step (); INSERT INTO named VALUES ('step', '{step,NULL}')")|$(far 'SELECT * FROM far.named')"
check 'a long transaction keeps few remote savepoints' t "$(sql "$(node_url 1)" -c BEGIN \
    -c 'INSERT INTO audited SELECT generate_series(1, 50)' \
    -c "\\! psql -XAt $SOURCE -c \"SELECT count(*) BETWEEN 1 AND 4 FROM pg_locks WHERE locktype = 'transactionid'\"")"
far 'CREATE TABLE far.wide (body text)'
check 'wide rows are sent in several requests' '|150' "$(near "SET statement_mem_limit = '32MB';
    CREATE FOREIGN TABLE wide (body text) SERVER s OPTIONS (schema_name 'far');
    INSERT INTO wide SELECT repeat('x', 100000 + i) FROM generate_series(1, 150) i")|$(far 'SELECT count(*) FROM far.wide')"

# Statements with triggers are forwarded to the leader after a few runs, but these must not be.
for node in 1 2 3; do
    yes 'INSERT INTO audited VALUES (1);' | head -n 10 | sql "$(node_url "$node")"
done
check 'each node writes once' 30 "$(far 'SELECT count(*) FROM far.log WHERE n = 1')"

# ---- failures around the remote commit, which a deferred trigger holds up ----
far "CREATE FUNCTION far.await_gate() RETURNS trigger LANGUAGE plpgsql AS
    \$\$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END \$\$;
    CREATE CONSTRAINT TRIGGER await_gate AFTER INSERT ON far.log INITIALLY DEFERRED FOR EACH ROW
    WHEN (NEW.n < 0) EXECUTE FUNCTION far.await_gate()"
WAITERS="FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"
feed 3 sql "$SOURCE" >/dev/null
gate=$!
start_commit() {
    echo 'SELECT pg_advisory_lock(1);' >&3
    eventually holds "count(*) = 1 FROM pg_locks WHERE locktype = 'advisory' AND granted"
    PGOPTIONS='-c default_transaction_isolation=serializable' near "$1" >"$DIR/writer" 3>&- &
    writer=$!
    eventually holds "count(*) = 1 $WAITERS"
}
end_commit() {
    echo 'SELECT pg_advisory_unlock(1);' >&3
    wait "$writer"
    eventually holds "count(*) = 0 FROM pg_locks WHERE locktype = 'advisory'"
}
start_commit 'WITH far AS (INSERT INTO log VALUES (-1)) UPDATE pair SET n = (SELECT n + 1 FROM pair WHERE id = 2) WHERE id = 1'
near 'BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE pair SET n = (SELECT n + 1 FROM pair WHERE id = 1) WHERE id = 2; COMMIT'
end_commit
check 'a local conflict after the remote commit' 'ERROR:  40003|1|0' \
    "$(cat "$DIR/writer")|$(far 'SELECT count(*) FROM far.log WHERE n = -1')|$(near 'SELECT n FROM pair WHERE id = 1')"
start_commit 'WITH far AS (INSERT INTO log VALUES (-2)) UPDATE pair SET n = 7 WHERE id = 1'
far "SELECT pg_terminate_backend(pid, 60000) $WAITERS" >/dev/null
end_commit
check 'a lost answer to the remote commit' 'ERROR:  40003|0' "$(cat "$DIR/writer")|$(near 'SELECT n FROM pair WHERE id = 1')"
exec 3>&-
wait "$gate"
check 'a lost connection fails the commit' 'ERROR:  08006|0' "$(psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" -c BEGIN \
    -c 'INSERT INTO audited VALUES (2)' -c 'SAVEPOINT a' -c 'INSERT INTO log VALUES (2)' \
    -c "\\! psql -Xq $SOURCE -o /dev/null -c \"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE state = 'idle in transaction'\"" \
    -c 'ROLLBACK TO a' -c COMMIT 2>&1)|$(near 'SELECT count(*) FROM audited WHERE n = 2')"

# ---- forced retries, with one kind on each node ----
node=0
for retry in statement_retry statement_retry_after_lock transaction_retry; do
    node=$((node + 1))
    stop_node "$node"
    start_node "$node" -c "debug_optimizations=$retry=retry,foreign_direct_write=off,foreign_unlocked_scan=off"
    wait_healthy
    far 'TRUNCATE far.log RESTART IDENTITY'
    near 'INSERT INTO audited VALUES (1), (2), (3)' "$node"
    check "$retry: the rows are sent again, but arrive once" '3|6|t' "$(far 'SELECT count(*), sum(n), min(attempt) > 3 FROM far.log')"
    near 'BEGIN; INSERT INTO audited VALUES (4); UPDATE log SET n = n + 10; DELETE FROM log WHERE n = 11; COMMIT' "$node"
    near 'WITH far AS (UPDATE log SET n = n + 100) INSERT INTO audited VALUES (5)' "$node"
    check "$retry: later statements" '5,112,113,114' "$(far "SELECT string_agg(n::text, ',' ORDER BY n) FROM far.log")"
done
check 'the switch locks the rows that are read' 1 "$(near 'EXPLAIN DELETE FROM log' | grep -c 'FOR UPDATE')"
end_rounds
