#!/bin/sh
# Changing postgresql_version neither changes stored values nor lifts the rules for roles.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
q() { sql "$URLS" -v VERBOSITY=sqlstate -c "SET postgresql_version = $1" -c "$2" 2>&1; }

largest='2147483647 months 2147483647 days 9223372036854775807 us'
check 'the largest interval and infinity are two keys' '{t,f}' "$(q 18 "CREATE TABLE span (i interval PRIMARY KEY);
    INSERT INTO span VALUES ('infinity'), ('$largest'); SELECT array_agg(isfinite(i) ORDER BY i) FROM span")"
for expression in "-interval '$largest ago'" "2 * interval '-1073741824 mons -1073741824 days -4611686018427387904 us'"; do
    check "$expression" 't ERROR:  22008' "$(q 15 "SELECT isfinite($expression)") $(q 18 "SELECT $expression")"
done
check 'a binary copy of infinity' infinity "$(q 18 "COPY (SELECT interval 'infinity') TO STDOUT (FORMAT binary)" |
    q 18 'CREATE TABLE copied (i interval); COPY copied FROM STDIN (FORMAT binary); TABLE copied')"

check 'definitions under version 15' '' "$(q 15 "CREATE VIEW junk AS SELECT '7 up'::xid;
    CREATE FUNCTION parse(t text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
        'BEGIN RETURN t::int; EXCEPTION WHEN OTHERS THEN RETURN -1; END'")"
check 'a stored constant' 7 "$(q 18 'TABLE junk')"
for version in 15 18; do
    check "an immutable routine that catches errors under $version" "-2|$version" \
        "$(q $version "SELECT sum(parse(t)), current_setting('postgresql_version') FROM unnest('{1_0,0x1}'::text[]) t")"
done

zoned="'\"2020-01-01T10:00:00Z\"'::jsonb"
check 'a zone abbreviation in .datetime()' 'ERROR:  22031 "2020-01-01T10:00:00+00:00"' \
    "$(q 15 "SELECT jsonb_path_query($zoned, '\$.datetime()')") $(q 18 "SELECT jsonb_path_query($zoned, '\$.datetime()')")"
filter="'\$ ? (@.datetime() == @.datetime())'"
check 'a filter that suppresses the error' 'f t' "$(q 15 "SELECT $zoned @? $filter") $(q 18 "SELECT $zoned @? $filter")"
check 'an index with that filter' ' ERROR:  0A000' "$(q 15 "CREATE TABLE doc (j jsonb);
    CREATE INDEX ON doc (j) WHERE j @? $filter") $(q 18 "CREATE TABLE new (j jsonb); CREATE INDEX ON new (j) WHERE j @? $filter")"
check 'an index with a cast path' 'ERROR:  0A000' "$(q 18 "CREATE TABLE new (j jsonb); CREATE INDEX ON new ((j @? $filter::text::jsonpath))")"
check 'the older index keeps its rules, so a query does not use it' '1 1' "$(q 18 "INSERT INTO doc VALUES ($zoned);
    SELECT count(*) FROM doc WHERE j = $zoned AND j @? $filter") $(q 18 "CREATE TABLE alike (LIKE doc INCLUDING ALL);
    ALTER TABLE alike ALTER j TYPE jsonb USING j -> 0; SELECT count(*) FROM pg_indexes WHERE tablename = 'alike'")"
is_sound="SELECT cairn_check('doc') ->> 'ok'"
check 'both versions compute the same entries' 'true true' "$(q 15 "$is_sound" | tail -n 1) $(q 18 "$is_sound" | tail -n 1)"
check 'an index that suppresses no error follows the version' 'ERROR:  23505' "$(q 18 "
    CREATE UNIQUE INDEX ON doc (jsonb_path_query_first(j, '\$.datetime()')); INSERT INTO doc VALUES ($zoned)")"
check 'an index with a newer method' 1 "$(q 18 "DROP INDEX doc_j_idx; CREATE INDEX dated ON doc (jsonb_path_query_first(j, '\$.timestamp_tz()'));
    SELECT count(*) FROM pg_indexes WHERE indexname = 'dated'")"

key='(a int, b int UNIQUE DEFERRABLE) PARTITION BY LIST (a)'
check 'a deferrable key without the partition key' 'ERROR:  0A000 ERROR:  0A000' \
    "$(q 15 "CREATE TABLE loose $key") $(q 18 "CREATE TABLE strict $key")"
q 15 'CREATE TABLE loose (a int, b int) PARTITION BY LIST (a)'
for kind in UNIQUE 'PRIMARY KEY'; do
    check "adding a deferrable $kind without it" 'ERROR:  0A000' "$(q 15 "ALTER TABLE loose ADD $kind (b) DEFERRABLE")"
done

check 'a repeated key under version 15' 'twice_pkey' "$(q 15 "CREATE TABLE twice (a int PRIMARY KEY, CONSTRAINT again UNIQUE (a));
    ALTER TABLE twice DROP CONSTRAINT again; SELECT conname FROM pg_constraint WHERE conrelid = 'twice'::regclass")"
check 'a search configuration that is created later' later "$(q 15 'SET default_text_search_config = later; SHOW default_text_search_config')"
check 'the OIDs of arrays in a released and a new extension' '8202|t' "$(q 15 "CREATE EXTENSION citext; CREATE EXTENSION vector;
    ALTER DATABASE cairn EXTENSION_TYPE_OIDS low;
    SELECT 'citext[]'::regtype::oid, 'vector[]'::regtype::oid >= 16384")"

q 15 "CREATE TABLE log (n int); CREATE FUNCTION log_read(OUT result int) STABLE LANGUAGE plpgsql AS
    'BEGIN WITH added AS (INSERT INTO log VALUES (1) RETURNING n) SELECT n INTO result FROM added; END'"
check 'a stable routine that writes through WITH' 'ERROR:  0A000 ERROR:  0A000' "$(q 15 'SELECT log_read()') $(q 18 'SELECT log_read()')"

check 'an estimator' 'ERROR:  0A000' "$(q 18 'CREATE OPERATOR === (function = int4eq, leftarg = int, rightarg = int);
    ALTER OPERATOR === (int, int) SET (restrict = eqsel)' | grep ERROR)"
check 'an operator is not its own negator' 0 "$(q 15 "CREATE OPERATOR !== (function = int4ne, leftarg = int, rightarg = int,
    negator = !==); SELECT oprnegate FROM pg_operator WHERE oprname = '!=='" | tail -n 1)"
check 'statistics that are not stored' 'not stored: relpages' "$(sql "$URLS" -c "SELECT pg_restore_relation_stats(
    'schemaname', 'public', 'relname', 'span', 'relpages', 1, 'reltuples', 2::real)" 2>&1 | grep -o 'not stored.*')"

end_rounds
