#!/bin/sh
# Writes to the system catalogs cannot make the catalog contradict the rows, and a database can
# switch the OIDs of extension types. PostgreSQL has neither rule.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
q() { sql "$URLS" -v VERBOSITY=sqlstate -c "$1" 2>&1; }

q "CREATE TYPE state AS ENUM ('new', 'old'); CREATE TYPE pair AS (s state[]); CREATE ROLE plain"
remove="DELETE FROM pg_enum WHERE enumlabel = 'old'"
while read -r use; do
    check "$use" 'ERROR:  0A000' "$(q "BEGIN; $use; $remove")"
done <<'END'
CREATE TABLE t AS SELECT 'old'::state
CREATE TABLE t AS SELECT ARRAY[ROW('{new,old}')::pair]
CREATE DOMAIN d AS state; CREATE MATERIALIZED VIEW t AS SELECT enum_last(NULL::state)::d
CREATE TABLE t (s state DEFAULT 'old')
CREATE TABLE t (s state[] DEFAULT '{old}')
CREATE TABLE t (s state CHECK (s <> 'old'))
CREATE TABLE t (s state); CREATE INDEX ON t (s) WHERE s IN ('new', 'old')
CREATE TABLE t (s state); CREATE VIEW v AS SELECT 1 FROM t WHERE s = 'old'
CREATE TABLE t (s state) PARTITION BY LIST (s); CREATE TABLE p PARTITION OF t FOR VALUES IN ('old')
END
check 'a label that is no longer used' '{new}' "$(q "CREATE TABLE job AS SELECT 'old'::state s;
    UPDATE job SET s = 'new'; $remove; SELECT enum_range(s) FROM job")"
check 'another role' 'ERROR:  42501' "$(q "SET ROLE plain; $remove")"
for write in 'UPDATE pg_class SET relchecks = 1' 'DELETE FROM pg_index' "$remove RETURNING 1" \
    'UPDATE pg_enum SET (enumlabel, oid) = (1, 2)' 'UPDATE pg_attribute SET attnotnull = false'; do
    check "$write" 'ERROR:  0A000' "$(q "$write")"
done
check 'a table that hides a catalog' 2 "$(q 'CREATE TEMP TABLE pg_enum AS SELECT 1 n; UPDATE pg_enum SET n = 2; TABLE pg_enum')"
check 'a violated constraint' 'ERROR:  23514' "$(q "ALTER TABLE job ADD CONSTRAINT no CHECK (false) NOT VALID;
    UPDATE pg_constraint SET convalidated = true WHERE conname = 'no'")"
check 'an index that is enabled again' 2 "$(q "CREATE TABLE t (n int); CREATE INDEX ON t (n);
    UPDATE pg_index SET indisready = false WHERE indrelid = 't'::regclass; INSERT INTO t VALUES (2);
    UPDATE pg_index SET indisready = true WHERE indrelid = 't'::regclass;
    SET enable_seqscan = off; SELECT n FROM t WHERE n = 2")"
check 'a database' 'f|3' "$(q "UPDATE pg_database SET datallowconn = 'false', datconnlimit = 3 WHERE datname = 'template1';
    SELECT datallowconn, datconnlimit FROM pg_database WHERE datname = 'template1'")"

check 'low OIDs' '8201|t' "$(q "CREATE EXTENSION citext; ALTER DATABASE cairn EXTENSION_TYPE_OIDS low;
    CREATE TABLE kind AS SELECT 'A'::citext c, 'citext'::regtype r;
    CREATE VIEW shown AS SELECT pg_typeof(c)::oid n, pg_typeof(c) = 'citext'::regtype AS same FROM kind; TABLE shown")"
check 'only the owner switches' 'ERROR:  42501' "$(q 'SET ROLE plain; ALTER DATABASE cairn EXTENSION_TYPE_OIDS high')"
check 'high OIDs' 't|t|citext' "$(q "ALTER DATABASE cairn EXTENSION_TYPE_OIDS high;
    SELECT n >= 16384, same, r FROM shown, kind WHERE c = 'a'")"
check 'the input of a type with a high OID' 't|t' "$(q "SELECT pg_input_is_valid('a', 'citext'), pg_input_is_valid('{a}', 'citext[]')")"
check 'a dump has no privileges of the catalogs' 0 "$(pg_dump "$URLS" 2>&1 | grep -c 'GRANT\|REVOKE\|error')"
check 'a trigger function in C' 'ERROR:  0A000' "$(q "CREATE FUNCTION f() RETURNS trigger LANGUAGE c AS 'lo', 'lo_manage'")"
check 'debug messages for implicit objects' 2 "$(sql "$URLS" -c 'SET client_min_messages = debug1' \
    -c 'CREATE TABLE told (id serial PRIMARY KEY)' 2>&1 | grep -c 'will create implicit')"
check template0 't|f|0' "$(q "SELECT datistemplate, datallowconn, pg_database_size(datname) FROM pg_database WHERE datname = 'template0'")"
routine() { sql "$URLS" -v VERBOSITY=verbose -c "$1" 2>&1 | sed -n 's/^LOCATION: *\([^,]*\),.*/\1/p'; }
check 'the routines by which clients know errors' 'FetchPreparedStatement transformAssignedExpr exec_stmt_raise' \
    "$(routine 'EXECUTE gone') $(routine 'INSERT INTO t VALUES (now())') $(routine "DO 'BEGIN RAISE ''no''; END'")"
check 'the variables of a routine' '{t}' "$(q "DO 'DECLARE l name := ''x''; BEGIN UPDATE pg_enum SET enumlabel = l;
    UPDATE pg_enum SET enumlabel = left(FOUND::text, 1) WHERE enumlabel = l; END'; SELECT enum_range(NULL::state)")"
long=$(printf 'n%063d' 0)
check 'a long name in a regclass' 63 "$(q "CREATE TABLE $long (); SELECT length('$long'::regclass::text)" | tail -n 1)"
check 'the privileges on template0' t "$(q "SELECT has_database_privilege('plain', 'template0', 'CONNECT')")"
end_rounds
