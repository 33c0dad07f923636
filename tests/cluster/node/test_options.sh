#!/bin/sh
# Flags and settings either take effect, are refused, or give a warning.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"

# ---- cairnd ----
has 'a switch with a wrong value' '2 cairnd: the value must be true or false for option --insecure' \
    "$(node_ends 2 --insecure=never)"
node_up 2 --insecure --join "$(rpc_of 3)" --join "$(rpc_of 2)"
node_up 3 --insecure --join "$(rpc_of 3),$(rpc_of 2)"
said 2 '^ready'
said 3 '^ready'
ask 2 'CREATE TABLE shared AS SELECT 1 AS n'
check 'repeated --join' 1 "$(ask 3 'TABLE shared')"
node_down 2 3
printf '%s\n' 'core_count = 2' 'shared_buffers = 1GB' 'Shared_Buffers = 2GB' 'lock_timeout = 1h' 'lock_timeout = 2h' \
    'row_security = on' 'transaction_read_only = on' >"$DIR/settings"
node_up 1 --insecure --insecure=false --accept-loss=no --names a.example --names b.example,a.example \
    --settings "$DIR/settings"
said 1 '^ready'
check '--insecure=false' on "$(ask 1 'SHOW ssl')"
check 'repeated --names' 'a.example b.example' "$(at 1 cert ls | grep -o '[ab].example' | xargs)"
has 'a replaced value' 'warning: --insecure is given more than once' "$(cat "$DIR/n1.log")"
has 'an overridden setting' 'core_count in the settings file has no effect with --cores' "$(cat "$DIR/n1.log")"
check 'settings without effect' 'shared_buffers lock_timeout transaction_read_only' \
    "$(sed -n 's/.*event=setting_has_no_effect name=\([^ ]*\).*/\1/p' "$DIR/n1.log" | xargs)"

# ---- cairnctl ----
has 'two --url' 'warning: --url is given more than once' "$(at 1 status --url "$(http_of 2)")"
has 'two --out' 'warning: --out is given more than once' "$(at 1 cert ca --out a --out b)"
has 'two --table' 'warning: --table is given more than once' "$(at 1 restore "$DIR/none" --table a --table b)"
has '--days for an authority' 'warning: --days has no effect' \
    "$("$BUILD/cairnctl" cert create-ca --certs "$DIR/own" --days 3 2>&1)"
has '--plain with --json' 'warning: --plain has no effect with --json' "$(at 1 status --plain --json)"

at 1 user add shop --out "$DIR" >/dev/null
check 'the database of user add is private' 't|f' \
    "$(ask 1 "SELECT has_database_privilege('shop', 'shop', 'CONNECT'),
                     has_database_privilege('public', 'shop', 'CONNECT, TEMPORARY')")"
has 'a name that would be truncated' 'at most 63 bytes' "$(at 1 user add "$(printf %064d 0)" --out "$DIR")"

# ---- cairnsql ----
shell() { "$BUILD/cairnsql" -h 127.0.0.1 -p "$PORT" -U cairn -d cairn -qAt "$@" 2>&1; }
shell --no-such-flag -c 'SELECT 1' >/dev/null
check 'an unknown flag' 1 $?
has 'help with a topic, as psql takes it' 'interactive SQL shell' "$(shell --help=options)"
has 'an extra argument' 'extra command-line argument "more" ignored' "$(shell more -c 'SELECT 1')"
# shellcheck disable=SC2046
check 'many commands' 300 "$(shell $(seq -f '-cVALUES(%g)' 300) | tail -n 1)"
echo 'CREATE TABLE undone (); SELECT 1/0;' | shell -1 >/dev/null
check '-1 with standard input' '' "$(ask 1 "SELECT to_regclass('undone')")"

check 'a script with CR line ends' '1|x|Ada|610d62' "$(printf '%s\r' '-- a comment' 'CREATE TEMP TABLE t (n int, v text);' \
    '\set who Ada' 'COPY t FROM stdin;' '1	x' '\.' "SELECT n, v, :'who', encode('a" "b', 'hex') FROM t;" | shell)"
check 'a comment that ends with CR' '1 2' "$(printf 'SELECT 1;\n-- a comment\rSELECT 2;\n' | shell | xargs)"

