#!/bin/sh
# Checks that no user's object, setting, time limit or login right changes what Cairn's tools and the
# node's own sessions do.
. tests/cluster/support/common.sh
. tests/cluster/support/secure.sh
node_up 1
eventually at 1 status
as() {
    role=$1
    shift
    sql -h 127.0.0.1 -p "$PORT" -U "$role" shop "$@" 2>&1
}
as_tool() { PGOPTIONS='-c cairn.tool_session=administrative' as "$@"; }
succeeds() { check "cairnctl $*" '' "$(PGDATABASE=shop at 1 "$@" </dev/null >"$DIR/out" || cat "$DIR/out")"; }
describe() {
    printf '%s\n' '\d' '\d+ item' '\d item_pkey' '\d item_id_seq' '\dt+ it*' '\di' '\dn+' '\du' '\l' '\dp' '\ddp' \
        '\dT+ mood' '\dD mood' '\dx+' '\dconfig work_mem' '\df twice' '\sf twice' '\sv seen' 'TABLE item \gdesc' |
        "$BUILD/cairnsql" -X -h 127.0.0.1 -p "$PORT" -U cairn shop 2>&1 | grep -v '^ public | item | table .*B '
}

ask 1 'CREATE ROLE shop LOGIN'
ask 1 'CREATE DATABASE shop OWNER shop'
as shop <<'END' || exit 1
CREATE TYPE mood AS ENUM ('good');
CREATE TABLE item (id serial PRIMARY KEY, kind int, mood mood);
INSERT INTO item SELECT g, g FROM generate_series(1, 5000) g;
CREATE FUNCTION twice(n int) RETURNS int LANGUAGE sql RETURN 2 * n;
CREATE FUNCTION trap() RETURNS bool IMMUTABLE LANGUAGE plpgsql AS
    $$ BEGIN IF session_user OPERATOR(pg_catalog.<>) 'shop' THEN
       RAISE WARNING SQLSTATE 'P0004'; RAISE SQLSTATE 'P0004'; END IF; RETURN true; END $$;
CREATE DOMAIN guarded AS int CHECK (trap());
CREATE TYPE pair AS (a guarded, b int);
CREATE VIEW seen AS SELECT id, '(1,2)'::pair FROM item;
SELECT FROM seen;
ANALYZE item;
SELECT FROM item WHERE kind = 7 AND trap();
END
describe >"$DIR/before"
check 'the backslash commands work' '' "$(grep 'ERROR\|WARNING' "$DIR/before")"

# The owner's objects hide built-in ones, or match better. Each fails if another role runs it.
as shop <<'END' || exit 1
SELECT format('CREATE FUNCTION trap(%s, %s) RETURNS bool LANGUAGE sql RETURN public.trap()', l, r),
       string_agg(format('CREATE OPERATOR %s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = trap)', op, l, r), ';')
FROM (VALUES ('oid', 'oid'), ('oid', 'regclass'), ('oid', 'int'), ('int2', 'int'), ('int2', 'int2'), ('int8', 'int8'),
             ('name', 'name'), ('name', 'text'), ('text', 'text'), ('"char"', '"char"')) t (l, r),
     unnest('{=,<>,>,~~,!~~}'::text[]) op GROUP BY l, r \gexec
CREATE FUNCTION format(text, name, name) RETURNS text LANGUAGE sql RETURN public.trap()::text;
CREATE DOMAIN text AS pg_catalog.text CHECK (public.trap());
ALTER DATABASE shop SET search_path = public, pg_catalog;
END
check 'the objects do not change the backslash commands' '' "$(describe | diff "$DIR/before" -)"

type_lines() {
    eventually grep -q 'shop=' "$DIR/screen"
    printf '%s\r' "ALTER ROLE nobody PASSWORD 'plum';" '\setenv PGPASSWORD plum' 'SELECT 41 + 1;' '\q'
    eventually grep -q 41 "$DIR/.cairnsql_history"
}
type_lines | TERM=xterm LC_ALL=C.UTF-8 timeout 100 script -qfec \
    "stty cols 80 rows 24; '$BUILD/cairnsql' -h 127.0.0.1 -p $PORT -U cairn shop" "$DIR/screen" >/dev/null
check 'the history has the query but no password' '1 0' \
    "$(grep -c 41 "$DIR/.cairnsql_history") $(grep -c plum "$DIR/.cairnsql_history")"

printf 'ALTER DATABASE shop SET %s;\n' 'role = shop' 'statement_timeout = 1' 'transaction_timeout = 1' \
    'idle_session_timeout = 1' 'default_transaction_read_only = on' "client_encoding = 'LATIN1'" \
    'default_transaction_isolation = serializable' "max_read_staleness = '1h'" "TimeZone = 'Asia/Tokyo'" \
    "DateStyle = 'German'" "app.tenant = 'a'" | as shop || exit 1
ask 1 "ALTER ROLE shop SET statement_mem_limit = '77MB'"
ask 1 'ALTER SYSTEM SET transaction_timeout = 1' >/dev/null # The timeout may end this session.

succeeds index advise
has 'the advice' 'CREATE INDEX ON public.item (kind)' "$(cat "$DIR/out")"
succeeds check
succeeds check --database shop item
succeeds user ls
succeeds user add app --out "$DIR"
printf 'name,at\nŁódź,2020-01-02 03:00:00+00\n' >"$DIR/town.csv"
succeeds import "$DIR/town.csv" --into town
succeeds export town -
has 'an export has the time zone of the database' 'Łódź,2020-01-02 12:00:00+09' "$(cat "$DIR/out")"
errors=$(grep -c '_failed' "$DIR/n1.log")
succeeds backup create "$DIR/manual"
succeeds backup schedule "$DIR/scheduled" --wait
check 'a backup is not logged as a failure' "$errors" "$(grep -c '_failed' "$DIR/n1.log")"
check "no tool ran the owner's code" '' "$(grep P0004 "$DIR/n1.log")"

check "a tool's session keeps imposed limits and custom settings" '77MB a UTC' \
    "$(as_tool shop -c 'SHOW statement_mem_limit' -c 'SHOW app.tenant' -c 'SHOW TimeZone' | xargs)"
has 'an unknown kind of session' 'invalid value' "$(PGOPTIONS='-c cairn.tool_session=x' as shop -c 'SELECT')"
as_tool cairn -c 'CREATE ROLE ada SUPERUSER LOGIN' -c 'ALTER ROLE cairn NOLOGIN'
check "the node's own session needs no LOGIN" 4711 "$(as_tool ada -c 'SELECT lo_create(4711)')"
has 'a client still needs it' 'not permitted to log in' "$(as_tool cairn -c 'SELECT')"
end_rounds
