#!/bin/sh
# Calls of GEOS can be canceled, are bounded in memory and never hold a core, and their crashes end no
# node. An index on their results is not read by a node with another version, and a node without GEOS
# says so.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
export FIXED_PLANS=1 FIXED_LEADERS=1 STALL_MS=1000 SETTINGS='node_mem_limit = 256MB'
use_ram_disk
start_cluster "$1"
state_of() { sql "$(node_url "${AT:-1}")" -v VERBOSITY=sqlstate -c "$1" 2>&1; }
helpers() { grep -ls "^[0-9]* (cairn-helper) [^Z] $(node_pid "${AT:-1}") " /proc/[0-9]*/stat | cut -d / -f 3; }
has_no_helpers() { [ -z "$(helpers)" ]; }
# A helper that has computed for a while has a lower priority than its node.
long_calls() {
    for helper in $(helpers); do
        awk -v own="$(nice)" '$3 == "R" && ($19 > own || own == 19) { print $1 }' "/proc/$helper/stat"
    done 2>/dev/null
}
has_long_calls() { [ "$(long_calls | wc -l)" = "$1" ]; }
has_ended() { ! grep -qs '(cairn-helper) [^Z]' "/proc/$1/stat"; }
cancel() {
    q "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = '$1'"
}

check 'an idle node has no helper' '' "$(helpers)"
q "CREATE EXTENSION postgis;
   CREATE TABLE place (id int PRIMARY KEY, g geometry) WITH (tablets = 6);
   INSERT INTO place SELECT i, ST_Buffer(ST_MakePoint(i, 0), 0.75, 16) FROM generate_series(1, 60) i;
   CREATE INDEX by_center ON place (round(ST_X(ST_Centroid(g))));
   CREATE FUNCTION is_valid(g geometry) RETURNS bool IMMUTABLE RETURN ST_IsValid(g);
   CREATE FUNCTION is_fine(geometry) RETURNS bool LANGUAGE plpgsql IMMUTABLE
       AS 'BEGIN RETURN is_valid(\$1); END';
   CREATE FUNCTION is_listed(list_contains int) RETURNS bool LANGUAGE sql IMMUTABLE
       AS 'SELECT list_contains > 0';
   CREATE INDEX listed ON place (id) WHERE is_listed(id);
   CREATE INDEX fine ON place (id) WHERE is_fine(g); CREATE INDEX plain ON place (ST_NPoints(g))"
check 'fragments on all nodes' '2|1' "$(q "SELECT count(*) FILTER (WHERE ST_Intersects(g, 'POINT(7.5 0)')),
    ST_NumGeometries(ST_Union(g)) FROM place")"
check 'points within a rounding error of an edge get the answer of GEOS' 0 "$(q "
    SELECT count(*) FROM generate_series(1, 200) i, CAST('POLYGON((0 0,0.3 0.7,0 1,0 0))' AS geometry) g,
        ST_MakePoint(0.3::float8 * i / 201, 0.7::float8 * i / 201) p
    WHERE ST_Intersects(g, p) <> (ST_Relate(g, p) !~ '^F..F') OR ST_Contains(g, p) <> (ST_Relate(g, p) ~ '^0')")"
installed=$(for helper in $(helpers); do cat "/proc/$helper/maps"; done | awk '/libgeos_c/ { print $NF; exit }')
check 'the node has not loaded GEOS' 0 "$(grep -c libgeos "/proc/$(node_pid 1)/maps")"

# GEOS 3.11 overflows its stack on this shape. A later version may return a result.
q "CREATE TABLE route AS SELECT 'MULTILINESTRING((0 0, 0 5, 1e-200 0), (-1 0, 1 0))'::geometry g"
check 'a crash fails only its statement' 1 \
    "$(state_of 'SELECT count(ST_SimplifyPreserveTopology(g, 1)) FROM route' | grep -cx 'ERROR:  39000\|1')"
check 'a later row does not fail the earlier ones' '1 2' "$(q "SELECT ST_X(ST_Centroid(ST_MakePoint(x, 0)))
    FROM unnest('{1, 2, Infinity}'::float8[]) x LIMIT 2" | xargs)"
check 'a new helper gets the prepared shape of a cursor' '4999 3000' "$(sql "$(node_url 1)" <<SQL | sort | uniq -c | awk '{ print $1 }' | xargs
BEGIN; DECLARE c CURSOR FOR SELECT ST_Intersects('POLYGON((0 0,9000 0,9000 9000,0 0))',
    ST_MakeLine(ST_Point(i, 5000), ST_Point(i, 5001))) FROM generate_series(1, 7999) i;
FETCH 10 FROM c;
\\! for p in $(helpers | xargs); do kill -KILL \$p; while [ -e /proc/\$p ]; do sleep 0.1; done; done
FETCH ALL FROM c;
SQL
)"

# The boxes of all these parallel lines overlap, so GEOS compares every pair, which takes minutes.
long="SELECT ST_NPoints(ST_Union(ST_MakeLine(ST_MakePoint(i, 0), ST_MakePoint(i + 1e6, 1e6))))
      FROM generate_series(1, 30000) i"
# A ray from each of these points crosses most teeth of the comb, and GEOS counts the crossings in a
# loop that neither allocates nor checks for an interrupt.
comb="(SELECT ST_MakePolygon(ST_MakeLine(ST_MakePoint(i % 100003, CASE WHEN i % 100003 IN (0, 100002)
       THEN -1 ELSE i % 2 * 9 END) ORDER BY i)) FROM generate_series(0, 100003) i)"
