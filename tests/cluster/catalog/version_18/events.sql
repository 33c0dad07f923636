-- Event triggers see NOT NULL constraints and replaced expressions.
CREATE FUNCTION show_event() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE
    r record;
BEGIN
    IF tg_event = 'sql_drop' THEN
        FOR r IN SELECT * FROM pg_event_trigger_dropped_objects() WHERE object_type <> 'type' LOOP
            RAISE INFO 'dropped % % % %', r.object_type, r.object_identity, r.original, r.normal;
        END LOOP;
    ELSE
        RAISE INFO 'did %', ARRAY(SELECT (object_type, object_identity) FROM pg_event_trigger_ddl_commands());
    END IF;
END $$;
CREATE EVENT TRIGGER show_drops ON sql_drop EXECUTE FUNCTION show_event();
CREATE EVENT TRIGGER show_commands ON ddl_command_end EXECUTE FUNCTION show_event();
CREATE TABLE watched (a int CONSTRAINT first NOT NULL, b int NOT NULL, c int NOT NULL, d int NOT NULL,
    v int GENERATED ALWAYS AS (a) STORED);
COMMENT ON CONSTRAINT first ON watched IS 'a comment';
ALTER TABLE watched RENAME CONSTRAINT first TO second;
ALTER TABLE watched DROP CONSTRAINT second;
ALTER TABLE watched ALTER b DROP NOT NULL;
ALTER TABLE watched DROP c;
ALTER TABLE watched ALTER v SET EXPRESSION AS (b);
DROP TABLE watched;
CREATE DOMAIN required AS int NOT NULL;
ALTER DOMAIN required DROP NOT NULL;
ALTER DOMAIN required SET NOT NULL;
DROP DOMAIN required;
