#!/bin/sh
# GeoJSON and geometry columns in import and export, and vector tiles, with GDAL as the other reader.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
tool() { "$BUILD/cairnctl" "$@" --url "$(node_http 1)" >"$DIR/said" 2>&1; }
works() {
    tool "$@"
    status=$?
    check "$*: $(tail -n 2 "$DIR/said")" 0 "$status"
}
says() { # TEXT ARGUMENT...
    text=$1
    shift
    tool "$@"
    check "$*: $(tail -n 2 "$DIR/said")" 1 "$(grep -c -F -e "$text" "$DIR/said")"
}
columns() {
    q "SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum)
         FROM pg_attribute WHERE attrelid = '$1'::regclass AND attnum > 0"
}
digest() { q "SELECT count(*), md5(string_agg(r::text, '' ORDER BY r::text)) FROM $1 r"; }
point='"geometry":{"type":"Point","coordinates":[1,2]}'
feature="{\"type\":\"Feature\",\"id\":7,\"properties\":{\"name\":\"é\"},$point}"

# ---- without the extension ----
echo "$feature" | tee "$DIR/one.geojson" >"$DIR/plain.json"
says 'CREATE EXTENSION postgis' import "$DIR/one.geojson" --format geojson
says 'is read as JSON Lines' import "$DIR/one.geojson" --into earlier
says '--format geojson' import "$DIR/plain.json"
check 'a line of JSON stays a row' 'type text, id bigint, properties jsonb, geometry jsonb' "$(columns plain)"
q 'CREATE EXTENSION postgis'
cp "$DIR/one.geojson" "$DIR/Earlier.geojsonl"
works import "$DIR/Earlier.geojsonl"
check 'a table without geometries gets rows of JSON' 2 "$(q "SELECT count(*) FROM earlier WHERE type = 'Feature'")"

# ---- forms of files ----
works import "$DIR/one.geojson"
check 'the columns' 'id bigint, name text, geom geometry(Point,4326)' "$(columns one)"
printf '{\r\n"features": [\r\n%s\r\n],\r\n"type": "FeatureCollection"}\r\n' "$feature" |
    iconv -f UTF-8 -t UTF-16 | gzip >"$DIR/windows.json.gz"
printf '\036%s\n' "$feature" >"$DIR/sequence.txt"
printf '\357\273\277[%s]' "$feature" >"$DIR/array.geojson"
q 'CREATE TABLE places (location geography, name text, id int)'
works import "$DIR/windows.json.gz" "$DIR/sequence.txt" "$DIR/array.geojson" --into places
check 'the rows' '7|é|SRID=4326;POINT(1 2)|3' \
    "$(q 'SELECT id, name, ST_AsEWKT(location), count(*) FROM places GROUP BY 1, 2, 3')"

collection() { echo "{\"type\":\"FeatureCollection\",\"features\":[$2]${3:-}}" >"$DIR/$1.geojson"; }
crs() { echo ",\"crs\":{\"type\":\"name\",\"properties\":{\"name\":\"$1\"}}"; }
collection mercator "{\"type\":\"Feature\",\"id\":\"a\",\"properties\":{\"id\":1,\"geom\":true},$point}" \
    "$(crs urn:ogc:def:crs:EPSG::3857)"
works import "$DIR/mercator.geojson"
check 'a late crs, and names that properties have' \
    'feature_id text, id bigint, geom boolean, geom_2 geometry(Point,3857)' "$(columns mercator)"
says 'ST_Transform' export mercator "$DIR/refused.geojson"
collection local "$feature" "$(crs local)"
says 'does not name an EPSG code' import "$DIR/local.geojson"
printf '{"type":"FeatureCollection","features":[\n%s' "$feature" >"$DIR/cut.geojson"
says 'line 2: the GeoJSON is invalid or incomplete' import "$DIR/cut.geojson"
collection bad "$feature,{\"type\":\"Feature\",\"geometry\":{\"type\":\"Polygon\",\"coordinates\":[[1,2]]}}"
tool import "$DIR/bad.geojson" --rejects "$DIR/rejects"
check 'a bad feature is set aside' '3 1' "$? $(q 'SELECT count(*) FROM bad')"
says 'M values' export --query "SELECT 'SRID=4326;POINTM(1 2 3)'::geometry" "$DIR/refused.geojson"
says 'NaN' export --query "SELECT ST_Point('NaN', 1, 4326)" "$DIR/refused.geojson"
says 'needs a column' export plain "$DIR/refused.geojson"

# ---- round trips; the file is larger than the window in which it is read ----
q "CREATE TABLE shapes (id bigint, geom geometry(Geometry, 4326), note text, tags jsonb, other geometry);
     INSERT INTO shapes SELECT i, ST_Point(sin(i) / 10 ^ (i % 20), cos(i) * 90, 4326) FROM generate_series(1, 3000) i;
     INSERT INTO shapes VALUES (-1, NULL, E'a\"\\n', '{\"k\": [1]}', 'SRID=3857;POINTM(1 2 0.1)'),
         (-2, 'GEOMETRYCOLLECTION(POINT(-0 1), LINESTRING EMPTY, MULTILINESTRING((0 0, 1 1)))', '', 'null', NULL),
         (-3, 'MULTIPOLYGON(((0 0, 9 0, 9 9, 0 0), (5 1, 8 1, 8 4, 5 1)))', NULL, NULL, NULL)"
for format in geojson geojsonl.gz geojsons jsonl csv parquet; do
    q 'DROP TABLE IF EXISTS copied; CREATE TABLE copied (LIKE shapes)' >/dev/null
    [ "$format" != parquet ] || q 'DROP TABLE copied'
    works export shapes "$DIR/shapes.$format"
    works import "$DIR/shapes.$format" --into copied
    check "the round trip through $format" "$(digest shapes)" "$(digest copied)"
done
check 'Parquet records the types' "$(columns shapes)" "$(columns copied)"
check 'GDAL reads the export' 'Feature Count: 3003' "$(ogrinfo -so -al "$DIR/shapes.geojson" 2>&1 | grep Count)"

# ---- a vector tile ----
q "SELECT encode(ST_AsMVT(q, 'shapes', 4096, 'g', 'id'), 'base64') FROM (
         SELECT 5 AS id, '{\"k\": -1}'::jsonb, ST_AsMVTGeom(geom, 'BOX(0 0, 4096 4096)') g FROM shapes WHERE id = -3) q" |
    base64 -d >"$DIR/tile.mvt"
check 'GDAL reads a tile' 'WKT,mvt_id,k "MULTIPOLYGON (((9 9,9 0,0 0,9 9),(8 4,5 1,8 1,8 4)))","5","-1"' \
    "$(ogr2ogr -f CSV /vsistdout/ "$DIR/tile.mvt" -lco GEOMETRY=AS_WKT 2>&1 | paste -s -d ' ')"
end_rounds
