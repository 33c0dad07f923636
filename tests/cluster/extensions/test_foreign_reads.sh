#!/bin/sh
# Reads through postgres_fdw from PostgreSQL and from the cluster itself, and compares the results
# with those of PostgreSQL's own postgres_fdw. Then it checks what is sent, and how connections end.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
start_postgres 'fsync = off'
far() { sql "$SOURCE" -c "$1" 2>&1; }
near() { psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" "$@" 2>&1 | paste -sd ' ' -; }
holds() { [ "$(far "SELECT $1")" = t ]; }

for url in "$SOURCE" "$(node_url 1)"; do
    sql "$url" <<'SQL'
CREATE SCHEMA far;
CREATE TABLE far.t (id int PRIMARY KEY, name text, code varchar(5), flag bool, amount numeric(8, 2), ratio float8,
    at timestamptz, span interval, doc jsonb, tags text[], raw bytea);
INSERT INTO far.t SELECT i, E'it''s \\ ' || i, 'c' || i % 3, nullif(i % 3, 2) = 0, nullif(i % 10, 0) / 2.0, i / 3::float8,
    '2020-01-01 00:00+00'::timestamptz + i * interval '1 hour', interval '-1 day' - i * interval '1 hour',
    jsonb_build_object('k', i % 3), ARRAY['a', NULL, 'é' || i], '\x00ff' FROM generate_series(1, 300) i;
CREATE TABLE far."O'd ""d" ("A b" int NOT NULL DEFAULT 4, "select" int GENERATED ALWAYS AS ("A b" * 2) STORED);
INSERT INTO far."O'd ""d" DEFAULT VALUES;
CREATE TABLE far.parted (k int) PARTITION BY LIST (k);
CREATE TABLE far.part PARTITION OF far.parted DEFAULT;
SQL
done
run_script() { # LOCAL_URL REMOTE_URL USER
    address=${2##*:}
    psql -XAt "$1" -v port="${address%/*}" -v dbname="${2##*/}" -v user="$3" <tests/cluster/extensions/foreign_reads.sql 2>&1
}
run_script "$SOURCE" "$SOURCE" postgres >"$DIR/expected"
check 'reads from PostgreSQL' '' "$(run_script "$(node_url 1)" "$SOURCE" postgres | diff "$DIR/expected" -)"
check 'reads from the cluster itself' '' "$(run_script "$(node_url 2)" "$(node_url 3)" cairn | diff "$DIR/expected" -)"

far "CREATE ROLE guest LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA far TO guest; GRANT SELECT ON far.t TO guest;
    CREATE VIEW far.slow AS SELECT 1 AS n FROM pg_sleep(600);
    CREATE VIEW far.wide AS SELECT repeat('x', 100000) AS body FROM generate_series(1, 300);
    CREATE VIEW far.me AS SELECT pg_backend_pid() AS pid, current_setting('application_name') AS name,
        current_setting('transaction_isolation') AS isolation"
sed -i '1i host all guest 127.0.0.1/32 scram-sha-256' "$POSTGRES_DIR/pg_hba.conf"
far 'SELECT pg_reload_conf()' >/dev/null
sql "$(node_url 1)" -c "CREATE EXTENSION postgres_fdw;
    CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$(free_port 1)', dbname 'postgres');
    CREATE USER MAPPING FOR cairn SERVER s OPTIONS (user 'postgres'); IMPORT FOREIGN SCHEMA far FROM SERVER s INTO public;
    CREATE TABLE few (id int); INSERT INTO few VALUES (1), (2);
    CREATE ROLE guest; GRANT SELECT ON t TO guest; GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO guest;
    CREATE USER MAPPING FOR guest SERVER s OPTIONS (password 'wrong')" -c 'ANALYZE few'

sent() { sql "$(node_url 1)" -c "EXPLAIN $1" | sed -n 's/.*Remote SQL: //p'; }
check 'conditions, columns and limits are sent' 'SELECT id, name FROM far.t WHERE (id > 5) ORDER BY id DESC NULLS FIRST LIMIT 5' \
    "$(sent 'SELECT name FROM t WHERE id > 5 ORDER BY id DESC LIMIT 3 OFFSET 2')"
check 'a local condition keeps the limit here' 'SELECT name FROM far.t' "$(sent "SELECT name FROM t WHERE initcap(name) = 'x' LIMIT 1")"
check 'aggregates are sent' 'SELECT count(*) FROM (SELECT id FROM far.t WHERE (id > 5)) r1 (c1)' \
    "$(sent 'SELECT count(*) FROM t WHERE id > 5')"
# received QUERY prints the number of rows that each remote query returns.
received() {
    sql "$(node_url 1)" -c "EXPLAIN (ANALYZE, TIMING off) $1" |
        sed -n 's/.*Foreign Scan.*actual.* rows=\([0-9]*\).*/\1/p' | paste -sd ' ' -
}
check 'groups are sent' 3 "$(received 'SELECT code, sum(amount) FROM t GROUP BY code')"
check 'a join is sent' 4 "$(received 'SELECT a.name, b.at FROM t a JOIN t b USING (id) WHERE a.id < 5')"
check 'also instead of a few lookups' 1 "$(near -c 'BEGIN; ANALYZE t' \
    -c "EXPLAIN SELECT b.at FROM t a JOIN t b USING (id) WHERE a.name = 'x'" | grep -o 'Remote SQL' | wc -l)"
check 'with its groups' 3 "$(received 'SELECT a.code, count(*) FROM t a LEFT JOIN t b USING (name) GROUP BY 1')"
check 'or its limit' 2 "$(received 'SELECT a.id FROM t a JOIN t b USING (name) ORDER BY b.at LIMIT 2')"
check 'an anti-join is sent' 200 "$(received 'SELECT FROM t a WHERE NOT EXISTS (SELECT FROM t WHERE id = a.id AND flag)')"
check 'an argument that no row reaches cannot fail' ' 50' \
    "$(near -c 'SELECT (SELECT sum(id * (100 / g)) FROM t WHERE id < g) FROM unnest(ARRAY[0, 2]) g ORDER BY g')"
check 'a key that can fail stays here' '300 300' "$(received 'SELECT FROM t a FULL JOIN t b ON 100 / a.id = b.id')"
near -c "CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$(free_port 1)', dbname 'postgres');
    CREATE USER MAPPING FOR cairn SERVER other OPTIONS (user 'postgres');
    CREATE FOREIGN TABLE elsewhere (id int) SERVER other OPTIONS (schema_name 'far', table_name 't')"
check 'so does a join of two servers' '300 300' "$(received 'SELECT FROM t FULL JOIN elsewhere USING (id)')"
far "CREATE TYPE far.color AS ENUM ('red', 'blue'); CREATE TABLE far.unlike AS
    SELECT 'red'::far.color AS color, 'red' COLLATE \"C\" AS c, 'red' COLLATE \"POSIX\" AS posix, '7' AS digit, 7 AS n"
near -c "CREATE FOREIGN TABLE unlike (color text, c text, posix text, digit int, n int) SERVER s OPTIONS (schema_name 'far')"
check 'remote types and collations may differ' 'red|7' "$(near -c 'SELECT a.color, sum(a.digit) FROM unlike a
    JOIN unlike b ON a.color = b.c AND a.c = b.posix AND a.digit = b.n GROUP BY 1')"
far "ALTER TABLE far.unlike ADD flag bool DEFAULT true, ADD padded char(3) DEFAULT 'a', ADD fine numeric DEFAULT 1.004"
near -c 'ALTER FOREIGN TABLE unlike ADD flag text, ADD padded text, ADD fine numeric(5, 2), ALTER c TYPE text COLLATE "C"'
check 'groups have the values that a scan reads' 't|a  |1.00' "$(near -c 'SELECT flag, padded, sum(fine) FROM unlike GROUP BY 1, 2')"
check 'a join keeps the collation of its columns' 'r1.c1 = r2.c1' \
    "$(sent 'SELECT FROM unlike a JOIN unlike b USING (c)' | sed 's/.* ON //')"
check 'a cursor over a join does not see a later write' 1 "$(near -c BEGIN -c 'DECLARE c CURSOR FOR SELECT count(*)
    FROM unlike JOIN t ON n = id WHERE id > (SELECT min(id) FROM few)' -c 'INSERT INTO unlike (n) VALUES (7)' -c 'FETCH c')"
far 'DROP TABLE far.unlike'
check 'a function is sent' "SELECT id, name FROM far.t WHERE ((lower(name)) = 'x'::text)" "$(sent "SELECT id FROM t WHERE lower(name) = 'x'")"
check 'but not under a collation' 'SELECT name FROM far.t' "$(sent "SELECT name FROM t WHERE lower(name COLLATE \"C\") = 'x'")"
check 'a collation stays here' 'SELECT name FROM far.t' "$(sent "SELECT name FROM t WHERE name COLLATE \"en-x-icu\" < 'x'")"
# shellcheck disable=SC2016
check 'a few rows are looked up' 'SELECT id FROM far.t WHERE (id = $1::integer)' "$(sent 'SELECT FROM few JOIN t ON t.id = few.id')"

# A query that reads all of this view fails.
far 'CREATE VIEW far.mined AS SELECT id, 1 / (id - 200) AS quotient FROM far.t'
near -c "CREATE FOREIGN TABLE mined (id int, quotient int) SERVER s OPTIONS (schema_name 'far');
    CREATE TABLE copied (quotient int)"
JOINED='SELECT quotient FROM few JOIN mined USING (id)'
check 'also in a routine' '' "$(near -c "DO \$\$ DECLARE n int; BEGIN n := (SELECT sum(quotient) FROM ($JOINED) j); END \$\$")"
check 'and for a local write' '' "$(near -c "INSERT INTO copied $JOINED")"
for query in "$JOINED" "EXECUTE '$JOINED'"; do
    check "but not for a loop over $query" 'ERROR:  22012' \
        "$(near -c "DO \$\$ DECLARE n int; BEGIN FOR n IN $query LOOP END LOOP; END \$\$")"
done
for guard in 'ADD CHECK (quotient < 5)' 'ENABLE ROW LEVEL SECURITY'; do
    check "or after $guard" 'ERROR:  22012' "$(near -c "BEGIN; ALTER TABLE copied $guard; INSERT INTO copied $JOINED")"
done
check 'or beside a trigger' 'ERROR:  22012' "$(near -c "CREATE TRIGGER first BEFORE UPDATE ON copied FOR EACH ROW
    EXECUTE FUNCTION suppress_redundant_updates_trigger()" -c "INSERT INTO copied $JOINED")"
far 'DROP VIEW far.mined'

check 'an option that is not implemented' 'ERROR:  0A000' "$(near -c "ALTER SERVER s OPTIONS (passfile 'x')")"
check 'a file of the node' 'ERROR:  42501' "$(near -c 'SET ROLE guest' \
    -c "CREATE SERVER own FOREIGN DATA WRAPPER postgres_fdw OPTIONS (sslcert 'certs/node.crt')")"
eventually holds "count(*) = 1 FROM pg_hba_file_rules WHERE auth_method = 'scram-sha-256'"
refuses_guest() { [ "$(near -c 'SET ROLE guest' -c 'SELECT count(*) FROM t')" = 'ERROR:  08001' ]; }
eventually refuses_guest
check 'a password' 300 "$(near -c "ALTER USER MAPPING FOR guest SERVER s OPTIONS (SET password 'secret')" \
    -c 'SET ROLE guest' -c 'SELECT count(*) FROM t')"

check 'isolation levels' 'repeatable read serializable' \
    "$(near -c 'SELECT isolation FROM me' -c 'BEGIN ISOLATION LEVEL SERIALIZABLE' -c 'SELECT isolation FROM me')"
check 'a connection is renewed after ALTER SERVER' 'postgres_fdw s|cairn|t|f|f cairn%' "$(near -c 'SELECT name FROM me' \
    -c 'SELECT server_name, user_name, valid, used_in_xact, closed FROM postgres_fdw_get_connections(true)' \
    -c "ALTER SERVER s OPTIONS (application_name '%u%%')" -c 'SELECT name FROM me')"
OURS="FROM pg_stat_activity WHERE application_name = 'cairn%'"
TERMINATE="\\! psql -Xq $SOURCE -o /dev/null -c \"SELECT pg_terminate_backend(pid, 60000) $OURS\""
COUNT='SELECT count(*) FROM t'
check 'a lost connection is opened again, but not within a transaction' '300 300 ERROR:  08006 300' \
    "$(near -c "$COUNT" -c "$TERMINATE" -c BEGIN -c "$COUNT" -c "$TERMINATE" -c "$COUNT" -c ROLLBACK -c "$COUNT")"
check 'fetch_size bounds the memory' 'ERROR:  53200 30000000' "$(near -c "SET statement_mem_limit = '8MB'" \
    -c 'SELECT sum(length(reverse(body))) FROM wide' -c "ALTER FOREIGN TABLE wide OPTIONS (fetch_size '5')" -c 'SELECT sum(length(reverse(body))) FROM wide')"

near -c BEGIN -c "$COUNT" -c 'SAVEPOINT a' -c 'SELECT * FROM slow' -c 'ROLLBACK TO a' -c "$COUNT" -c COMMIT >"$DIR/canceled" &
eventually holds "count(*) = 1 $OURS AND wait_event = 'PgSleep'"
near -c "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'ForeignServer'" >/dev/null
wait $!
check 'a cancel request reaches the server' '300 ERROR:  57014 300' "$(cat "$DIR/canceled")"
check 'a timeout' 'ERROR:  57014' "$(near -c 'SET statement_timeout = 200' -c 'SELECT * FROM slow')"
eventually holds "count(*) = 0 $OURS"
stop_node 2
start_node 2 -c debug_optimizations=foreign_conditions=off,foreign_limit=off,foreign_aggregates=off,foreign_joins=off,foreign_lookups=off
eventually sql "$(node_url 2)" -c 'SELECT count(*) FROM few'
check 'the switches keep conditions and limits here' 'SELECT id FROM far.t' \
    "$(sql "$(node_url 2)" -c 'EXPLAIN SELECT id FROM t WHERE id > 5 LIMIT 3' | sed -n 's/.*Remote SQL: //p')"
far 'DROP VIEW far.slow, far.wide, far.me'
sql "$(node_url 2)" -c 'CREATE DATABASE unsent'
check 'and change no result' '' \
    "$(run_script "$(node_url 2 | sed 's#[^/]*$#unsent#')" "$SOURCE" postgres | diff "$DIR/expected" -)"
check 'a dead server' 'ERROR:  08001' "$(near -c "ALTER SERVER s OPTIONS (SET port '$(free_port 2)')" -c "$COUNT")"
end_rounds
