-- A type for references to large objects, and a trigger that deletes the object when the column
-- that its argument names stops referring to it.

CREATE DOMAIN lo AS pg_catalog.oid;

CREATE FUNCTION lo_oid(lo) RETURNS pg_catalog.oid IMMUTABLE STRICT RETURN $1::pg_catalog.oid;

CREATE FUNCTION lo_manage() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    former oid;
    latter oid;
BEGIN
    IF TG_LEVEL <> 'ROW' THEN
        RAISE internal_error USING MESSAGE = format('%s: must be fired for row', TG_NAME);
    ELSIF TG_NARGS = 0 THEN
        RAISE internal_error USING
            MESSAGE = format('%s: no column name provided in the trigger definition', TG_NAME);
    END IF;
    EXECUTE format('SELECT ($1).%1$I, ($2).%1$I', TG_ARGV[0]) INTO former, latter USING OLD, NEW;
    IF former IS DISTINCT FROM latter THEN
        PERFORM lo_unlink(former);
    END IF;
    IF TG_OP = 'DELETE' THEN
        RETURN OLD;
    END IF;
    RETURN NEW;
END $$;
