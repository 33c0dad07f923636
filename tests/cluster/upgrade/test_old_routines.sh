#!/bin/sh
# The definitions that cluster version 12 stored (stores/routines.sql) keep their meaning, although
# newer routines follow collations and domains.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store routines
NODES=1 start_cluster "$1"

try() { q "BEGIN; $1; ROLLBACK"; }
replace() { q "$(q "SELECT pg_get_functiondef('$1'::regproc)")"; }
create_and_call() {
    q "CREATE FUNCTION $1(a text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN a < ''a''; END'; SELECT $1(w) FROM part"
}
is_unchanged() {
    check "$1: uniqueness" 1 "$(try "INSERT INTO word VALUES ('I')" | grep -c 'duplicate key')"
    check "$1: indexed values" 'i|Ii' "$(q "SELECT fold(w), inlined(w, 'I') FROM word")"
    check "$1: a check and a generated column" ii "$(try "INSERT INTO word VALUES ('II') RETURNING folded")"
    check "$1: a partition key" 2 "$(try "INSERT INTO part VALUES ('Z'); SELECT count(*) FROM part_early")"
    check "$1: operators in a view and in routines" '2|1|-1|2212|2' "$(q 'TABLE sums')"
    check "$1: operators in a table" 4 "$(try 'INSERT INTO game VALUES (2) RETURNING twice')"
    check "$1: a trigger" tf "$(try "INSERT INTO person VALUES ('a@b') RETURNING note")"
    check "$1: findings" '' "$(findings)"
}

is_unchanged 'after the upgrade'
check 'a routine that an older node might run' t "$(create_and_call unfinalized)"
q "CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE FUNCTION has_a(t text[]) RETURNS bool LANGUAGE plpgsql IMMUTABLE
        AS 'BEGIN RETURN t COLLATE caseless @> ''{a}''; END'"
check 'finalizing' 0 "$(ctl upgrade finalize --wait | cut -c 1)"
check 'an older routine searches arrays bytewise' 'f|t' "$(q "SELECT has_a('{A}'), has_a('{a}')")"
tagged="CREATE TABLE tagged (id int, t text[] COLLATE caseless); INSERT INTO tagged VALUES (1, '{A}')"
listed="CREATE TABLE listed (LIKE tagged) PARTITION BY LIST (array_position(t, 'a'))"
check 'so does a conflict target' 2 "$(try "$tagged; CREATE UNIQUE INDEX ON tagged (id) WHERE t @> '{a}';
    INSERT INTO tagged VALUES (2, '{a}'), (2, '{a}') ON CONFLICT (id) WHERE t @> '{a}' DO NOTHING RETURNING id")"
check 'and the validation of a check' 1 \
    "$(try "$tagged; ALTER TABLE tagged ADD CHECK (t @> '{a}')" | grep -c 'violated by some row')"
check 'and that of a partition' 1 \
    "$(try "$tagged; $listed; ALTER TABLE listed ATTACH PARTITION tagged FOR VALUES IN (1)" | grep -c 'violated by some row')"
check 'and the consistency check' '' "$(q "$tagged; $listed; CREATE TABLE listed_a PARTITION OF listed FOR VALUES IN (1);
    ALTER TABLE listed ATTACH PARTITION tagged DEFAULT" && findings)"
check 'and a validation inside a routine' 1 \
    "$(try "DO 'BEGIN ALTER TABLE tagged ADD CHECK (t @> ''{a}''); END'" | grep -c 'violated by some row')"
q "CREATE FUNCTION has_dynamically(t text[], u text[], OUT r bool) LANGUAGE plpgsql
    AS 'BEGIN EXECUTE ''SELECT \$1 COLLATE caseless @> \$2'' INTO r USING t, u; END'"
check 'but not the dynamic SQL that a validation runs' 1 \
    "$(try "ALTER TABLE tagged ADD CHECK (has_dynamically(t, '{a}')); UPDATE tagged SET t = t RETURNING id")"
check 'or a query' t "$(q "SELECT t @> '{a}' FROM tagged")"
check 'a new stored search under version 18' 1 \
    "$(try "SET postgresql_version = 18; ALTER TABLE tagged ADD CHECK (t @> '{a}')" | grep -c 'is not supported')"
check 'a key on rows with the older collation compares bytes, and queries do not use it' 2 \
    "$(try "CREATE TYPE tag AS (name text COLLATE caseless); CREATE TABLE keyed (t tag PRIMARY KEY);
        INSERT INTO keyed VALUES ('(a)'), ('(A)'); SELECT count(*) FROM keyed WHERE t = '(a)'::tag")"
check 'a child key that only a caseless index matches, as earlier releases accepted, is found' foreign_key \
    "$(try "CREATE TABLE login (name text); CREATE UNIQUE INDEX ON login (name COLLATE caseless);
        CREATE TABLE visit (name text REFERENCES login (name)); SET session_replication_role = replica;
        INSERT INTO login VALUES ('a'); INSERT INTO visit VALUES ('A');
        SELECT cairn_check('visit') #>> '{findings,0,kind}'" | tail -n 1)"
check 'a new routine' f "$(create_and_call finalized)"
check 'replacing and altering' '' "$(replace fold; q 'ALTER FUNCTION early STRICT')"
check 'a copy of a table' 4 "$(try 'CREATE TABLE copy (LIKE game INCLUDING ALL); INSERT INTO copy VALUES (2) RETURNING twice')"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
is_unchanged 'after finalizing'

stop_cluster
rm -r "$DIR/nodes"
NODES=1 start_cluster "$1"
ends 0 'restored' restore "$DIR/backup"
is_unchanged 'after a restore'
check 'both kinds are restored' 't|f' "$(q 'SELECT unfinalized(w), finalized(w) FROM part')"
check 'a replaced trigger function' tt "$(replace annotate; try "INSERT INTO person VALUES ('a@b') RETURNING note")"
end_rounds
