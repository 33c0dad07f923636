-- The parts of postgis that are written in SQL. extension.def has the others.

-- The results of the dumps and of ST_IsValidDetail. planner/bind/extension_call.h connects them.

CREATE TYPE geometry_dump AS (path integer[], geom geometry);
CREATE TYPE valid_detail AS (valid boolean, reason varchar, location geometry);

-- Coordinate systems. projection/README.md explains how the rows reach ST_Transform.

CREATE TABLE spatial_ref_sys (
    srid integer PRIMARY KEY CHECK (srid > 0 AND srid <= 998999),
    auth_name varchar(256),
    auth_srid integer,
    srtext varchar(2048),
    proj4text varchar(2048)
);
INSERT INTO spatial_ref_sys SELECT srid, auth_name, srid, srtext, proj4text FROM _postgis_builtin_systems();
GRANT SELECT ON spatial_ref_sys TO PUBLIC;
DO $$
DECLARE
    creator name := (SELECT pg_get_userbyid(extowner) FROM pg_extension WHERE extname = 'postgis');
BEGIN
    IF creator <> current_user THEN
        EXECUTE format('GRANT SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES ON spatial_ref_sys TO %I WITH GRANT OPTION',
            creator);
    END IF;
END $$;
SELECT pg_catalog.pg_extension_config_dump('spatial_ref_sys',
    format('WHERE NOT srid <@ %L::pg_catalog.int4multirange', range_agg(int4range(srid, srid + 1))))
FROM spatial_ref_sys;

CREATE FUNCTION _postgis_user_systems() RETURNS text
    LANGUAGE sql IMMUTABLE STRICT AS $$SELECT ''::pg_catalog.text$$;

-- Returns an index whose entries may change with a coordinate system, or null. A new SRID affects
-- only the forms of ST_Transform that take a text, because they return null for an unknown one.
CREATE FUNCTION _postgis_find_transforming_index(is_new_srid boolean) RETURNS regclass
    LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
WITH RECURSIVE caller AS (
    SELECT oid, proname FROM pg_proc
    WHERE (proname = 'st_transform' AND (NOT is_new_srid OR 'text'::regtype = ANY (proargtypes))
            OR proname = 'st_asgeojson' AND NOT is_new_srid)
        AND pronamespace = (SELECT extnamespace FROM pg_extension WHERE extname = 'postgis')
    UNION
    SELECT p.oid, p.proname FROM pg_proc p, caller c
    WHERE NOT is_new_srid AND p.oid >= 16384
        AND regexp_split_to_array(lower(coalesce(pg_get_function_sqlbody(p.oid), p.prosrc)), E'\\W')
            @> regexp_split_to_array(lower(c.proname), E'\\W'))
SELECT min(i.indexrelid)::regclass FROM pg_index i
    LEFT JOIN pg_constraint k ON k.conindid = i.indexrelid AND k.contype = 'x'
    JOIN pg_depend d ON d.objid IN (i.indexrelid, k.oid) AND d.refclassid = 'pg_proc'::regclass
WHERE d.refobjid IN (SELECT oid FROM caller)
$$;

CREATE FUNCTION _postgis_publish_system() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    before text;
    after text;
    kept text := '';
    entry text := '';
    user_index regclass;
