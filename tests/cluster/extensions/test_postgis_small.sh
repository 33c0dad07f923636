#!/bin/sh
# The centroids, circles, validity and tests against rectangles that a node computes itself are
# those of GEOS, also for invalid shapes. Helpers still start after the node's program has been replaced.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
count_helpers() { grep -ls "^[0-9]* (cairn-helper) [^Z] $(node_pid 1) " /proc/[0-9]*/stat | wc -l; }
print_answers() {
    sql "$(node_url 1)" -c 'SELECT id, center(g), valid(g) FROM shape ORDER BY id' \
        -c 'SELECT id, ST_Buffer(ST_Translate(ST_Centroid(box), 9 * unit, unit / 7), abs(unit) / (1 + (id % 500) ^ 3 / 2), id % 35)
            FROM shape WHERE abs(unit) BETWEEN 0.01 AND 1e9 ORDER BY id' \
        -c 'SELECT id, meets(g, box), meets(box, g) FROM shape ORDER BY id' \
        -c "SELECT id, ST_Intersects(g, ST_Translate(box, n * unit, 0)) FROM (SELECT * FROM shape,
            generate_series(-5, 5) n WHERE unit < 1e99 ORDER BY id, n OFFSET 0) repeated"
}

[ -n "$DIR" ] || DIR=$(mktemp -d)
mkdir "$DIR/bin"
cp "$1/cairnd" "$1/cairnctl" "$1/cairnsql" "$DIR/bin"
OPTIMIZATIONS=plan_budget_us=off,small_shapes=normal start_cluster "$DIR/bin"
cp /bin/false "$DIR/bin/other"
mv "$DIR/bin/other" "$DIR/bin/cairnd"

# The vertices are on a coarse grid, so that many are equal, collinear or nearly so.
sql "$(node_url 1)" >/dev/null <<SQL || exit 1
CREATE EXTENSION postgis;
CREATE FUNCTION vertex() RETURNS geometry RETURN ST_Point(floor(random() * 13) - 6, floor(random() * 13) - 6);
CREATE FUNCTION chain(n int) RETURNS geometry
    RETURN (SELECT ST_MakeLine(vertex()) FROM generate_series(1, n + (random() * 3)::int));
CREATE FUNCTION ring(g geometry = chain(3)) RETURNS geometry RETURN ST_AddPoint(g, ST_StartPoint(g));
CREATE FUNCTION center(g geometry) RETURNS text LANGUAGE plpgsql
    AS 'BEGIN RETURN ST_Centroid(g); EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END';
CREATE FUNCTION valid(g geometry) RETURNS text LANGUAGE plpgsql
    AS 'BEGIN RETURN ST_IsValid(g); EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END';
CREATE FUNCTION meets(a geometry, b geometry) RETURNS text LANGUAGE plpgsql
    AS 'BEGIN RETURN ST_Intersects(a, b); EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END';
SELECT setseed(0.5);
CREATE TABLE shape AS SELECT id, unit, ST_Scale(CASE id % 8
        WHEN 0 THEN chain(2)
        WHEN 1 THEN ST_Collect(chain(2), chain(2))
        WHEN 2 THEN ST_Collect(vertex(), vertex())
        WHEN 3 THEN ST_MakePolygon(ring(), ARRAY[ring()])
        WHEN 4 THEN ST_Collect(ST_MakePolygon(ring()), ST_MakePolygon(ring()))
        WHEN 5 THEN ST_Multi(ST_Force3DM(ST_MakePolygon(ring())))
        ELSE ST_MakePolygon(ring()) END, unit, unit) g,
    ST_Scale(ST_Expand(vertex(), (1 + id % 3) / 2.0), unit, unit) box
FROM generate_series(1, ${SHAPES:-2000}) id,
    coalesce(('{1, 0.1, -0.7, 12345.678, 1e-160, 1e99, 1e101}'::float8[])[1 + id % 7]) unit;
SQL

check 'plain cases' 'POINT(2 2)|t|t|f' "$(sql "$(node_url 1)" -c "
    SELECT ST_AsText(ST_Centroid(g)), ST_IsValid(g), ST_Intersects(g, ST_MakeEnvelope(1, 1, 2, 2)),
        ST_Intersects(g, ST_MakeEnvelope(4, 4, 5, 5)) FROM CAST('POLYGON((0 0,6 0,0 6,0 0))' AS geometry) g")"
check 'a circle and a tile' '33|12.5' "$(sql "$(node_url 1)" -c "SELECT ST_NPoints(ST_Buffer(ST_Point(9, 47), 1)),
    ST_Area(ST_AsMVTGeom('POLYGON((5 -5,-5 5,5 15,5 -5))', 'BOX(0 0,5 5)', 5, 0)) / 2")"
check 'need no helper' 0 "$(count_helpers)"
print_answers >"$DIR/node" || exit 1

stop_cluster
OPTIMIZATIONS=plan_budget_us=off,small_shapes=off start_cluster "$1"
print_answers >"$DIR/library" || exit 1
check 'the answers of GEOS' '' "$(diff "$DIR/node" "$DIR/library" | head -n 20)"
end_rounds
