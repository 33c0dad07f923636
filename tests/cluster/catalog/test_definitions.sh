#!/bin/sh
# Stored definitions keep their meaning while the objects around them are renamed, shadowed and
# added (definitions.awk). Three nodes must answer as PostgreSQL does, also in a copy of the
# database and after a dump. SEEDS (a list) and STEPS select other runs.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
start_cluster "$1"
start_postgres 'fsync = off' 'jit = off'
eventually sql "$(node_url 1)" -c 'ALTER SYSTEM SET privileges = enforce'
CAIRN=$(node_url 2)

# run URL DATABASE runs its input, and prints rows, INFO messages and the SQLSTATEs of errors.
run() {
    psql -XAtq -v VERBOSITY=verbose "${1%/*}/$2" 2>&1 |
        sed -E '/^(LOCATION|DETAIL|HINT|CONTEXT|NOTICE|LINE [0-9]+):|^ *\^|depends on/d; s/^(ERROR: +.....).*/\1/'
}

# play URL NAME writes the answers of one server to the files NAME.*.
play() {
    sql "$1" -c "CREATE DATABASE first$seed" -c "CREATE DATABASE restored$seed" || exit 1
    cat "$DIR/script" "$DIR/probes" | run "$1" "first$seed" >"$DIR/$2.changes"
    sql "$1" -c "CREATE DATABASE copy$seed TEMPLATE first$seed" || exit 1
    run "$1" "copy$seed" <"$DIR/probes" >"$DIR/$2.template"
    pg_dump -O "${1%/*}/first$seed" | cat - "$DIR/probes" | run "$1" "restored$seed" >"$DIR/$2.dump"
}

sql "$SOURCE" -c 'CREATE ROLE reader' && sql "$CAIRN" -c 'CREATE ROLE reader' || exit 1
# PostgreSQL accepts names that have the form of a marker, but Cairn reserves them.
while read -r statement; do
    check "$statement" 'ERROR:  42939' "$(printf '%s\n' "$statement" | run "$CAIRN" cairn | head -n 1)"
done <<'SQL'
SELECT U&"\0001k"('23,25,2089e;', 15::text)
SELECT U&"\0001k"('23,25,1397e;', 15::text) \gdesc
CREATE TABLE u&"!00011259" UESCAPE '!' (a int)
SELECT * FROM pg_class c (U&"\00021:a")
CREATE FUNCTION marked() RETURNS int LANGUAGE sql AS 'SELECT 1 FROM U&"\00011259"'
DO 'BEGIN PERFORM FROM U&"\00011259"; END'
DO $$ BEGIN EXECUTE format('TABLE %I', chr(1) || 1259); END $$
SQL
check 'the sources that spell a marker' types/stored "$(grep -rlE --include='*.[ch]' '\\(x0|00)[12]' parser planner executor extensions server types | xargs -n 1 dirname | sort -u)"

check 'a template keeps a text that equals an OID' t "$(run "$CAIRN" cairn <<'SQL'
CREATE DATABASE original;
\c original
CREATE FUNCTION approval(text) RETURNS text RETURN $1;
SELECT 'approval'::regproc::oid AS code \gset
CREATE VIEW approved AS SELECT approval(:'code');
\c cairn
CREATE DATABASE duplicate TEMPLATE original;
\c duplicate
SELECT approval = :'code' FROM approved;
SQL
)"
check 'a body whose table is restored later' 'WARNING 0' "$(echo 'SET check_function_bodies = off;
    CREATE FUNCTION early() RETURNS int8 RETURN (SELECT count(*) FROM late); CREATE TABLE late (); SELECT early()' |
    run "$CAIRN" cairn | cut -d : -f 1 | xargs)"
check 'constants follow a renamed role' 'retired|{retired}' "$(echo "CREATE ROLE chief;
    CREATE VIEW boss AS SELECT 'chief'::regrole a, '{chief}'::regrole[] b;
    ALTER ROLE chief RENAME TO retired; CREATE ROLE chief; TABLE boss" | run "$CAIRN" cairn)"
check 'a cast belongs to the owners of its types' 'ERROR: 42501 dropped' "$(echo "CREATE TYPE rank AS ENUM ();
    ALTER TYPE rank OWNER TO retired; SET ROLE retired; CREATE CAST (rank AS int) WITH INOUT; RESET ROLE;
    ALTER TYPE rank OWNER TO chief; SET ROLE retired; DROP CAST (rank AS int);
    SET ROLE chief; DROP CAST (rank AS int); SELECT 'dropped'" | run "$CAIRN" cairn | xargs)"

for seed in ${SEEDS:-1 2}; do
    awk -v seed="$seed" -v steps="${STEPS:=32}" -v probes="$DIR/probes" \
        -f tests/cluster/catalog/definitions.awk >"$DIR/script" || exit 1
    play "$SOURCE" postgres
    play "$CAIRN" cairn
    check "seed $seed: PostgreSQL runs every definition" "$STEPS" "$(grep -c '^definition\|^ERROR' "$DIR/postgres.template")"
    for part in changes template dump; do
        check "seed $seed: $part" '' "$(diff -U 2 "$DIR/postgres.$part" "$DIR/cairn.$part" | head -n 40)"
    done
done
end_rounds