BEGIN
    -- Any role can create a trigger, and the owner of the schema can give its name to another schema.
    IF TG_RELID <> '@extschema@.spatial_ref_sys'::regclass
        OR '@extschema@'::regnamespace <> (SELECT extnamespace FROM pg_extension WHERE extname = 'postgis') THEN
        RAISE insufficient_privilege USING MESSAGE = 'this trigger is only for the table spatial_ref_sys of postgis';
    END IF;
    PERFORM pg_advisory_xact_lock(TG_RELID::integer, 7500);
    EXECUTE 'SELECT @extschema@._postgis_user_systems()' INTO before;
    IF TG_OP <> 'TRUNCATE' THEN
        kept := regexp_replace(before, format(E'\x1e(%s|%s)\x1f[^\x1e]*', OLD.srid, NEW.srid), '', 'g');
    END IF;
    IF TG_OP IN ('INSERT', 'UPDATE') THEN
        IF (NEW.auth_srid = NEW.srid AND NEW.auth_name = @extschema@._postgis_builtin_authority(NEW.srid)) IS NOT TRUE THEN
            entry := format(E'\x1e%s\x1f%s\x1f%s\x1f%s', NEW.srid,
                translate(NEW.auth_name || ':' || NEW.auth_srid, E'\x1e\x1f', '  '),
                translate(NEW.srtext, E'\x1e\x1f', '  '), translate(NEW.proj4text, E'\x1e\x1f', '  '));
        END IF;
    END IF;
    after := kept || entry;
    IF octet_length(after) > 512 * 1024 THEN
        RAISE program_limit_exceeded USING MESSAGE = 'the user-defined rows of spatial_ref_sys exceed 512 kB';
    END IF;
    IF length(after) <> length(before) OR strpos(before, entry) = 0 THEN
        -- This comes first, because it waits for the transactions that are creating such an index.
        EXECUTE 'CREATE OR REPLACE FUNCTION @extschema@._postgis_user_systems() RETURNS text ' ||
            format('LANGUAGE sql IMMUTABLE STRICT AS %L', format('SELECT %L::pg_catalog.text', after));
        user_index := @extschema@._postgis_find_transforming_index(
            kept = before AND @extschema@._postgis_builtin_authority(NEW.srid) IS NULL);
        IF user_index IS NOT NULL THEN
            RAISE object_in_use USING
                MESSAGE = format('cannot change coordinate systems because index %s calls ST_Transform or ST_AsGeoJSON', user_index),
                HINT = 'Drop the index, change spatial_ref_sys, and create the index again.';
        END IF;
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER publish_row AFTER INSERT OR UPDATE OR DELETE ON spatial_ref_sys
    FOR EACH ROW EXECUTE FUNCTION _postgis_publish_system();
CREATE TRIGGER publish_truncation AFTER TRUNCATE ON spatial_ref_sys
    EXECUTE FUNCTION _postgis_publish_system();
ALTER TABLE spatial_ref_sys ENABLE ALWAYS TRIGGER publish_row, ENABLE ALWAYS TRIGGER publish_truncation;

CREATE FUNCTION st_transform(geometry, integer) RETURNS geometry
    LANGUAGE sql IMMUTABLE STRICT
    AS 'SELECT @extschema@._st_transform($1, $2, @extschema@._postgis_user_systems())';
CREATE FUNCTION st_transform(geom geometry, to_proj text) RETURNS geometry
    LANGUAGE sql IMMUTABLE STRICT
    AS 'SELECT @extschema@._st_transform($1, $2, @extschema@._postgis_user_systems())';
CREATE FUNCTION st_transform(geom geometry, from_proj text, to_srid integer) RETURNS geometry
    LANGUAGE sql IMMUTABLE STRICT
    AS 'SELECT @extschema@._st_transform($1, $2, $3, @extschema@._postgis_user_systems())';

-- Versions. Clients parse these texts, so they have the form of PostGIS's.

CREATE FUNCTION postgis_version() RETURNS text LANGUAGE sql IMMUTABLE
    AS $$SELECT '3.3 USE_GEOS=1 USE_PROJ=1 USE_STATS=1'$$;
CREATE FUNCTION postgis_lib_version() RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT '3.3.2'$$;
CREATE FUNCTION postgis_scripts_installed() RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT '3.3.2'$$;
CREATE FUNCTION postgis_scripts_released() RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT '3.3.2'$$;
CREATE FUNCTION postgis_full_version() RETURNS text LANGUAGE sql STABLE AS $$
    SELECT pg_catalog.format('POSTGIS="3.3.2 (implemented by Cairn)" [EXTENSION] PGSQL="%s" GEOS="%s" PROJ="%s"',
        pg_catalog.current_setting('server_version_num')::integer / 10000 * 10,
        @extschema@.postgis_geos_version(), @extschema@.postgis_proj_version())
$$;

-- The spatial columns. A column of type geometry declares its properties in its type modifier, or
-- else in check constraints like those of AddGeometryColumn.

