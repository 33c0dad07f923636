#!/bin/sh
# psql 18 shows what it shows for PostgreSQL 18, and the dumps of pg_dump 18 restore in both directions.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
PGBIN=${PG18_BIN:-$PWD/build/postgresql-18/bin}
[ -x "$PGBIN/pg_dump" ] || skip 'PostgreSQL 18 is missing; run make deps'
use_ram_disk
NODES=1 start_cluster "$1"
# The user postgres may have no access to the source tree, and an installation cannot be moved.
if ! as_postgres test -x "$PGBIN/initdb"; then
    copy=$(mktemp -d -p /tmp) && chmod 755 "$copy" && PGBIN=$copy/18/bin
    micromamba create -q -y -p "$copy/18" --override-channels -c conda-forge postgresql=18 >/dev/null || exit 1
fi
SUPERUSER=cairn start_postgres 'fsync = off' 'autovacuum = off' "timezone = 'GMT'"
remove_copy() { set -- $? && rm -rf ${copy:+"$copy"} && return "$1"; }
trap 'stop_postgres; remove_copy; finish' EXIT
cairn=$(node_url 1) files=tests/cluster/catalog/version_18
cairn=${cairn%/*} postgres=${SOURCE%/*}

run() { url=$1 && shift && psql -XqAt "$url" "$@" 2>&1; }
load() { psql -Xq -o /dev/null "$1" -f "$2" 2>&1 | grep -v 'WARNING: .* no effect here'; }
dump() { pg_dump --restrict-key=test "$@" 2>&1 | grep -v '^-- Dumped'; }
roles() { pg_dumpall --roles-only -d "$1/postgres" 2>&1 | grep shop_; }
same() { check "$1" '' "$(diff "$DIR/$2" "$DIR/got")"; }
alike() {
    sed -zEf $files/spelling.sed "$DIR/$2" >"$DIR/wanted"
    sed -i -zEf $files/spelling.sed "$DIR/got"
    same "$1" wanted
}
statistics() {
    run "$1" -c "SELECT null_frac, n_distinct, most_common_vals, most_common_freqs FROM pg_stats
                 WHERE tablename = 'book' AND attname = 'author'"
}

run "$postgres/postgres" -c 'CREATE DATABASE original' -c 'CREATE DATABASE back'
run "$cairn/cairn" -c 'CREATE DATABASE direct' -c 'CREATE DATABASE restored' -c 'CREATE DATABASE older'
for database in postgres direct restored; do
    run "$cairn/cairn" -c "ALTER DATABASE $database SET postgresql_version = 18"
done
check 'the schema in PostgreSQL' '' "$(load "$postgres/original" $files/schema.sql)"
run "$postgres/original" -c 'ANALYZE shop.author, shop.book, shop.sale, shop.loan, shop.note'
dump "$postgres/original" >"$DIR/dump"
roles "$postgres" >"$DIR/roles"

check 'restoring the roles' '' "$(load "$cairn/cairn" "$DIR/roles")"
roles "$cairn" >"$DIR/got"
same 'the dump of the roles' roles
check 'the schema in Cairn' '' "$(sed '1,/^$/d' $files/schema.sql | load "$cairn/direct" -)"
dump "$cairn/direct" >"$DIR/got"
alike 'the dump of the same statements' dump
run "$postgres/original" -P tuples_only=off -f $files/describe.sql >"$DIR/described"
run "$cairn/direct" -P tuples_only=off -f $files/describe.sql >"$DIR/got"
alike 'the output of psql' described
columns="SELECT relname, attnum, attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
    WHERE c.oid < 16384 AND relkind IN ('r', 'v') AND attnum > 0 AND relname !~ '^(cairn|pg_stat_statements)' ORDER BY 1, 2"
run "$postgres/original" -c "$columns" >"$DIR/columns"
run "$cairn/direct" -c "$columns" >"$DIR/got"
same 'the columns of the system tables' columns
check 'reading every system table' '' "$(printf '%s\n' "SELECT 'TABLE ' || oid::regclass || ' LIMIT 1' FROM pg_class
    WHERE relnamespace = 11 AND relname ~ '^pg_' OR relname = 'element_types' \\gexec" | load "$cairn/direct" -)"
check 'the shell' '' "$("$1/cairnsql" "$cairn/direct" -c '\l' -c '\d+ shop.stay' 2>&1 >/dev/null)"
check 'the commands that list built-in objects or sizes' '' "$(printf '\\%s\n' dA+ dAc+ dAf+ dAo+ dAp+ db+ dconfig dL+ \
    'dfS+ lower' dFp+ dFt+ 'dimstv+ shop.*' dP+ dS+ 'd+ pg_class' 'd+ pg_stat_io' dx dx+ l+ zS | load "$cairn/direct" -)"

pg_dump -Fc --statistics -f "$DIR/archive" "$postgres/original"
check 'pg_restore in parallel' '' "$(pg_restore -j 2 -d "$cairn/restored" "$DIR/archive" 2>&1)"
dump "$cairn/restored" >"$DIR/got"
alike 'the dump of the restored database' dump
check 'the restored statistics' '0|2|{1,2}|{0.75,0.25}' "$(statistics "$cairn/restored")"
check 'restoring under version 15' '' "$(pg_restore -1 -f - "$DIR/archive" | load "$cairn/older" -)"
run "$cairn/older" -c 'GRANT MAINTAIN ON shop.author TO shop_clerk' # Version 15's GRANT ALL lacks it.
dump "$cairn/older?options=-cpostgresql_version%3D18" >"$DIR/got"
alike 'its dump under version 18' dump
refuses() { # FEATURE STATEMENTS
    run "$cairn/cairn" -c "$2"
    check "a dump of $1 under version 15" "would lose $1" "$(PGAPPNAME=nightly dump "$cairn/cairn" | grep -o "would lose $1")"
    run "$cairn/cairn" -c 'DROP TABLE t'
}
refuses 'WITHOUT OVERLAPS' 'CREATE TABLE t (a int4range, b int4range, UNIQUE (a, b WITHOUT OVERLAPS))'
refuses 'NOT NULL NO INHERIT' 'CREATE TABLE t (a int NOT NULL NO INHERIT)'
refuses 'NOT NULL NOT VALID' 'CREATE TABLE t (a int); ALTER TABLE t ADD NOT NULL a NOT VALID'
refuses VIRTUAL 'CREATE TABLE t (a int, b int GENERATED ALWAYS AS (a))'
refuses 'the name of constraint' 'CREATE TABLE t (a int, CONSTRAINT needed NOT NULL a)'
refuses 'the comment on constraint' "CREATE TABLE t (a int, NOT NULL a); COMMENT ON CONSTRAINT t_a_not_null ON t IS 'x'"
refuses MAINTAIN 'CREATE TABLE t (); GRANT MAINTAIN ON t TO shop_reader'
run "$cairn/cairn" -c 'CREATE TABLE t (a int CHECK (a > 0) NOT ENFORCED, b int CONSTRAINT needed NOT NULL)'
check 'what version 15 can dump' 'NOT NULL NOT ENFORCED' "$(dump "$cairn/cairn" | grep -o 'NOT NULL\|NOT ENFORCED' | xargs)"

run "$cairn/direct" -c ANALYZE
check 'pg_dump in parallel' '' "$(pg_dump -Fd -j 2 --statistics -f "$DIR/folder" "$cairn/direct" 2>&1)"
check 'restoring in PostgreSQL' '' "$(pg_restore -d "$postgres/back" "$DIR/folder" 2>&1)"
dump "$postgres/back" >"$DIR/got"
alike 'the dump of PostgreSQL' dump
check 'the statistics in PostgreSQL' '0|2|{1,2}|{0.75,0.25}' "$(statistics "$postgres/back")"

run "$cairn/cairn" -c "CREATE DATABASE created TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'PG_UNICODE_FAST'" \
    -c 'ALTER DATABASE created SET postgresql_version = 18'
check 'a dump with --create' '' "$(dump --create "$cairn/created" | load "$postgres/postgres" -)"
run "$cairn/cairn" -c 'DROP DATABASE created WITH (FORCE)'
check 'its way back' '' "$(dump --create "$postgres/created" | load "$cairn/cairn" -)"
check 'its version and locale' '180006|SS' "$(run "$cairn/created" -c "SELECT current_setting('server_version_num'), upper(U&'\00DF')")"

run "$postgres/back" -f $files/events.sql | sort >"$DIR/events"
run "$cairn/direct" -f $files/events.sql | sort >"$DIR/got"
same 'what event triggers see' events
end_rounds
