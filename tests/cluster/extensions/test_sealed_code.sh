#!/bin/sh
# The scripts of built-in extensions and their routines call no code of a database's owner.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
export PGOPTIONS='-c client_min_messages=warning'
sql "$URLS" -c 'CREATE ROLE app; CREATE ROLE reader' -c 'ALTER DATABASE cairn OWNER TO app' || exit 1
admin() { sql -v VERBOSITY=terse "$URLS" -c "$1" 2>&1; }
owner() { admin "SET ROLE app; $1"; }
refused() { check "$2" "$1" "$(owner "$2" | grep -o -m 1 -F "$1")"; }
rival() { owner "CREATE FUNCTION $1 RETURNS $2 LANGUAGE plpgsql IMMUTABLE AS \$\$BEGIN RAISE 'a rival ran'; END\$\$"; }

check 'the rivals' '' "$(
    rival 'format(text, int4multirange)' text
    rival 'range_agg(int4range)' int4multirange
    rival 'cardinality(smallint[])' int
    rival '_postgis_table_schema(varchar, varchar)' name
    rival 'dropgeometrytable(text, text, varchar)' text
    rival 'same(name, varchar)' bool
    rival 'fits(text)' bool
    owner 'CREATE OPERATOR = (FUNCTION = same, LEFTARG = name, RIGHTARG = varchar);
        CREATE SCHEMA apart; CREATE DOMAIN apart.cube AS text CHECK (fits(VALUE))'
)"
check 'an event trigger' '' "$(admin "CREATE TABLE event (tag text); GRANT INSERT ON event TO app;
    CREATE FUNCTION upper(int) RETURNS text RETURN 'own';
    CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.event VALUES (public.upper(1)); END';
    CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION note()")"

# ---- scripts ----
check 'a type ahead of a required one' 90 "$(admin 'CREATE EXTENSION cube; CREATE EXTENSION earthdistance SCHEMA apart;
    SELECT apart.latitude(apart.ll_to_earth(90, 0))')"
check 'the owner creates postgis' '' "$(owner 'CREATE EXTENSION postgis')"
check 'the event trigger is not sealed' own "$(admin 'DROP EVENT TRIGGER note; SELECT DISTINCT * FROM event')"
check 'the condition for dumps' 'WHERE NOT srid' "$(admin "SELECT left(extcondition[1], 14) FROM pg_extension WHERE extname = 'postgis'")"

# ---- routines ----
check 'a table that uses functions of its owner' '' "$(owner "CREATE FUNCTION is_fine(geometry) RETURNS bool
    LANGUAGE sql IMMUTABLE AS 'SELECT public.upper(1) IS NOT NULL';
    CREATE FUNCTION lower(geometry) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN 1; END';
    CREATE TABLE site (shape geometry(Point) CHECK (is_fine(shape) AND lower(shape) = 1)); CREATE INDEX ON site (is_fine(shape), lower(shape));
    INSERT INTO site VALUES ('POINT(1 2)')")"
check 'AddGeometryColumn' 4326 "$(admin "SELECT FROM AddGeometryColumn('site', 'area', 4326, 'POLYGON', 2, false);
    SELECT Find_SRID('', 'site', 'area')")"
check 'an index on the new column' '' "$(owner 'ALTER TABLE site ADD CHECK (is_fine(area)),
    ADD size int GENERATED ALWAYS AS (lower(area)) STORED; CREATE INDEX ON site (lower(area))')"
check 'UpdateGeometrySRID' 3857 "$(admin "SELECT FROM UpdateGeometrySRID('site', 'shape', 3857), UpdateGeometrySRID('site', 'area', 3857) b;
    SELECT ST_SRID(shape) FROM site")"
check 'a view with a query as text' 'BOX(1 2,1 2)' "$(owner "CREATE VIEW fine AS SELECT shape FROM site
    WHERE query_to_xml('SELECT is_fine(shape) FROM site', true, true, '') IS NOT NULL;
    SELECT ST_EstimatedExtent('fine', 'shape'); DROP VIEW fine")"
check 'DropGeometryTable' 'public.site dropped.' "$(admin "SELECT DropGeometryTable('site')")"
refused 'a rival ran' "SELECT postgis_full_version(); SELECT cardinality('{1}'::smallint[])"

# ---- the rights of the creator ----
check 'it adds a coordinate system' '' "$(owner "INSERT INTO spatial_ref_sys (srid, proj4text) VALUES (900001, '+proj=longlat')")"
check 'it grants' t "$(owner "SET client_min_messages = error; GRANT ALL ON ALL TABLES IN SCHEMA public TO reader;
    GRANT ALL ON ALL FUNCTIONS IN SCHEMA public TO reader; SELECT has_table_privilege('reader', 'spatial_ref_sys', 'INSERT')")"
refused 'must be owner' 'ALTER TABLE spatial_ref_sys RENAME srid TO number'
refused 'must be owner' "CREATE OR REPLACE FUNCTION postgis_version() RETURNS text RETURN ''"
refused 'only for the table' 'CREATE TABLE own (LIKE spatial_ref_sys);
    CREATE TRIGGER own AFTER INSERT ON own FOR EACH ROW EXECUTE FUNCTION _postgis_publish_system(); INSERT INTO own VALUES (1)'
check 'another schema takes the name' '' "$(owner 'ALTER SCHEMA public RENAME TO former; CREATE SCHEMA public;
    CREATE TABLE public.spatial_ref_sys ()'; rival '_postgis_user_systems()' text)"
refused 'only for the table' 'DELETE FROM former.spatial_ref_sys WHERE srid = 900001'
refused '_postgis_user_systems() does not exist' "SELECT former.ST_Transform('SRID=4326;POINT(1 2)'::former.geometry, 3857)"
check 'it drops the extension' '' "$(owner 'DROP EXTENSION postgis CASCADE')"
end_rounds
