#!/bin/sh
# An import ends with exactly the access of its source, whatever is revoked on the way. SEED selects
# the random roles, grants, policies and login rules.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
. "$(dirname "$0")/../support/access.sh"
PGBIN=${PG18_BIN:-$PWD/build/postgresql-18/bin}
[ -x "$PGBIN/initdb" ] || skip 'PostgreSQL 18 is missing; run make deps'
: "${SEED:=1}"
NODES=1 start_cluster "$1"
SUPERUSER=cairn start_postgres 'fsync = off' 'max_prepared_transactions = 1'
SERVER=${SOURCE%/*}
old() { check_silent "$1" sql "$SOURCE" -c 'SET client_min_messages = error' -c "$1"; }
said() { check "the output has: $1" 1 "$(grep -cF -e "$1" "$DIR/said" || cat "$DIR/said")"; }
change() { draw_changes "$@" | psql -X -q "$SOURCE" >/dev/null 2>&1; }
set_hba() {
    printf '%s\n' 'host all cairn 127.0.0.1/32 trust' "$1" >"$POSTGRES_DIR/pg_hba.conf"
    sql "$SERVER/postgres" -c 'SELECT pg_reload_conf()' >/dev/null
}

# ---- random access, which changes twice during the import ----
access_objects | sql "$SOURCE" >/dev/null
SOURCE=$SERVER/app
RULES=$(draw_rules "$SEED" trust reject scram-sha-256 | grep -v '^host[a-z]')
set_hba "$RULES"
change "$SEED" 90
imports 0 '' --database app --once
change $((SEED + 1000)) 40
imports 5 'is restricted by login rules only in PostgreSQL' --database app --cutover --max-pause 60
change $((SEED + 2000)) 40
{ observe_logins "$(free_port 1)" disable && observe_rights "$SOURCE"; } >"$DIR/before"
q "ALTER SYSTEM SET login_rules = 'host all cairn all peer-or-scram
$RULES'" >/dev/null
imports 0 'has moved' --database app --cutover --max-pause 60
{ observe_logins "$PORT" require && observe_rights "$(database_url app)"; } >"$DIR/after"
same_access "an import with seed $SEED" "$DIR/before" "$DIR/after"

# ---- roles that go, roles that Cairn had, and default privileges ----
set_hba 'host all all all scram-sha-256'
SOURCE=$SERVER/postgres
old 'CREATE DATABASE shop'
SOURCE=$SERVER/shop
export DB=shop
old "CREATE ROLE staff; CREATE ROLE gone LOGIN IN ROLE staff; CREATE ROLE renamed LOGIN; CREATE ROLE boss SUPERUSER;
    CREATE ROLE earlier LOGIN PASSWORD 'new'; ALTER ROLE earlier SET work_mem = '7MB';
    CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); ALTER TABLE t OWNER TO boss; GRANT SELECT ON t TO staff, gone;
    ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO staff;
    ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY open ON t USING (true);
    CREATE FUNCTION native(int) RETURNS bool LANGUAGE c AS 'plpgsql', 'plpgsql_validator';
    CREATE POLICY closed ON t AS RESTRICTIVE USING (NOT native(id))"
check_silent 'a role of Cairn' sql "$(node_url 1)" -c "CREATE ROLE earlier LOGIN CREATEDB PASSWORD 'old' IN ROLE pg_read_all_data"
imports 0 'hides all rows' --database shop --once --skip-unsupported
check 'a skipped restriction reveals nothing' 0 "$(q 'SET ROLE staff; SELECT count(*) FROM t')"

old 'DROP OWNED BY gone; DROP ROLE gone; ALTER ROLE renamed RENAME TO anew; ALTER ROLE boss NOSUPERUSER;
    ALTER ROLE anew SET session_preload_libraries = passwordcheck;
    ALTER DATABASE shop SET role = staff; ALTER DATABASE shop SET default_transaction_read_only = yes;
    REVOKE SELECT ON information_schema.views FROM PUBLIC; REVOKE USAGE ON SCHEMA information_schema FROM PUBLIC;
    SET ROLE boss; CREATE TEMP TABLE ignored (); RESET ROLE; CREATE TABLE late (id int PRIMARY KEY); REVOKE ALL ON late FROM staff'
imports 5 '--accept-loss' --database shop --cutover --max-pause 60 --skip-unsupported
for ability in 'has CREATEDB' 'has a password of its own' 'has the rights of pg_read_all_data'; do
    said "\"earlier\", which $ability only in Cairn"
done
said '- the setting session_preload_libraries of anew, which Cairn does not support'
for limit in 'sets role to staff' 'is read-only by default' 'hides information_schema' 'hides information_schema.views'; do
    said "database \"shop\", which $limit only in"
done
check 'only the closed view is listed' 1 "$(grep -cF 'information_schema.' "$DIR/said")"
check_silent 'the defaults are reset' sql "$SERVER/postgres" -c 'ALTER DATABASE shop RESET ALL'
check 'the roles that are left' 'anew|t|f boss|f|f' "$(q "SELECT rolname, rolcanlogin, rolsuper FROM pg_roles
    WHERE rolname IN ('renamed', 'anew', 'boss') OR rolname = 'gone' AND rolcanlogin ORDER BY 1" | xargs)"
check 'default privileges apply only to later tables' 'f|t' "$(q "BEGIN; CREATE TABLE later ();
    SELECT has_table_privilege('staff', 'late', 'SELECT'), has_table_privilege('staff', 'later', 'SELECT'); ROLLBACK")"

# ---- revocations after the cutover has read the schema ----
# This pg_restore runs the statements in $DIR/late when the cutover has listed its last dump.
mkdir "$DIR/bin"
cat >"$DIR/bin/pg_restore" <<SCRIPT
#!/bin/sh
if [ "\$1" = --list ] && grep -q '^cutover ' "$DIR/said"; then psql -X -q "$SOURCE" -f "$DIR/late" >/dev/null; fi
exec "$PGBIN/pg_restore" "\$@"
SCRIPT
chmod +x "$DIR/bin/pg_restore"
PATH=$DIR/bin:$PATH
echo 'REVOKE SELECT ON t FROM staff' >"$DIR/late"
imports 6 'changed during the cutover' --database shop --cutover --max-pause 60 --skip-unsupported --accept-loss
echo 'ALTER ROLE anew NOLOGIN; ALTER ROLE earlier RESET work_mem; ALTER DATABASE shop CONNECTION LIMIT 9' >"$DIR/late"
imports 0 'has moved' --database shop --cutover --max-pause 60 --skip-unsupported --accept-loss
check 'the last revocations' 'f|f|0|9' "$(q "SELECT has_table_privilege('staff', 't', 'SELECT'), rolcanlogin,
    (SELECT count(*) FROM pg_db_role_setting WHERE setrole = 'earlier'::regrole), datconnlimit
    FROM pg_roles, pg_database WHERE (rolname, datname) = ('anew', 'shop')")"

# ---- logins that only the source's own machine may use, and passwords that cannot be read ----
SOURCE=$SERVER/postgres
old "CREATE ROLE keeper LOGIN REPLICATION IN ROLE pg_signal_backend; CREATE ROLE shared LOGIN PASSWORD 'one'"
for name in near owned; do old "CREATE DATABASE $name OWNER keeper"; done
set_hba 'host all all 127.0.0.1/32 trust'
stop_node 1
start_node 1 --advertise-sql 0x7f.0.0.1 # This spelling of the loopback address passes for a remote one.
eventually q 'SELECT 1'
q "ALTER SYSTEM RESET login_rules" >/dev/null
q "CREATE ROLE shared LOGIN PASSWORD 'two'" >/dev/null
SOURCE=$SERVER/near
old "ALTER SYSTEM SET default_transaction_isolation = serializable"
sql "$SOURCE" -c 'SELECT pg_reload_conf()' >/dev/null
q 'CREATE DATABASE near' >/dev/null
sql "$(database_url near)" -c 'GRANT CREATE ON SCHEMA public TO PUBLIC'
imports 5 '"keeper", which is restricted by login rules only in' --database near --cutover --max-pause 60
said 'which defaults to serializable transactions only in'
check 'an earlier right to create is revoked' f "$(DB=near q "SELECT has_schema_privilege('public', 'public', 'CREATE')")"
SOURCE=postgresql://keeper@${SERVER#*@}/owned
imports 5 '"shared", which has a password of its own only in Cairn' --database owned --cutover --max-pause 60
said "any restrictions in pg_hba.conf, which the source's user may not read"

# ---- a routine without its owner, and a prepared transaction that holds up the copy ----
SOURCE=$SERVER/postgres
old 'CREATE DATABASE bare'
SOURCE=$SERVER/bare
old "CREATE TABLE t (id int PRIMARY KEY); CREATE PROCEDURE wipe() SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM t'"
q 'CREATE DATABASE bare' >/dev/null
DB=bare q 'ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON ROUTINES TO shared' >/dev/null
old "ALTER SYSTEM SET default_transaction_isolation = 'repeatable read'"
sql "$SOURCE" -c 'SELECT pg_reload_conf()' >/dev/null
imports 5 'defaults to repeatable read transactions' --database bare --no-owner --cutover --max-pause 60
q 'ALTER DATABASE bare SET default_transaction_isolation = serializable' >/dev/null
check 'no login can run it as a superuser' f "$(DB=bare q "SELECT has_function_privilege('public', 'wipe()', 'EXECUTE')")"
old "BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'forgotten'"
start_import --database bare --cutover --max-pause 60
await_step note
said 'Waiting until the prepared transaction "forgotten" has ended'
old "COMMIT PREPARED 'forgotten'"
wait "$IMPORT_PID"
check 'the import goes on' '0 1' "$? $(DB=bare q 'TABLE t')"
end_rounds
