-- The figures of a table. Cairn has no pages, so those about dead tuples and free space are NULL.

CREATE FUNCTION pgstattuple(reloid regclass, OUT table_len bigint, OUT tuple_count bigint,
    OUT tuple_len bigint, OUT tuple_percent float8, OUT dead_tuple_count bigint,
    OUT dead_tuple_len bigint, OUT dead_tuple_percent float8, OUT free_space bigint,
    OUT free_percent float8)
LANGUAGE plpgsql STRICT SET search_path = pg_catalog, pg_temp SET row_security = off AS $$
DECLARE
    kind "char" := (SELECT relkind FROM pg_class WHERE oid = reloid);
    sizes text;
BEGIN
    IF kind IS NULL THEN
        RAISE undefined_table USING MESSAGE = format('relation with OID %s does not exist', reloid);
    ELSIF kind NOT IN ('r', 'm') THEN
        RAISE feature_not_supported USING
            MESSAGE = format('cannot get tuple-level statistics for relation "%s"', reloid),
            DETAIL = 'Only tables and materialized views are supported.';
    END IF;
    SELECT string_agg(format(', sum(pg_column_size(%I))', attname), '') INTO sizes
    FROM pg_attribute WHERE attrelid = reloid AND attnum > 0 AND NOT attisdropped;
    EXECUTE format('SELECT n, (SELECT sum(size) FROM unnest(sizes) size) '
                   'FROM (SELECT count(*), ARRAY[0%s] FROM ONLY %s) t (n, sizes)', sizes, reloid)
    INTO tuple_count, tuple_len;
    table_len := pg_relation_size(reloid);
END $$;

CREATE FUNCTION pgstattuple(relname text, OUT table_len bigint, OUT tuple_count bigint,
    OUT tuple_len bigint, OUT tuple_percent float8, OUT dead_tuple_count bigint,
    OUT dead_tuple_len bigint, OUT dead_tuple_percent float8, OUT free_space bigint,
    OUT free_percent float8)
STRICT BEGIN ATOMIC
    SELECT * FROM pgstattuple(relname::regclass);
END;

CREATE FUNCTION pgstattuple_approx(reloid regclass, OUT table_len bigint, OUT scanned_percent float8,
    OUT approx_tuple_count bigint, OUT approx_tuple_len bigint, OUT approx_tuple_percent float8,
    OUT dead_tuple_count bigint, OUT dead_tuple_len bigint, OUT dead_tuple_percent float8,
    OUT approx_free_space bigint, OUT approx_free_percent float8)
STRICT BEGIN ATOMIC
    SELECT s.table_len, 100::float8, s.tuple_count, s.tuple_len, s.tuple_percent, s.dead_tuple_count,
           s.dead_tuple_len, s.dead_tuple_percent, s.free_space, s.free_percent
    FROM pgstattuple(reloid) s;
END;

REVOKE ALL ON FUNCTION pgstattuple(regclass), pgstattuple(text), pgstattuple_approx FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgstattuple(regclass), pgstattuple(text), pgstattuple_approx TO pg_stat_scan_tables;