CREATE VIEW _postgis_columns AS
SELECT n.nspname, c.relname, a.attname, t.typname, a.attrelid, a.attnum, a.atttypmod
FROM pg_catalog.pg_attribute a
    JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
    JOIN pg_catalog.pg_extension e ON e.extnamespace = t.typnamespace AND e.extname = 'postgis'
    JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
    JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE t.typname IN ('geometry', 'geography') AND NOT a.attisdropped AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
    AND NOT pg_catalog.pg_is_other_temp_schema(n.oid) AND pg_catalog.has_table_privilege(c.oid, 'SELECT');

CREATE VIEW _postgis_checks AS
SELECT conrelid, conkey[1] AS attnum, conname,
    substring(definition, 'st_ndims\(.+?\) = (\d)\)')::integer AS dimensions,
    substring(definition, 'st_srid\(.+?\) = (\d{1,6})\)')::integer AS srid,
    substring(definition, 'geometrytype\(.+?\) = ''([A-Z]+)''') AS type
FROM (SELECT conrelid, conkey, conname, pg_catalog.pg_get_constraintdef(oid) AS definition
    FROM pg_catalog.pg_constraint WHERE contype = 'c' AND cardinality(conkey) = 1) checks;

CREATE VIEW geometry_columns AS
SELECT current_database()::varchar(256) AS f_table_catalog, nspname AS f_table_schema, relname AS f_table_name,
    attname AS f_geometry_column, coalesce(postgis_typmod_dims(atttypmod), k.dimensions, 2) AS coord_dimension,
    coalesce(nullif(postgis_typmod_srid(atttypmod), 0), k.srid, 0) AS srid,
    regexp_replace(coalesce(nullif(upper(postgis_typmod_type(atttypmod) COLLATE "C"), 'GEOMETRY'), k.type, 'GEOMETRY'),
        'ZM?$', '')::varchar(30) COLLATE "default" AS type
FROM _postgis_columns c LEFT JOIN (
    SELECT conrelid, attnum, min(dimensions) AS dimensions, min(srid) AS srid, min(type) AS type
    FROM _postgis_checks GROUP BY conrelid, attnum) k ON k.conrelid = c.attrelid AND k.attnum = c.attnum
WHERE typname = 'geometry';

CREATE VIEW geography_columns AS
SELECT current_database() AS f_table_catalog, nspname AS f_table_schema, relname AS f_table_name,
    attname AS f_geography_column, postgis_typmod_dims(atttypmod) AS coord_dimension,
    postgis_typmod_srid(atttypmod) AS srid, postgis_typmod_type(atttypmod) AS type
FROM _postgis_columns WHERE typname = 'geography';

GRANT SELECT ON geometry_columns, geography_columns, _postgis_columns, _postgis_checks TO PUBLIC;

-- Functions that manage columns. An empty schema name stands for the search path.

CREATE FUNCTION _postgis_table_schema(schema_name text, table_name text) RETURNS name LANGUAGE sql STABLE AS $$
    SELECT n.nspname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE c.oid = pg_catalog.concat_ws('.', pg_catalog.quote_ident(nullif($1, '')),
        pg_catalog.quote_ident($2))::pg_catalog.regclass
$$;

CREATE FUNCTION _postgis_known_srid(wanted integer) RETURNS integer LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF wanted < 0 THEN
        RAISE NOTICE 'SRID % is replaced with 0, which stands for an unknown system', wanted;
    ELSIF wanted > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys WHERE srid = wanted) THEN
        RAISE 'SRID % is not in spatial_ref_sys', wanted;
    END IF;
    RETURN greatest(wanted, 0);
END $$;

CREATE FUNCTION find_srid(varchar, varchar, varchar) RETURNS integer LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
    result integer := (SELECT srid FROM @extschema@.geometry_columns
        WHERE f_geometry_column = $3 AND (f_table_name = $2 AND $1 IN ('', f_table_schema)
            OR $1 = '' AND $2 = f_table_schema || '.' || f_table_name)
        ORDER BY pg_catalog.array_position(pg_catalog.current_schemas(true), f_table_schema), f_table_schema LIMIT 1);
