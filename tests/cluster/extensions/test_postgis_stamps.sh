#!/bin/sh
# The nodes lose the datum grids of PROJ one at a time. Searches and constraints stay right, and
# the cluster rebuilds the indexes at the end (library-stamps.md). In New Zealand, the grid moves a point
# by 2.6 m. The projection 3857 needs no grid.
. "$(dirname "$0")/../support/common.sh"
export FIXED_PLANS=1
use_ram_disk
start_cluster "$1"
mkdir "$DIR/bare"
ln -s /usr/share/proj/proj.db "$DIR/bare"
lose_grids() {
    stop_node "$1"
    PROJ_DATA=$DIR/bare start_node "$1"
    eventually sql "$(node_url "$1")" -c 'SELECT count(*) FROM hydrant'
    wait_healthy
}
state_of() { sql "$(node_url "$2")" -v VERBOSITY=sqlstate -c "$1" 2>&1; }
search() { echo "SELECT id FROM $1 WHERE ST_DWithin(ST_Transform(at, 27200), ST_Transform(spot($2), 27200), 0.1)"; }
everywhere() { for n in 1 2 3; do q "$1" $n; done | xargs; }
readers() { for n in 1 2 3; do q "EXPLAIN $(search "$1" 7)" $n | grep -c 'Index Search'; done | xargs; }
stale() { q "SELECT cairn_status()" "$1" | grep -o 'index [a-z_]* of database' | cut -d ' ' -f 2 | sort -u | xargs; }
has_stale() { [ "$(stale "$1")" = "$2" ]; }

q "CREATE SCHEMA gis; CREATE EXTENSION postgis; CREATE ROLE clerk;
   CREATE FUNCTION spot(i int) RETURNS geometry IMMUTABLE RETURN ST_SetSRID(ST_Point(174.7 + i * 0.0001, -41.3), 4326);
   CREATE FUNCTION gis.east(at geometry, srid int) RETURNS float8 IMMUTABLE RETURN round(ST_X(ST_Transform(at, srid)));
   CREATE FUNCTION gis.cell(at geometry) RETURNS float8 IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN east(at, 3857); END';
   CREATE TABLE hydrant (id int PRIMARY KEY, at geometry);
   INSERT INTO hydrant SELECT i, spot(i) FROM generate_series(1, 2000) i"
for table in copied locked held queued nested ruled untouched; do
    q "CREATE TABLE $table (LIKE hydrant INCLUDING ALL); INSERT INTO $table TABLE hydrant"
done
q "CREATE MATERIALIZED VIEW seen AS TABLE hydrant; CREATE UNIQUE INDEX ON seen (id)"
for table in hydrant copied locked held queued nested ruled untouched seen; do
    q "CREATE INDEX ${table}_at ON $table USING gist (ST_Transform(at, 27200)); ANALYZE $table"
done
q "GRANT ALL ON locked TO clerk; SET search_path = public, gis;
   CREATE TABLE inbox (id int); CREATE RULE pass AS ON INSERT TO inbox DO ALSO INSERT INTO ruled VALUES (new.id, spot(new.id));
   CREATE TABLE alike AS SELECT * FROM hydrant WHERE id <= 20; CREATE UNIQUE INDEX alike_at ON alike (cell(at));
   CREATE TABLE apart AS TABLE alike; CREATE UNIQUE INDEX apart_at ON apart (east(at, 27200));
   CREATE TABLE fenced AS TABLE alike; ALTER TABLE fenced ADD CONSTRAINT fenced_at EXCLUDE (east(at, 3857) WITH =);
   CREATE TABLE later_unique (LIKE alike); CREATE UNIQUE INDEX ON later_unique (east(at, 27200));
   CREATE TABLE later_fenced (LIKE alike, EXCLUDE (east(at, 27200) WITH =))"
check 'all nodes read the index' '1 1 1' "$(readers hydrant)"

lose_grids 3
check 'a node with other grids does not' '1 1 0' "$(readers hydrant)"
check 'and finds the row' '7 7 7' "$(everywhere "$(search hydrant 7)")"
check 'its status names the first indexes' 1 "$(stale 3 | grep -c hydrant_at)"
check 'but it is healthy' 0 "$(ctl status | cut -d ' ' -f 1)"
q 'EXPLAIN DELETE FROM hydrant' 3 >/dev/null
check 'a plan alone changes nothing' '1 1 0' "$(readers hydrant)"

# Node 1 has a plan and a snapshot from before the first write.
feed 3 sql "$(node_url 1)" >"$DIR/reader" 2>&1
reader=$!
echo "PREPARE find AS $(search hydrant 3001); BEGIN; EXECUTE find; SELECT 'begun';" >&3
eventually grep -q begun "$DIR/reader"
check 'writes' '' "$(q 'INSERT INTO hydrant VALUES (3001, spot(3001)); DELETE FROM hydrant WHERE id = 8;
    UPDATE hydrant SET at = spot(3009) WHERE id = 9' 3)"
echo 'EXECUTE find; COMMIT;' >&3
exec 3>&-
wait "$reader"
check 'an open transaction sees them' 'begun 3001' "$(xargs <"$DIR/reader")"
check 'no node reads the index' '0 0 0' "$(readers hydrant)"
check 'the other nodes write over entries that were left behind' '' \
    "$(q 'INSERT INTO hydrant VALUES (8, spot(8)); UPDATE hydrant SET at = spot(3002) WHERE id = 3001' 1)"
