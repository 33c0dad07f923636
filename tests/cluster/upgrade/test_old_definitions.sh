#!/bin/sh
# Every kind of definition that cluster version 12 stored (stores/definitions.sql) keeps working.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store definitions
NODES=1 start_cluster "$1"
eventually sql "$(node_url 1)" -c 'ALTER SYSTEM SET privileges = enforce'

url=$(node_url 1) database=cairn
try() { psql -XAtq -v VERBOSITY=sqlstate "${url%/*}/$database" -c "BEGIN; $1; ROLLBACK" 2>&1; }
add() { try "INSERT INTO \"json_table\" (\"system_user\", \"json_value\") VALUES $1"; }
is_unchanged() {
    check "$1: a view" "2|mine2|glad|2|20|'cats':1|6" "$(try 'TABLE "system_user"')"
    check "$1: a materialized view" '3|glad' "$(try 'REFRESH MATERIALIZED VIEW totals; TABLE totals')"
    check "$1: defaults and a generated column" '8|mine|glad|mood|t|6' \
        "$(add '(3, DEFAULT) RETURNING "json_value", "merge_action", m, kind, ticket > 2, twice')"
    check "$1: a check" 'ERROR:  23514' "$(add '(50, 3)')"
    check "$1: a domain" 'ERROR:  23514' "$(add '(3, 2)')"
    check "$1: an index" 'ERROR:  23505' "$(add '(2, 3)')"
    check "$1: a trigger" stamped "$(add '(7, 3) RETURNING "merge_action"')"
    check "$1: a policy" 2 "$(try 'SET LOCAL ROLE reader; SELECT id FROM "json_table"')"
    check "$1: a rule and a procedure" '14|glad' "$(try 'DELETE FROM "json_table"; CALL raise_all(10); TABLE "merge_action"')"
    check "$1: new partitions" 'parted_two made attached 1' "$(try "CREATE TABLE made PARTITION OF parted FOR VALUES IN (4);
        CREATE TABLE attached (LIKE parted INCLUDING ALL); ALTER TABLE parted ATTACH PARTITION attached DEFAULT;
        INSERT INTO parted VALUES (1), (2), (3) RETURNING tableoid::regclass;
        SELECT count(*) FROM pg_index WHERE indrelid = 'attached'::regclass" | xargs)"
    check "$1: dependencies" 'ERROR:  2BP01' "$(try 'DROP SEQUENCE counter')"
}

is_unchanged 'after the upgrade'
check 'finalizing' 0 "$(ctl upgrade finalize --wait | cut -c 1)"
check_silent 'a later cast' q "CREATE FUNCTION face(mood) RETURNS text RETURN '?'; CREATE CAST (mood AS text) WITH FUNCTION face"
is_unchanged 'after finalizing'
check 'findings' '' "$(findings)"
check_absent 'printing' "$(printf '[\001\002]')" pg_dump -s "$url"
check_silent 'copying' q 'CREATE DATABASE copied TEMPLATE cairn'
database=copied
is_unchanged 'in a copy of the database'
end_rounds
