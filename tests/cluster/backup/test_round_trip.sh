#!/bin/sh
# The databases of SQL test files are the same after a backup and a restore, and after a dump and a
# reload. The files clean up after themselves, so each runs in a database of its own, without the DROP
# statements at its end. FILES lists names in tests/sql/pg, or is "all", which takes several minutes.
export NODES=1
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
: "${FILES:=privileges_rivals privileges_details defined admin_tools collation}"
# These files leave an index whose expression fails, which test_restore_functions.sh covers.
BROKEN_INDEX='large_grant privileges_indirect text_search_config'
# A reload of these fails for lack of a privilege or of a search path, orders inherited columns
# differently, or prints an equivalent definition differently.
NOT_RELOADED='access_matrix function inherit privileges_rivals shown_expressions view_columns view_join_alias'

# describe NAME writes the dump of each database to $DIR/NAME.dumps. It writes the same text with
# sorted rows, and whatever cairn_check() reports, to $DIR/NAME.text.
describe() {
    mkdir "$DIR/$1.dumps" "$DIR/$1.text"
    for database in $databases; do
        check "pg_dump of $database ($1)" '' "$(pg_dump -d "$(database_url "$database")" -f "$DIR/$1.dumps/$database" 2>&1)"
        {
            LC_ALL=C awk '/^\\(un)?restrict / { next }
                $0 == "\\." { close("sort"); in_rows = 0 }
                in_rows { print | "sort"; next }
                { print }
                /^COPY .* FROM stdin;$/ { fflush(); in_rows = 1 }' "$DIR/$1.dumps/$database"
            sql "$(database_url "$database")" -c 'SET client_min_messages = warning' \
                -c "SELECT jsonb_array_elements((r -> 'findings') || (r -> 'skipped')) FROM to_jsonb(cairn_check()) AS r ORDER BY 1"
        } >"$DIR/$1.text/$database" || exit 1
    done
}

# Replaces the cluster by an empty one, and keeps the old logs under the name $1.
replace_cluster() {
    stop_cluster
    mv "$DIR/nodes" "$DIR/$1"
    start_cluster "$BUILD"
}

is_among() { case " $2 " in *" $1 "*) ;; *) return 1 ;; esac }

use_ram_disk
start_cluster "$1"
[ "$FILES" != all ] || FILES=$(pg_files | xargs grep -il '^create ' | sed 's|.*/||; s/\.slt$//')
databases=
for name in $FILES; do
    is_among "$name" "$BROKEN_INDEX" && continue
    databases="$databases of_$name"
    url=$(database_url "of_$name")
    sql "$URLS" -c "CREATE DATABASE of_$name" || exit 1
    awk -v RS= '{ held = held $0 "\n\n" } tolower($0) !~ /\n(drop|reset|set) / { printf "%s", held; held = "" }' \
        tests/sql/pg/*/"$name.slt" >"$DIR/file.slt" || exit 1
    # Some answers depend on the name of the database. test_postgres.sh checks the answers.
    "$BUILD/tests/sql/slt" --url "$url,$url,$url" "$DIR/file.slt" >/dev/null
done
describe original
objects=$(cat "$DIR"/original.dumps/* | grep -ac '^CREATE ')
[ "$objects" -gt "$(echo "$databases" | wc -w)" ]
round_is "the files have left $objects objects" $?
check 'what cairn_check() reports' '' "$(grep -a '^{.*"database": "of_' "$DIR"/original.text/*)"
pg_dumpall -d "$URLS" -l cairn --roles-only -f "$DIR/roles" || exit 1
ends 0 'whole as of' backup create "$DIR/backup" --pace 100

replace_cluster original
ends 0 'restored as of' restore "$DIR/backup"
describe restored
check 'the restored databases' '' "$(diff -ar "$DIR/original.text" "$DIR/restored.text")"

replace_cluster restored
grep -vx 'CREATE ROLE cairn;' "$DIR/roles" | sql "$URLS" -c 'SET client_min_messages = error' -f - || exit 1
databases=$(for database in $databases; do is_among "${database#of_}" "$NOT_RELOADED" || echo "$database"; done)
for database in $databases; do
    sql "$URLS" -c "CREATE DATABASE $database" || exit 1
    sql "$(database_url "$database")" -f "$DIR/original.dumps/$database" >"$DIR/said" 2>&1
    check "the reload of $database" 0 "$?$(grep -a ERROR "$DIR/said")"
done
describe reloaded
for database in $databases; do
    check "the reloaded $database" '' "$(diff -a "$DIR/original.text/$database" "$DIR/reloaded.text/$database")"
done
end_rounds