check 'a dump has it' 1 "$(pg_dump -s "$(node_url 2)" | grep -c 'CREATE INDEX hydrant_at')"

check COPY '' "$(echo '3001,SRID=4326;POINT(175.0001 -41.3)' | q 'COPY copied FROM STDIN (FORMAT csv)' 3)"
check 'a writer with a strong lock that does not own the table' '' \
    "$(q 'SET ROLE clerk; BEGIN; LOCK locked IN SHARE MODE; INSERT INTO locked VALUES (3001, spot(3001)); COMMIT' 3)"
check 'a routine' '' "$(q 'DO $$ BEGIN INSERT INTO nested VALUES (3001, spot(3001)); END $$' 3)"
check 'a rule' '' "$(q 'INSERT INTO inbox VALUES (3001)' 3)"
check 'a concurrent refresh' '' "$(q 'REFRESH MATERIALIZED VIEW CONCURRENTLY seen' 3)"

waits_for() { [ "$(q "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ^@ '$1'")" = 1 ]; }
feed 3 sql "$(node_url 1)" >"$DIR/holder" 2>&1
holder=$!
echo "BEGIN; LOCK held IN SHARE UPDATE EXCLUSIVE MODE; SELECT 'begun';" >&3
eventually grep -q begun "$DIR/holder"
q 'INSERT INTO held VALUES (3001, spot(3001))' 3 >"$DIR/writer" &
writer=$!
eventually waits_for 'INSERT INTO held'
echo 'COMMIT;' >&3
exec 3>&-
wait "$holder" "$writer"
check 'a writer waits for a change of the definition' '' "$(cat "$DIR/writer")"

feed 3 sql "$(node_url 3)" >"$DIR/writer" 2>&1
writer=$!
echo "BEGIN; SELECT 'begun' FROM queued LIMIT 1;" >&3
eventually grep -q begun "$DIR/writer"
q 'ALTER TABLE queued ADD note text' 1 >"$DIR/holder" &
holder=$!
eventually waits_for 'ALTER TABLE queued'
echo 'INSERT INTO queued VALUES (3001, spot(3001)); COMMIT;' >&3
exec 3>&-
wait "$holder" "$writer"
check 'but not for one that waits for the writer' begun "$(cat "$DIR/writer" "$DIR/holder")"

check_searches() {
    for table in copied locked held queued nested ruled; do
        check "$1: $table" '3001 3001 3001' "$(everywhere "$(search $table 3001)")"
    done
    for table in hydrant seen; do
        check "$1: $table" '8 8 8 9 9 9 3001 3001 3001' \
            "$(for i in 8 3009 9 3001 3002; do everywhere "$(search $table "$i")"; done | xargs)"
    done
}
check_searches 'with different grids'

path='SET search_path = public, gis'
check 'a unique index refuses that node although the keys agree' 'ERROR:  55000' \
    "$(state_of "$path; INSERT INTO alike VALUES (21, spot(21))" 3)$(state_of "$path; INSERT INTO alike VALUES (21, spot(21))" 1)"
check 'and is still an arbiter on the others' 5 \
    "$(q "$path; INSERT INTO alike VALUES (0, spot(5)) ON CONFLICT (cell(at)) DO UPDATE SET id = alike.id RETURNING id" 1)"
for table in later_unique later_fenced; do
    check "$table admits no duplicate of a later row" 'ERROR:  55000 1' \
        "$(state_of "INSERT INTO $table VALUES (1, spot(1))" 3)$(state_of "INSERT INTO $table VALUES (2, spot(1))" 1) $(
            q "SELECT count(*) FROM $table")"
done
check 'a unique index with other keys refuses only that node' 'ERROR:  55000' \
    "$(state_of 'INSERT INTO apart VALUES (21, spot(5))' 3)$(state_of 'INSERT INTO apart VALUES (21, spot(21))' 1)"

lose_grids 2
check 'nothing is rebuilt while the nodes differ' '1 0 0 0' \
    "$(readers untouched) $(q "SELECT count(*) FROM cairn_jobs WHERE kind = 'index'")"
lose_grids 1
for n in 1 2 3; do eventually has_stale $n ''; done
for table in hydrant untouched seen; do check "$table is rebuilt" '1 1 1' "$(readers $table)"; done
check_searches 'after the rebuild'
check 'the unique index has the new keys' 'ERROR:  23505' \
    "$(state_of 'INSERT INTO apart VALUES (22, spot(22))' 3)$(state_of 'INSERT INTO apart VALUES (23, spot(5))' 2)"
check 'so has the one that needs a search path' 'ERROR:  23505' \
    "$(state_of "$path; INSERT INTO alike VALUES (22, spot(22))" 3)$(state_of "$path; INSERT INTO alike VALUES (23, spot(21))" 2)"
check 'and the exclusion constraint' 'ERROR:  23P01' \
    "$(state_of 'INSERT INTO fenced VALUES (21, spot(21))' 3)$(state_of 'INSERT INTO fenced VALUES (22, spot(5))' 3)"
ends 0 'findings: 0, skipped: 0' check
end_rounds
