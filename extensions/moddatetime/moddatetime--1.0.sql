-- A trigger that sets the column that its argument names to the start time of the transaction.

CREATE FUNCTION moddatetime() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    column_type regtype;
BEGIN
    IF TG_LEVEL <> 'ROW' THEN
        RAISE internal_error USING MESSAGE = 'moddatetime: must be fired for row';
    ELSIF TG_WHEN <> 'BEFORE' THEN
        RAISE internal_error USING MESSAGE = 'moddatetime: must be fired before event';
    ELSIF TG_OP <> 'UPDATE' THEN
        RAISE internal_error USING MESSAGE = format('moddatetime: cannot process %s events', TG_OP);
    ELSIF TG_NARGS <> 1 THEN
        RAISE internal_error USING
            MESSAGE = format('moddatetime (%s): A single argument was expected', TG_TABLE_NAME);
    END IF;
    SELECT atttypid INTO column_type FROM pg_attribute
    WHERE attrelid = TG_RELID AND attname = TG_ARGV[0] AND attnum > 0;
    IF NOT FOUND THEN
        RAISE triggered_action_exception USING
            MESSAGE = format('"%s" has no attribute "%s"', TG_TABLE_NAME, TG_ARGV[0]);
    ELSIF column_type NOT IN ('timestamp'::regtype, 'timestamptz'::regtype) THEN
        RAISE triggered_action_exception USING
            MESSAGE = format('attribute "%s" of "%s" must be type TIMESTAMP or TIMESTAMPTZ',
                             TG_ARGV[0], TG_TABLE_NAME);
    END IF;
    RETURN jsonb_populate_record(NEW, jsonb_build_object(TG_ARGV[0], now()));
END $$;
