#!/bin/sh
# Extensions that are written in SQL behave as in PostgreSQL, which gets the same files. They survive
# dumps, templates and backups, and a broken file changes nothing.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
require_postgres_15
SCRIPTS=$(dirname "$0")/scripts
FILES=$DIR/files
mkdir "$FILES"
awk -v dir="$FILES" '/^== / { close(file); file = dir "/" $2; printf "" >file; next } file { print >file }' "$SCRIPTS/files.txt"
printf 'default_version = 1\r\nencoding = latin1' >"$FILES/latin.control"
printf "CREATE VIEW latin AS SELECT ascii('\351')" >"$FILES/latin--1.sql"

# PostgreSQL looks for extensions relative to its program, so a private copy of it gets the files.
start_postgres 'fsync = off'
root=$POSTGRES_DIR/root
for directory in $("$PGBIN/pg_config" --sharedir --pkglibdir); do
    mkdir -p "$root$directory" && cp -rs "$directory/." "$root$directory" || exit 1
done
mkdir -p "$root$PGBIN" && cp "$PGBIN/postgres" "$root$PGBIN" &&
    cp --remove-destination "$FILES"/* "$root$("$PGBIN/pg_config" --sharedir)/extension" &&
    as_postgres "$PGBIN/pg_ctl" -s -D "$POSTGRES_DIR" -l "$POSTGRES_DIR/log" -p "$root$PGBIN/postgres" restart || exit 1

url() { node_url "$1" | sed "s#[^/]*\$#$2#"; }
export AT=2
play() { psql -X -A -t -e -v VERBOSITY=sqlstate "$1" <"$SCRIPTS/$2.sql" 2>&1; }
# compare WHAT URL SCRIPT: the script prints at URL what it prints in PostgreSQL.
compare() {
    play "${SOURCE%/*}/origin" "$3" >"$DIR/expected"
    check "$1" '' "$(play "$2" "$3" | diff -U 1 "$DIR/expected" -)"
}

for control in "$FILES"/*[a-z].control; do
    ends 0 installed extension install "$control"
done
ends 0 "the shop's API" extension ls
for server in "$SOURCE" "$(node_url 1)"; do
    sql "$server" -c 'CREATE DATABASE origin' -c 'CREATE DATABASE loaded' || exit 1
done
compare 'the commands' "$(url 2 origin)" change
compare 'the objects' "$(url 3 origin)" list
check 'the listing has no error' 0 "$(grep -c ERROR "$DIR/expected")"
check 'the line of a syntax error' 'CONTEXT:  extension script file "bad--syntax.sql", near line 3' \
    "$(q 'CREATE EXTENSION bad VERSION syntax' | tail -n 1)"
check 'the line of another error' 'CONTEXT:  extension script file "bad--late.sql", near line 5' \
    "$(q 'CREATE EXTENSION bad VERSION late' | tail -n 1)"

# ---- Installation ----

# refused MESSAGE CONTROL: this control file does not replace the installed one.
refused() {
    printf '%b\n' "$2" >"$DIR/tools.control"
    ends 5 "$1" extension install "$DIR/tools.control" "$FILES"
}
refused 'syntax error in file "tools.control" line 2' "trusted = on\ncomment = 'open"
refused 'unrecognized parameter "color"' 'color = red'
refused 'requires a Boolean value' 'trusted = maybe'
refused 'requires a list of extension names' "requires = 'a,'"
refused 'requires the name of an encoding' 'encoding = morse'
refused 'cannot be specified when "relocatable" is true' 'schema = s\nrelocatable = true'
refused 'no installation script nor update path for version "2"' 'default_version = 2'
refused '0x00 in file "tools.control"' '#\0'
: >"$DIR/latin.control"
ends 5 'in file "latin--1.sql"' extension install "$DIR/latin.control" "$FILES"
ends 5 'has no script' extension install "$DIR/latin.control"
ends 2 'could not read' extension install "$DIR/absent.control"
while IFS='|' read -r sqlstate statement; do
    check "$statement" "ERROR:  $sqlstate" "$(sql -v VERBOSITY=sqlstate "$(node_url 3)" -c "$statement" 2>&1)"
done <<'SQL'
42501|SET ROLE clerk; SELECT cairn_install_extension('x', '{x.control,x--1.sql}', '{"",""}')
42501|GRANT ALL ON FUNCTION cairn_uninstall_extension TO clerk; SET ROLE clerk; SELECT cairn_uninstall_extension('hen')
25006|BEGIN READ ONLY; SELECT cairn_uninstall_extension('hen')
42939|SELECT cairn_install_extension('citext', '{citext.control,citext--1.sql}', '{"",""}')
22023|SELECT cairn_install_extension('x', '{x.control,y--1.sql}', '{"",""}')
22023|SELECT cairn_install_extension('x', '{x.control,x.control}', '{"",""}')
22023|SELECT cairn_install_extension('x', '{x--1.sql}', '{""}')
22023|SELECT cairn_install_extension('x', '{x.control}', '{}')
22004|SELECT cairn_install_extension('x', '{x.control}', '{NULL}')
54000|SELECT cairn_install_extension('x', '{x.control}', ARRAY[repeat('#', 70000)::bytea])
42501|CREATE TEMP TABLE t (); CREATE EXTENSION tools SCHEMA pg_catalog
42725|CREATE FUNCTION pg_extension_config_dump(regclass, text) RETURNS int RETURN 7; CREATE EXTENSION citext; CREATE EXTENSION shop
0A000|CREATE EXTENSION x
0A000|CREATE EXTENSION citext; ALTER EXTENSION citext ADD SCHEMA public
SQL
check "a user's own pg_extension_config_dump" 7 \
    "$(q "BEGIN; CREATE FUNCTION pg_extension_config_dump(regclass, text) RETURNS int RETURN 7; SELECT pg_extension_config_dump(0, '')")"
ends 5 'because database "origin" uses it' extension uninstall shop
ends 0 'uninstalled hen' extension uninstall hen
ends 5 'is not installed' extension uninstall hen

# New files replace the old ones. PostgreSQL 15 lacks no_relocate and @extschema:name@.
printf 'default_version = 2\nrequires = tools\nno_relocate = tools\n' >"$DIR/egg.control"
echo 'CREATE VIEW egg AS SELECT @extschema:tools@.plus(3, 4)' >"$DIR/egg--2.sql"
ends 0 'installed egg (2 files)' extension install "$DIR/egg.control"
check 'the new files' '2|7' \
    "$(q "CREATE EXTENSION tools; CREATE EXTENSION egg; SELECT version, plus FROM pg_available_extension_versions, egg WHERE name = 'egg'")"
check 'no_relocate' 'DETAIL:  Extension "egg" requests no relocation of it.' \
    "$(q 'CREATE SCHEMA s; ALTER EXTENSION tools SET SCHEMA s' | tail -n 1)"
check 'concurrent sessions run a script once' 2 "$(
    for node in 1 2 3; do sql "$(node_url $node)" -c 'CREATE EXTENSION IF NOT EXISTS vault' 2>&1 & done | grep -c skipping
)"

# ---- Copies ----

pg_dump -O "$(url 3 origin)" >"$DIR/dump"
for target in "$(url 1 loaded)" "${SOURCE%/*}/loaded"; do
    sql -b "$target" <"$DIR/dump" >/dev/null
    check 'the dump loads' 0 $?
    compare "a dump in $target" "$target" list
done
check_silent 'DROP DATABASE' q 'DROP DATABASE loaded'
ends 5 'which configures the extension shop' import "${SOURCE%/*}/origin" --database postgres --dry-run
q 'CREATE DATABASE twin TEMPLATE origin'
compare 'a template' "$(url 3 twin)" list

check 'the bundled extensions' '' "$(q 'CREATE SCHEMA geo; CREATE EXTENSION cube SCHEMA geo;
    CREATE EXTENSION earthdistance SCHEMA geo; CREATE EXTENSION intarray SCHEMA geo;
    CREATE TABLE place AS SELECT 10 AS a, geo.ll_to_earth(10, 0) AS e, ARRAY[1] AS tags;
    CREATE INDEX ON place USING gist (geo.ll_to_earth(a, 0), tags);
    CREATE EXTENSION unaccent; ALTER FUNCTION unaccent(text) IMMUTABLE; CREATE INDEX plain ON place (unaccent(a::text));
    ALTER INDEX plain DEPENDS ON EXTENSION unaccent')"
check 'the versions under 18' '1.3' "$(q "SET postgresql_version = 18; BEGIN; CREATE EXTENSION ltree VERSION '1.3';
    SELECT extversion FROM pg_extension WHERE extname = 'ltree'; ROLLBACK")"
ends 0 'as of' backup create "$DIR/backup"
stop_cluster
rm -r "$DIR/nodes"
start_cluster "$1"
ends 0 'restored as of' restore "$DIR/backup"
compare 'a backup' "$(url 2 origin)" list
ends 0 'left out: the membership in extension "tools"' restore "$DIR/backup" --table counter --as counter2 --complete
check_silent 'a restored table is no member' q 'DROP TABLE counter2'
ends 0 'restored' restore "$DIR/backup" --database origin --as again
compare 'one database of a backup' "$(url 3 again)" list
compare 'DROP' "$(url 2 again)" drop
check 'the restored bundled extensions' 10 \
    "$(q "SELECT a FROM place WHERE geo.earth_box(e, 1) @> geo.ll_to_earth(a, 0) AND tags @@ '1|2'")"
check 'the restored changes to a built-in extension' '' "$(q 'CREATE INDEX second ON place (unaccent(a::text));
    DROP INDEX second; DROP EXTENSION unaccent')"
check 'the restored files' 233 "$(q 'CREATE EXTENSION latin; TABLE latin')"
check 'the catalog is consistent' 0 "$(ctl check | cut -d ' ' -f 1)"
end_rounds
