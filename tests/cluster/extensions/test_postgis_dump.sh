#!/bin/sh
# A database with the extension postgis survives pg_dump in both directions between Cairn and
# PostGIS, and reaches a standby, a restored cluster and an import. Missing functions are refused.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
NODES=1 start_cluster "$1"
require_postgres_15
start_postgres 'fsync = off' 'jit = off'
CAIRN=$(node_url 1)

cat >"$DIR/schema.sql" <<'END'
CREATE SCHEMA gis;
CREATE EXTENSION postgis SCHEMA gis;
SET search_path = public, gis;
INSERT INTO spatial_ref_sys VALUES (990001, NULL, NULL, NULL, '+proj=utm +zone=33 +datum=WGS84 +units=km');
CREATE TABLE ticks AS SELECT now() AS at;
ALTER TABLE ticks REPLICA IDENTITY FULL;
CREATE TABLE place (id int PRIMARY KEY, site geometry(Point, 4326) DEFAULT 'SRID=4326;POINT(15 1)',
    earth geography GENERATED ALWAYS AS (site::geography) STORED, parts geometry[], bounds box2d,
    CHECK (ST_IsValid(site) AND site && ST_MakeEnvelope(-180, -90, 180, 90, 4326)));
SELECT AddGeometryColumn('place', 'path', 3857, 'LINESTRINGM', 3, false);
CREATE INDEX ON place USING gist (site);
CREATE INDEX ON place USING gist (earth);
CREATE INDEX ON place USING gist (path gist_geometry_ops_nd);
CREATE INDEX ON place USING gist (ST_Transform(site, 3857));
CREATE VIEW near AS SELECT id, ST_AsText(ST_Transform(site, 990001), 3) AS projected FROM place
    WHERE ST_DWithin(earth, 'POINT(13.4 52.5)', 300000) ORDER BY earth <-> 'POINT(13.4 52.5)';
INSERT INTO place (id, site, parts, bounds, path) VALUES
    (1, 'SRID=4326;POINT(13.73 51.05)', '{"POINT(1 2)":"POLYGON EMPTY"}', 'BOX(1 2,3 4)', 'SRID=3857;LINESTRINGM(0 0 1,1 1 2)'),
    (2, 'SRID=4326;POINT(13.06 52.4)', NULL, NULL, NULL), (3, 'SRID=4326;POINT(2.35 48.86)', NULL, NULL, NULL);
END
describe() {
    psql -XAtq "$1" -c 'SET search_path = public, gis' -c 'TABLE place ORDER BY 1' -c 'TABLE near' \
        -c "SELECT id FROM place WHERE ST_Intersects(site, ST_MakeEnvelope(10, 50, 15, 52, 4326))" \
        -c "SELECT f_geometry_column, coord_dimension, srid, type FROM geometry_columns ORDER BY 1" \
        -c "SELECT srid FROM spatial_ref_sys WHERE srid IN (4326, 990001) ORDER BY 1" \
        -c "SELECT indexname FROM pg_indexes WHERE tablename = 'place' ORDER BY 1" 2>&1
}
load() { sql -o /dev/null "$1" 2>&1; }

check "the extension does not hide a user's function" 'ERROR:  42723' "$(sql "$CAIRN" -v VERBOSITY=sqlstate \
    -c 'CREATE FUNCTION st_makepoint(float8, float8) RETURNS int RETURN 1; CREATE EXTENSION postgis' 2>&1)"
check 'the schema in PostGIS' '' "$(load "$SOURCE" <"$DIR/schema.sql")"
check 'the schema in Cairn' '' "$(load "$CAIRN" <"$DIR/schema.sql")"
expected=$(describe "$SOURCE")
check 'the rows' "$expected" "$(describe "$CAIRN")"

start_site 4
at 1 0 'continuous=on' backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait
at 4 0 'applied up to' standby follow "$DIR/archive" --wait
await_applied 4 1
check 'the rows of the standby' "$expected" "$(describe "$(node_url 4)")"

start_site 5
ends 0 'as of' backup create "$DIR/backup"
at 5 0 'restored as of' restore "$DIR/backup"
check 'the restored rows' "$expected" "$(describe "$(node_url 5)")"

# copy NAME FROM TO dumps FROM into a new database of the server TO.
copy() {
    check "the database $1" '' "$(echo "CREATE DATABASE $1" | load "$3")"
    check "the dump $1 loads" '' "$(pg_dump -O "$2" | load "${3%/*}/$1")"
    check "the rows of $1" "$expected" "$(describe "${3%/*}/$1")"
}
copy cairn_to_cairn "$CAIRN" "$CAIRN"
copy cairn_to_postgres "$CAIRN" "$SOURCE"
copy postgres_to_cairn "$SOURCE" "$(node_url 5)"

imports 5 'The contents of gis.spatial_ref_sys' --database imported --dry-run
sql "$SOURCE" -c 'DELETE FROM gis.spatial_ref_sys WHERE srid = 990001'
imports 0 'Rows that are added to gis.spatial_ref_sys' --database imported --once
check 'the imported rows' "$(sql "$SOURCE" -c 'TABLE place ORDER BY 1')" "$(on 1 'TABLE place ORDER BY 1' imported)"

state() { psql -XAtq -v VERBOSITY=sqlstate "$CAIRN" -c "$1" 2>&1; }
check 'a missing function' 'ERROR:  0A000' "$(state "SELECT gis.ST_Letters('a')")"
check 'its name' 'ERROR:  function gis.st_letters(unknown) is not supported' "$(on 1 "SELECT gis.ST_Letters('a')" | head -n 1)"
check 'its name outside the search path' 'ERROR:  42883' "$(state "SELECT ST_Letters('a')")"
check "a user's function of that name" 7 \
    "$(state 'SET search_path = gis, public; CREATE FUNCTION public.st_letters(int) RETURNS int RETURN $1; SELECT ST_Letters(7)')"
check 'a missing extension' 'ERROR:  0A000' "$(state 'CREATE EXTENSION postgis_raster')"
end_rounds
