#!/bin/sh
# The tables of the SQL tests of partitions get one more partition, which is empty and in a stopped
# region. A statement for which PostgreSQL does not use that partition must get PostgreSQL's answer.
# A table with hash partitions has no room for another, so one of them moves there instead.
# DDL needs all partitions, so each file's definitions and INSERTs run first. Its queries and writes
# then run on the final tables, and are rolled back. FILES selects other files.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
require_postgres_15
use_ram_disk
# PostgreSQL 15 cannot create the tables of the omitted file.
: "${FILES:=$(find "$(dirname "$0")/../../sql/pg" -name '*partition*.slt' ! -name partition_identity.slt | sort)}"
NODES=6 REGIONS=fra,iad start_cluster "$1"
start_postgres 'fsync = off' 'jit = off' 'autovacuum = off' "timezone = 'UTC'" 'allow_in_place_tablespaces = on'

for statement in "CREATE TABLESPACE near LOCATION '' WITH (regions = 'fra')" \
    "CREATE TABLESPACE lost LOCATION '' WITH (regions = 'iad')" 'CREATE DATABASE near TABLESPACE near'; do
    sql_across_elections "$(node_url 1)" -c "$statement" || exit 1
done
CAIRN=$(node_url 1 | sed 's|/cairn$|/near|')
sql "$SOURCE" -c "CREATE TABLESPACE lost LOCATION ''" || exit 1

# The leaders of the new tablespaces must have settled.
sql_across_elections "$CAIRN" -c 'CREATE TABLE here () WITH (tablets = 3); CREATE TABLE there () WITH (tablets = 3) TABLESPACE lost' || exit 1
is_placed() { [ "$(sql "$CAIRN" -c 'SELECT bool_and(policy_met) FROM cairn_table_placement')" = t ]; }
eventually is_placed

# records FILE PATTERN FORMAT prints the statements that match the pattern. One file re-creates the
# table "hashed" for each type, so each of these tables gets a number and its own procedure.
records() {
    grep -v '^#' "$1" | awk -v RS= -v pattern="$2" -v format="$3" '
        { sub(/^[^\n]*\n/, ""); sub(/\n----.*/, "") }
        /^CREATE PROCEDURE add_hashed/ { procedure = $0; next }
        procedure && /^CREATE TABLE hashed / { $0 = procedure "; " $0; number++ }
        procedure { gsub(/hashed/, "hashed" number) }
        toupper($0) ~ pattern { printf format, $0 }'
}

# answers URL SCRIPT prints each line of output after the number of its statement, in a fixed order.
answers() {
    psql -X -A -t -v VERBOSITY=sqlstate "$1" <"$2" 2>&1 |
        awk '/^statement / { number = $2; next } { print number ": " $0 }' | sort
}

# ---- The tables ----

for file in $FILES; do
    name=$(basename "$file" .slt)
    echo "CREATE SCHEMA $name; SET search_path = $name;"
    records "$file" '^(CREATE|ALTER TABLE|INSERT|DO .*CREATE TABLE)' '%s;\n'
done >"$DIR/tables.sql"
cat >>"$DIR/tables.sql" <<'SQL'
SELECT format('CREATE TABLE %s_lost PARTITION OF %1$s %s TABLESPACE lost', partrelid::regclass, bound)
FROM pg_partitioned_table, (VALUES (1, 'l', $$FOR VALUES IN ('29990101')$$),
    (1, 'r', $$FOR VALUES FROM ('29990101') TO ('29990102')$$), (2, 'l', 'DEFAULT'), (2, 'r', 'DEFAULT')) b (rank, kind, bound)
WHERE partstrat::text = kind ORDER BY rank \gexec
SELECT format('ALTER TABLE %s SET TABLESPACE lost', max(inhrelid::regclass::text COLLATE "C"))
FROM pg_partitioned_table JOIN pg_inherits ON inhparent = partrelid JOIN pg_class c ON c.oid = inhrelid
WHERE partstrat = 'h' AND relkind = 'r' GROUP BY partrelid \gexec
SQL
for url in "$SOURCE" "$CAIRN"; do
    psql -X -q -v VERBOSITY=sqlstate "$url" <"$DIR/tables.sql" 2>&1
done >"$DIR/tables.out"
check 'no definition has lost its leader' '' "$(grep -E 'ERROR:  (40|58)' "$DIR/tables.out")"
LOST="FROM pg_class WHERE relkind = 'r' AND relispartition AND reltablespace = (SELECT oid FROM pg_tablespace WHERE spcname = 'lost')"
check 'the added partitions' "$(sql "$SOURCE" -c "SELECT count(*) $LOST")" "$(sql "$CAIRN" -c "SELECT count(*) $LOST")"

# ---- The statements that PostgreSQL runs without them ----

sql "$SOURCE" <<SQL || exit 1
CREATE SEQUENCE number;
CREATE TABLE watched AS SELECT oid $LOST;
INSERT INTO watched SELECT indexrelid FROM pg_index JOIN watched ON oid = indrelid;
CREATE VIEW uses AS SELECT sum(pg_stat_get_xact_numscans(oid) + pg_stat_get_xact_tuples_inserted(oid)) FROM watched;
CREATE FUNCTION if_local(statement text) RETURNS SETOF text LANGUAGE plpgsql AS \$\$
DECLARE
    earlier numeric := (TABLE public.uses);
BEGIN
    EXECUTE statement;
    RAISE SQLSTATE 'UNDO0';
EXCEPTION WHEN SQLSTATE 'UNDO0' THEN
    RETURN QUERY SELECT format(E'\\\\echo statement %s\nBEGIN; %s; ROLLBACK;', nextval('public.number'), statement)
        FROM public.uses WHERE sum = earlier AND statement !~* 'pg_|information_schema';
END \$\$;
SQL

kill_node 4
kill_node 5
eventually sql "$CAIRN" -c 'CREATE TABLE IF NOT EXISTS serves ()'

for file in $FILES; do
    name=$(basename "$file" .slt)
    echo "SET search_path = $name; SET client_min_messages = error;" >"$DIR/settings.sql"
    records "$file" '^PREPARE' '%s;\n' >>"$DIR/settings.sql"
    records "$file" '^(SELECT|WITH|INSERT|UPDATE|DELETE|MERGE|EXECUTE)' "SELECT public.if_local(\$q\$%s\$q\$);\n" |
        cat "$DIR/settings.sql" - | psql -X -q -A -t "$SOURCE" 2>/dev/null | cat "$DIR/settings.sql" - >"$DIR/local.sql"

    # The trial has advanced PostgreSQL's sequences.
    for url in "$SOURCE" "$CAIRN"; do
        sql "$url" -c "SELECT setval(oid, 1000) FROM pg_class WHERE relkind = 'S' AND relnamespace = '$name'::regnamespace" >/dev/null
    done
    answers "$SOURCE" "$DIR/local.sql" >"$DIR/expected"
    answers "$CAIRN" "$DIR/local.sql" | diff "$DIR/expected" - | grep '^[<>]' >"$DIR/differences"
    check "$name" '' "$(cat "$DIR/differences")"
    sed 's/^. \([0-9]*\):.*/echo statement \1$/' "$DIR/differences" | grep -A 1 -f - "$DIR/local.sql"
done

count=$(sql "$SOURCE" -c "SELECT nextval('number') - 1")
echo "$count statements ran without the stopped region"
check 'some statements are local' 1 $((count > 0))
end_rounds