# ---- control characters ----
csi=$(printf '\302\233')
ask 1 "CREATE TABLE \"a${csi}b\" (n int); SELECT \"c${csi}d\"" >/dev/null
ask 1 "CREATE TABLE \"a${csi}b\" (n int)" >/dev/null
has 'U+009B in a table of cairnsql' 'a\u009Bb' "$(shell -P format=aligned -c '\dt')"
has 'U+009B and ESC in a message of cairnctl' 'a\u009b\u001bb' "$(at 1 tablet ls "a$csi$(printf '\033')b")"
check 'U+009B in the status' 0 "$({ at 1 status; at 1 status --json; } | grep -c "$csi")"
ask 1 "ALTER SYSTEM SET audit = 'all'"
sql -w -h 127.0.0.1 -p "$PORT" -U "x${csi}y" cairn -c '' 2>/dev/null
has 'U+009B in the audit log' '"login":"x\u009by"' "$(cat "$DIR/n1.log")"
check 'U+009B in the log' 0 "$(grep -c "$csi" "$DIR/n1.log")"

# ---- index advice ----
ask 1 'CREATE TABLE advised (id int PRIMARY KEY, "n
Advice: 9 -> 1 CREATE INDEX ON advised(id);SELECT 42;--" int);
INSERT INTO advised SELECT g, g FROM generate_series(1, 30000) g; ANALYZE advised;
CREATE VIEW advised_view (id, n) AS SELECT * FROM advised' >/dev/null
echo 'SELECT * FROM advised_view WHERE n = 5;' | at 1 index advise >"$DIR/advice"
check 'a name with a line break' 'CREATE INDEX ON public.advised (U&"n\000AAdvice: 9 -> 1 CREATE INDEX ON advised(id);SELECT 42;--");' \
    "$(sed 's/ -- statements.*//' "$DIR/advice")"
check 'the advice runs' '' "$(shell -f "$DIR/advice")"

# ---- a role at login ----
ask 1 "CREATE ROLE tenant; CREATE ROLE other; CREATE ROLE app LOGIN PASSWORD 'x' IN ROLE tenant;
       ALTER ROLE app SET role = tenant; ALTER ROLE app IN DATABASE cairn SET lock_timeout = '7s'"
as_app() { PGPASSWORD=x sql -w -h 127.0.0.1 -p "$PORT" -U app "$@" 2>&1; }
check 'ALTER ROLE SET role' 'app|tenant|7s app tenant' \
    "$(as_app cairn -c "SELECT session_user, current_user, current_setting('lock_timeout')" \
        -c 'SET ROLE NONE; SELECT current_user' -c 'RESET ROLE; SELECT current_user' | xargs)"
check 'RESET SESSION AUTHORIZATION' tenant "$(as_app cairn -c 'SET ROLE NONE; RESET SESSION AUTHORIZATION; SELECT current_user')"
check 'the option role' app "$(PGOPTIONS='-c role=none' as_app cairn -c 'SELECT current_user')"
has 'a role of others' 'FATAL:  permission denied to set role "other"' "$(PGOPTIONS='-c role=other' as_app cairn -c '')"
ask 1 'ALTER ROLE app SET role = other'
check 'a stored role of others' 'WARNING: permission denied to set role other app' "$(as_app cairn -c 'SELECT current_user' | xargs)"
ask 1 'ALTER ROLE app RESET role'

# ---- attributes of databases ----
ask 1 'CREATE DATABASE shut ALLOW_CONNECTIONS false CONNECTION LIMIT 0'
has 'ALLOW_CONNECTIONS' 'not currently accepting connections' "$(as_app shut -c '')"
ask 1 'ALTER DATABASE shut ALLOW_CONNECTIONS true'
has 'CONNECTION LIMIT' 'too many connections for database "shut"' "$(as_app shut -c '')"
ask 1 'ALTER DATABASE shut CONNECTION LIMIT 1; ALTER ROLE app CREATEDB'
check 'within the limit' shut "$(as_app shut -c 'SELECT current_database()')"
has 'the owner of a new database' 'must be member of role "other"' "$(as_app cairn -c 'CREATE DATABASE gift OWNER other')"
has 'no template' 'permission denied to copy' "$(as_app cairn -c 'CREATE DATABASE copied TEMPLATE shut')"
ask 1 'ALTER DATABASE shut IS_TEMPLATE true'
check 'IS_TEMPLATE' "WARNING:  STRATEGY has no effect here" \
    "$(as_app cairn -c "CREATE DATABASE copied TEMPLATE shut ENCODING 'UTF8' LOCALE 'de_DE' STRATEGY wal_log")"

end_rounds
