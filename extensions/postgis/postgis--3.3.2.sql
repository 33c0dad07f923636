-- The parts of postgis that are written in SQL. extension.def has the others.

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
SELECT pg_catalog.pg_extension_config_dump('spatial_ref_sys',
    format('WHERE NOT srid <@ %L::pg_catalog.int4multirange', range_agg(int4range(srid, srid + 1))))
FROM spatial_ref_sys;

CREATE FUNCTION _postgis_user_systems() RETURNS text
    LANGUAGE sql IMMUTABLE STRICT AS $$SELECT ''::pg_catalog.text$$;

CREATE FUNCTION _postgis_publish_system() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    before text;
    after text := '';
BEGIN
    PERFORM pg_advisory_xact_lock(TG_RELID::integer, 7500);
    EXECUTE 'SELECT @extschema@._postgis_user_systems()' INTO before;
    IF TG_OP <> 'TRUNCATE' THEN
        after := regexp_replace(before, format(E'\x1e(%s|%s)\x1f[^\x1e]*', OLD.srid, NEW.srid), '', 'g');
    END IF;
    IF TG_OP IN ('INSERT', 'UPDATE') THEN
        IF (NEW.auth_srid = NEW.srid AND NEW.auth_name = @extschema@._postgis_builtin_authority(NEW.srid)) IS NOT TRUE THEN
            after := after || format(E'\x1e%s\x1f%s\x1f%s\x1f%s', NEW.srid,
                translate(NEW.auth_name || ':' || NEW.auth_srid, E'\x1e\x1f', '  '),
                translate(NEW.srtext, E'\x1e\x1f', '  '), translate(NEW.proj4text, E'\x1e\x1f', '  '));
        END IF;
    END IF;
    IF octet_length(after) > 512 * 1024 THEN
        RAISE program_limit_exceeded USING MESSAGE = 'the user-defined rows of spatial_ref_sys exceed 512 kB';
    END IF;
    IF after <> before THEN
        EXECUTE format('CREATE OR REPLACE FUNCTION @extschema@._postgis_user_systems() RETURNS text '
            'LANGUAGE sql IMMUTABLE STRICT AS %L', format('SELECT %L::pg_catalog.text', after));
    END IF;
    RETURN NULL;
END $$;
REVOKE ALL ON FUNCTION _postgis_publish_system() FROM PUBLIC;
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