BEGIN
    IF result IS NULL THEN
        RAISE 'column "%" of relation "%" is not in geometry_columns', $3, $2;
    END IF;
    RETURN result;
END $$;

CREATE FUNCTION addgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar,
    new_srid_in integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true)
    RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
    home name := @extschema@._postgis_table_schema(schema_name, table_name);
    srid integer := @extschema@._postgis_known_srid(new_srid_in);
    parts text[] := pg_catalog.regexp_match(pg_catalog.upper(new_type COLLATE "C"), '^([A-Z]*[A-LN-Y])(Z?M?)$');
    suffix text := CASE new_dim WHEN 2 THEN '' WHEN 3 THEN coalesce(nullif(parts[2], ''), 'Z') WHEN 4 THEN 'ZM' END;
    modified text := '@extschema@.' || pg_catalog.format('geometry(%s%s, %s)', parts[1], suffix, srid);
BEGIN
    IF (parts[2] IN ('', suffix) AND pg_catalog.length(suffix) = new_dim - 2) IS NOT TRUE THEN
        RAISE 'there is no geometry type "%" with % dimensions', new_type, new_dim;
    END IF;
    IF use_typmod THEN
        EXECUTE pg_catalog.format('ALTER TABLE %I.%I ADD %I %s', home, table_name, column_name, modified);
    ELSE
        EXECUTE 'SELECT NULL::' || modified; -- This checks the name of the type.
        EXECUTE pg_catalog.format('ALTER TABLE %I.%I ADD %3$I %8$s.geometry '
            'CONSTRAINT %4$I CHECK (%8$s.st_srid(%3$I) = %5$s) CONSTRAINT %6$I CHECK (%8$s.st_ndims(%3$I) = %7$s)',
            home, table_name, column_name, 'enforce_srid_' || column_name, srid, 'enforce_dims_' || column_name, new_dim,
            '@extschema@');
        IF parts[1] <> 'GEOMETRY' THEN
            EXECUTE pg_catalog.format(
                'ALTER TABLE %I.%I ADD CONSTRAINT %I CHECK (%6$s.geometrytype(%4$I) = %5$L OR %4$I IS NULL)',
                home, table_name, 'enforce_geotype_' || column_name, column_name,
                parts[1] || CASE suffix WHEN 'M' THEN 'M' ELSE '' END, '@extschema@');
        END IF;
    END IF;
    RETURN pg_catalog.format('%s.%s.%s SRID:%s TYPE:%s DIMS:%s ', home, table_name, column_name, srid, new_type, new_dim);
END $$;
CREATE FUNCTION addgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar,
    new_srid integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true)
    RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.addgeometrycolumn('', $1, $2, $3, $4, $5, $6, $7)$$;
CREATE FUNCTION addgeometrycolumn(table_name varchar, column_name varchar,
    new_srid integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true)
    RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.addgeometrycolumn('', '', $1, $2, $3, $4, $5, $6)$$;

CREATE FUNCTION updategeometrysrid(catalogn_name varchar, schema_name varchar, table_name varchar,
    column_name varchar, new_srid_in integer) RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
    home name := @extschema@._postgis_table_schema(schema_name, table_name);
    target text := pg_catalog.format('%I.%I', home, table_name);
    new_srid integer := @extschema@._postgis_known_srid(new_srid_in);
    position_in_table smallint;
    modifier integer;
    check_name name;
BEGIN
    PERFORM @extschema@.find_srid(home::varchar, table_name, column_name);
    SELECT attnum, atttypmod INTO position_in_table, modifier FROM pg_catalog.pg_attribute
    WHERE attrelid = target::pg_catalog.regclass AND attname = column_name;
    SELECT conname INTO check_name FROM @extschema@._postgis_checks
    WHERE conrelid = target::pg_catalog.regclass AND attnum = position_in_table AND srid IS NOT NULL;
    IF check_name IS NOT NULL THEN
        EXECUTE pg_catalog.format('ALTER TABLE %s DROP CONSTRAINT %I', target, check_name);
    END IF;
    IF modifier >= 0 THEN
        EXECUTE pg_catalog.format('ALTER TABLE %s ALTER %2$I TYPE %5$s.geometry(%3$s, %4$s) USING %5$s.st_setsrid(%2$I, %4$s)',
            target, column_name, @extschema@.postgis_typmod_type(modifier), new_srid, '@extschema@');
    ELSE
        EXECUTE pg_catalog.format('UPDATE %s SET %2$I = %3$s.st_setsrid(%2$I, %4$s)', target, column_name, '@extschema@', new_srid);
        EXECUTE pg_catalog.format('ALTER TABLE %s ADD CONSTRAINT %I CHECK (%s.st_srid(%I) = %s)',
            target, 'enforce_srid_' || column_name, '@extschema@', column_name, new_srid);
    END IF;
    RETURN pg_catalog.format('%s.%s.%s SRID changed to %s', home, table_name, column_name, new_srid);
