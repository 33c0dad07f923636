#!/bin/sh
# The spatial functions that run in the node are bounded in memory and can be canceled. The polygons
# of a tile are valid at every scale, and input that Cairn cannot handle is refused.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
use_ram_disk
start_cluster "$1"
gives() { check "$2" "$1" "$(sql "$(node_url 1)" -v VERBOSITY=sqlstate -c "$2" 2>&1)"; }

gives '' "CREATE EXTENSION postgis;
    CREATE FUNCTION pick(a int, b int) RETURNS float8 RETURN (hashint4(hashint4(a) # b) & 65535) / 65536::float8;
    CREATE FUNCTION scribble(seed int, n int) RETURNS geometry RETURN (SELECT ST_MakePolygon(
        ST_MakeLine(ST_Point(pick(seed, k % n), pick(-seed, k % n)) ORDER BY k)) FROM generate_series(0, n) k);
    CREATE TABLE dense AS SELECT scribble(1, 100000) g"

# The area of a scribble barely changes if the grid is fine, whatever the size of the numbers.
gives '1200|0|0' "SELECT count(*), count(*) FILTER (WHERE NOT ST_IsValid(t) OR NOT ST_IsPolygonCCW(t)),
        count(*) FILTER (WHERE extent > 1e6 AND abs(coalesce(ST_Area(t), 0) / extent / extent -
            4 * ST_Area(ST_Intersection(ST_MakeValid(g), box))) > 1e-4)
    FROM generate_series(1, ${SHAPES:-200}) id, scribble(id, 3 + id % 23) g, ST_MakeEnvelope(0.25, 0.25, 0.75, 0.75) box,
        unnest('{2,5,16,256,2000000,2147483647}'::int[]) extent, ST_AsMVTGeom(g, box, extent, 0) t"
gives 12100 "SELECT ST_Area(ST_AsMVTGeom('POLYGON((-1e90 -1e90,1e90 -1e90,0 1e90,-1e90 -1e90))', 'BOX(0 0,1 1)', 100, 5))"
gives 'ERROR:  22003' "SELECT ST_AsMVTGeom('POLYGON((0 0,1e12 0,0 1,0 0))', 'BOX(0 0,1 1)', 100, 5, false)"
gives 'ERROR:  22023' "SELECT ST_AsMVTGeom(ST_MakeLine(ST_Point(0, 0), ST_Point('Infinity', 1)), 'BOX(0 0,1 1)')"

for call in "ST_AsMVTGeom(g, 'BOX(0 0,1 1)')" 'ST_GeneratePoints(ST_Envelope(g), 10000000)' \
    'ST_SquareGrid(1e-4, g)'; do
    gives 'ERROR:  53200' "SET statement_mem_limit = '48MB'; SELECT count(*) FROM dense, $call t WHERE t IS NOT NULL"
done
gives 'ERROR:  53200' "SET statement_mem_limit = '8MB'; SELECT ST_NPoints(ST_SimplifyVW(g, 1)) FROM dense"
for call in 'ST_LineCrossingDirection(ST_ExteriorRing(g), ST_ExteriorRing(g))' \
    "ST_AsMVTGeom(g, 'BOX(0 0,1 1)')" "ST_GeneratePoints('POLYGON((0 0,1 1,1 1.000000000001,0 0))', 9)"; do
    gives 'ERROR:  57014' "SET statement_timeout = 50; SELECT $call FROM dense"
done

for call in "ST_DelaunayTriangles('POINT(1 1)', 0, 2)" "ST_GeomFromGML('<Tin/>')" \
    "ST_LocateBetweenElevations('POLYGON((0 0 0,1 0 1,1 1 1,0 0 0))', 0, 1)" \
    "ST_GeomFromGML('<Curve><segments><Arc/></segments></Curve>')" \
    "ST_GeomFromGML('<MultiPoint><pointMember xlink:href=\"#a\"/></MultiPoint>')" \
    "ST_GeomFromGML('<MultiPoint srsName=\"EPSG:4326\"><pointMember><Point srsName=\"EPSG:3857\"/></pointMember></MultiPoint>')"; do
    gives 'ERROR:  0A000' "SELECT $call"
done
gives 'ERROR:  54000' "SELECT ST_GeomFromKML(repeat('<MultiGeometry>', 40) || repeat('</MultiGeometry>', 40))"
gives 'ERROR:  54000' "SELECT ST_GeomFromGML('<Point ' || string_agg(format('a%s = \"\"', i), ' ') || '/>')
    FROM generate_series(1, 101) i"
gives t "SELECT ST_3DShortestLine(ST_MakePoint(1, 1, 'NaN'), 'LINESTRING(5 5,6 7)') IS NULL"

# Release 0.14 had no geometry_dump, so its users cast a dump to a type of their own.
gives '' "CREATE TYPE part AS (path int[], geom geometry)"
gives '{1}' "SELECT (ST_Dump('MULTIPOINT(1 2)'::geometry)::part).path"

# The entries of this index contain the name of the system.
gives '' "CREATE TABLE named (g geometry); CREATE UNIQUE INDEX ON named (ST_AsGeoJSON(g))"
gives '' "INSERT INTO spatial_ref_sys VALUES (990001, 'mine', 1)"
gives 'ERROR:  55006' "UPDATE spatial_ref_sys SET auth_name = 'other' WHERE srid = 990001"
end_rounds
