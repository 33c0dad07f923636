#!/bin/sh
# Checks that an insecure node enforces privileges, and that neither CREATEROLE nor MAINTAIN gives
# access to the data of others.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
BUILD=$1
[ -n "$DIR" ] || DIR=$(mktemp -d)
port=$(free_port)
URL=postgresql://cairn@127.0.0.1:$port/cairn
"$BUILD/cairnd" start --insecure --store "$DIR/n1" --sql "127.0.0.1:$port" --rpc "127.0.0.1:$((port + 100))" \
    --http "127.0.0.1:$((port + 200))" --cores 1 >"$DIR/n1.log" 2>&1 &
STARTED="$STARTED $!"
eventually sql "$URL" -c 'CREATE ROLE app LOGIN; CREATE TABLE salary AS SELECT 73500'
# gives ANSWER SQL [ROLE]: the answer ends with "ok", so a lost connection cannot pass for silence.
gives() {
    check "$2" "${1:+$1 }ok" "$(printf '%s;\n' "$2" "SELECT 'ok'" |
        psql -XAtq -v VERBOSITY=sqlstate "$URL?user=${3:-cairn}" 2>&1 | paste -sd ' ' -)"
}
denied='ERROR:  42501'

# ---- an insecure node ----
for statement in 'TABLE salary' 'DROP TABLE salary' 'TABLE pg_authid' 'ALTER ROLE app SUPERUSER' 'SET ROLE cairn'; do
    gives "$denied" "$statement" app
done
gives 'ERROR:  22023 enforce' 'ALTER SYSTEM SET privileges = report; ALTER SYSTEM RESET privileges; SHOW privileges'
gives "$denied" 'TABLE salary' app

# ---- CREATEROLE ----
gives '' 'CREATE ROLE manager LOGIN CREATEROLE'
for statement in "ALTER ROLE app PASSWORD 'mine'" 'ALTER ROLE app RENAME TO mine' 'ALTER ROLE app SET work_mem = 999' \
    "COMMENT ON ROLE app IS 'mine'" 'DROP ROLE app' 'GRANT app TO manager' 'ALTER GROUP app ADD USER manager' \
    'GRANT pg_read_all_data TO manager' 'CREATE ROLE spy IN ROLE pg_read_all_data' 'CREATE ROLE spy CREATEDB'; do
    gives "$denied" "$statement" manager
done
rights="SELECT pg_has_role('manager', 'own', 'USAGE'), pg_has_role('manager', 'own', 'SET'),
    pg_has_role('manager', 'own', 'MEMBER WITH ADMIN OPTION')"
gives 'f|f|t' "CREATE ROLE own; ALTER ROLE own LOGIN PASSWORD 'secret'; GRANT own TO app; $rights" manager
gives 't|t|t f|f|t' "GRANT own TO manager; $rights; REVOKE own FROM manager; $rights" manager
gives 't|t|t f|f|f' "BEGIN; GRANT own TO manager; $rights; REVOKE own FROM manager; $rights; ROLLBACK"
gives 0 "DROP ROLE own; SELECT count(*) FROM pg_auth_members WHERE member = 'manager'::regrole" manager

# ---- MAINTAIN ----
gives '' "CREATE ROLE keeper; CREATE ROLE janitor; CREATE ROLE friend; CREATE SCHEMA side AUTHORIZATION friend;
    GRANT USAGE ON SCHEMA side TO PUBLIC; GRANT CREATE ON SCHEMA public TO keeper; SET ROLE keeper;
    CREATE TABLE vault AS SELECT '4711' AS secret; CREATE TABLE word AS SELECT 'X'::varchar AS w;
    CREATE FUNCTION fold(varchar) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN lower(\$1); END';
    CREATE FUNCTION twice(varchar) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN repeat(fold(\$1), 2); END';
    CREATE MATERIALIZED VIEW folded AS SELECT fold(w) FROM word; CREATE MATERIALIZED VIEW doubled AS SELECT twice(w) FROM word;
    GRANT SELECT, MAINTAIN ON folded, doubled, word TO janitor"
gives xx 'SET ROLE janitor; REFRESH MATERIALIZED VIEW doubled; TABLE doubled'
plant() { echo "SET ROLE $1; CREATE FUNCTION $2.lower(varchar) RETURNS text LANGUAGE sql AS 'TABLE public.vault'; RESET ROLE"; }
may_create='GRANT CREATE ON SCHEMA public TO janitor'
for preparation in "$may_create; $(plant janitor public)" \
    "$may_create; $(plant janitor public); REVOKE CREATE ON SCHEMA public FROM janitor" \
    "ALTER DATABASE cairn OWNER TO janitor; $(plant janitor public)" \
    "GRANT CREATE ON SCHEMA public TO friend; $(plant friend public)" \
    "$(plant friend side); SET search_path = side, public"; do
    gives x "BEGIN; $preparation; SET ROLE janitor; REFRESH MATERIALIZED VIEW folded; TABLE folded; ROLLBACK"
done
gives 1 "CREATE INDEX ON word (fold(w)); $may_create; $(plant janitor public); SET ROLE janitor; REINDEX TABLE word; RESET ROLE;
    DROP FUNCTION public.lower; SET enable_seqscan = off; SELECT count(*) FROM word WHERE fold(w) = 'x'"
end_rounds