END $$;
CREATE FUNCTION updategeometrysrid(varchar, varchar, varchar, integer) RETURNS text LANGUAGE sql STRICT
    AS $$SELECT @extschema@.updategeometrysrid('', $1, $2, $3, $4)$$;
CREATE FUNCTION updategeometrysrid(varchar, varchar, integer) RETURNS text LANGUAGE sql STRICT
    AS $$SELECT @extschema@.updategeometrysrid('', '', $1, $2, $3)$$;

CREATE FUNCTION dropgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar)
    RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
    home name := @extschema@._postgis_table_schema(schema_name, table_name);
BEGIN
    PERFORM @extschema@.find_srid(home::varchar, table_name, column_name);
    EXECUTE pg_catalog.format('ALTER TABLE %I.%I DROP %I', home, table_name, column_name);
    RETURN pg_catalog.format('%s.%s.%s effectively removed.', home, table_name, column_name);
END $$;
CREATE FUNCTION dropgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar)
    RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.dropgeometrycolumn('', $1, $2, $3)$$;
CREATE FUNCTION dropgeometrycolumn(table_name varchar, column_name varchar)
    RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.dropgeometrycolumn('', '', $1, $2)$$;

-- Here an empty schema name stands for the current schema, because the table need not exist.
CREATE FUNCTION dropgeometrytable(catalog_name varchar, schema_name varchar, table_name varchar)
    RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
    home name := coalesce(nullif(schema_name, ''), pg_catalog.current_schema());
BEGIN
    EXECUTE pg_catalog.format('DROP TABLE IF EXISTS %I.%I', home, table_name);
    RETURN pg_catalog.format('%s.%s dropped.', home, table_name);
END $$;
CREATE FUNCTION dropgeometrytable(schema_name varchar, table_name varchar) RETURNS text LANGUAGE sql STRICT
    AS $$SELECT @extschema@.dropgeometrytable('', $1, $2)$$;
CREATE FUNCTION dropgeometrytable(table_name varchar) RETURNS text LANGUAGE sql STRICT
    AS $$SELECT @extschema@.dropgeometrytable('', '', $1)$$;

-- The statistics keep too few shapes for an extent, so these functions read the column.

CREATE FUNCTION _postgis_column_extent(relation regclass, column_name text, parent_only boolean) RETURNS box2d
    LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
    extent @extschema@.box2d;
BEGIN
    EXECUTE pg_catalog.format('SELECT @extschema@.st_extent(%I::@extschema@.geometry) FROM %s %s',
        column_name, CASE WHEN parent_only THEN 'ONLY' END, relation) INTO extent;
    RETURN extent;
END $$;
CREATE FUNCTION st_estimatedextent(text, text, text, boolean) RETURNS box2d LANGUAGE sql STABLE STRICT
    AS $$SELECT @extschema@._postgis_column_extent(pg_catalog.format('%I.%I', $1, $2)::regclass, $3, $4)$$;
CREATE FUNCTION st_estimatedextent(text, text, text) RETURNS box2d LANGUAGE sql STABLE STRICT
    AS 'SELECT @extschema@.st_estimatedextent($1, $2, $3, false)';
CREATE FUNCTION st_estimatedextent(text, text) RETURNS box2d LANGUAGE sql STABLE STRICT
    AS 'SELECT @extschema@._postgis_column_extent(pg_catalog.quote_ident($1)::regclass, $2, false)';