points() { echo "(SELECT ST_Collect(ST_MakePoint(3 + i / 1e6, 1)) FROM generate_series(1, $1) i)"; }
wait_healthy
elections=$(count_elections)
PGAPPNAME=first state_of "$long" >"$DIR/first" &
first=$!
eventually has_long_calls 1
PGAPPNAME=second state_of "SELECT ST_Relate($comb, $(points 20000))" >"$DIR/second" &
second=$!
eventually has_long_calls 2
check 'a write beside them' 1 "$(q "UPDATE place SET g = g WHERE id = 1 RETURNING id")"
check 'a prepared shape and a small one time out' 'ERROR:  57014' "$(state_of "SET statement_timeout = 2000;
    SELECT count(*) FROM generate_series(1, 1000) n
    WHERE ST_Contains($comb, $(points 'CASE WHEN n < 5 THEN 2 ELSE 600 END'))")"
check 'the first is canceled' t "$(cancel first)"
wait "$first"
check 'with its error' 'ERROR:  57014' "$(cat "$DIR/first")"
eventually has_long_calls 1
check 'the second still runs' t "$(cancel second)"
wait "$second"
check 'until it is canceled too' 'ERROR:  57014' "$(cat "$DIR/second")"
state_of "$long" >"$DIR/first" &
eventually has_long_calls 1
kill -KILL "$(long_calls)"
wait $!
check 'a call whose helper is killed' 'ERROR:  39000' "$(cat "$DIR/first")"
check 'is logged' 1 "$(grep -c 'helper_crashed function=.\?st_union' "$(node_store 1).log")"
q "CREATE TABLE hatch AS SELECT ST_Collect(ST_MakeLine(ST_MakePoint(i, 0), ST_MakePoint(i + 1e6, 1e6))) g
       FROM generate_series(1, 30000) i;
   CREATE FUNCTION hatch() RETURNS geometry RETURN (SELECT g FROM hatch);
   CREATE PROCEDURE take(geometry) LANGUAGE sql AS ''"
for statement in 'CALL take(ST_UnaryUnion(hatch()))' \
    'CREATE STATISTICS s ON (ST_NPoints(ST_UnaryUnion(g))) FROM hatch; ANALYZE hatch'; do
    check "$statement" 'ERROR:  57014' "$(state_of "SET statement_timeout = 500; $statement")"
done
check 'no election' "$elections" "$(count_elections)"

check 'a huge buffer' 'ERROR:  53200' \
    "$(state_of "SELECT ST_Buffer('MULTIPOINT(0 0,3 0,6 0,9 0)', 1, 1000000)")"
check 'a huge circle' 'ERROR:  54000' \
    "$(state_of "SELECT ST_MinimumBoundingCircle('LINESTRING(0 0,1 1)', 2000000000)")"
check 'a small shape with a large union' 'ERROR:  53200' "$(state_of "SET statement_mem_limit = '8MB';
    SELECT ST_UnaryUnion(ST_MakeLine(ST_MakePoint(sin(i * 3.1), cos(i * 3.1)))) FROM generate_series(1, 400) i")"
for call in "ST_Buffer('POINT(0 0)', 'NaN')" "ST_Centroid(ST_MakePoint('Infinity', 0))"; do
    check "$call" 'ERROR:  22023' "$(state_of "SELECT $call")"
done
check 'an empty part' t "$(q "SELECT ST_IsSimple('MULTIPOINT((1 1), EMPTY)')")"

q "INSERT INTO place SELECT i, ST_MakePoint(i, 0) FROM generate_series(100, 5000) i; ANALYZE place"
# Node 3 first finds a file that is not a library, and then a copy with another version.
mkdir "$DIR/lib"
echo broken >"$DIR/lib/libgeos_c.so.1"
stop_node 3
LD_LIBRARY_PATH=$DIR/lib start_node 3
eventually sql "$(node_url 3)" -c 'SELECT count(*) FROM place'
check 'a missing library' 2 \
    "$(AT=3 q "SELECT ST_Centroid('POINT(1 1)')" | grep -c 'node 3 cannot load\|libgeos-c1v5')"
LC_ALL=C sed 's/-CAPI-/-TEST-/g' "$installed" >"$DIR/lib/libgeos_c.so.1"
search='SELECT id FROM place WHERE round(ST_X(ST_Centroid(g))) = 7'
uses_index() { AT=$1 q "EXPLAIN $search" | grep -c by_center; }
check 'only a node with the same version reads the index' '1 0 7' \
    "$(uses_index 1) $(uses_index 3) $(AT=3 q "$search")"
check 'until the other one writes it' '4 0' "$(AT=3 q 'DELETE FROM place WHERE id = 4 RETURNING id') $(uses_index 1)"
AT=3 q 'REINDEX INDEX by_center'
check 'a call in a function counts too' 'index fine' \
    "$(AT=3 q 'SELECT cairn_status()' | grep -o 'index [a-z_]* of database' | cut -d ' ' -f 1,2 | sort -u)"
AT=3 q 'REINDEX INDEX CONCURRENTLY fine'
check 'REINDEX moves the indexes to the new version' '2 1 0' \
    "$(AT=3 q 'DELETE FROM place WHERE id = 2 RETURNING id') $(uses_index 3) $(uses_index 1)"
check 'a check lists them' 2 "$(q 'SELECT * FROM cairn_check()' | grep -o 'REINDEX INDEX' | wc -l)"

rm "$DIR/lib/libgeos_c.so.1"
AT=3 helpers | xargs -r kill -KILL
AT=3 eventually has_no_helpers
check 'a library that changes under a running node' 1 \
    "$(AT=3 q 'DELETE FROM place WHERE id = 3' | grep -c 'GEOS was replaced')"

state_of "$long" >"$DIR/first" &
eventually has_long_calls 1
orphan=$(long_calls)
kill_node 1
eventually has_ended "$orphan"
end_rounds
