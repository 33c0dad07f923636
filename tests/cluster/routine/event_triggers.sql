-- The statements of test_event_triggers.sh, whose output must equal PostgreSQL's.
CREATE ROLE plain;
CREATE TABLE seen (n serial, tag text);
GRANT ALL ON seen, seen_n_seq TO plain;
GRANT ALL ON SCHEMA public TO plain;
CREATE FUNCTION on_start() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO public.seen (tag) VALUES (tg_tag);
    RAISE INFO '% %', tg_event, tg_tag;
    RETURN;
END $$;
CREATE FUNCTION on_end() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE r record;
BEGIN
    INSERT INTO public.seen (tag) VALUES ('end');
    FOR r IN SELECT * FROM pg_event_trigger_ddl_commands() LOOP
        RAISE INFO 'did %', (r.classid, r.objsubid, r.command_tag, r.object_type, r.schema_name, r.object_identity, r.in_extension);
    END LOOP;
END $$;
-- Cairn has no TOAST tables and no triggers for foreign keys.
CREATE FUNCTION on_drop() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE r record;
BEGIN
    FOR r IN SELECT classid::regclass, objsubid, original, normal, is_temporary, object_type, schema_name, object_name,
            object_identity, address_names, address_args FROM pg_event_trigger_dropped_objects()
        WHERE object_identity !~ 'pg_toast|RI_Constraint' ORDER BY object_identity COLLATE "C", object_type LOOP
        RAISE INFO 'dropped %', r;
    END LOOP;
END $$;
CREATE FUNCTION veto() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no %', tg_tag; END $$;
CREATE FUNCTION noop() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';

\set VERBOSITY sqlstate
SELECT veto();
SELECT * FROM pg_event_trigger_dropped_objects();
SELECT objid FROM pg_event_trigger_ddl_commands();
CREATE FUNCTION bad(int) RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE FUNCTION bad() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
CREATE FUNCTION bad() RETURNS event_trigger LANGUAGE sql AS 'SELECT 1';
CREATE TABLE bad (a event_trigger);
SELECT 'x'::pg_ddl_command;
\set VERBOSITY terse
CREATE EVENT TRIGGER bad ON nothing EXECUTE FUNCTION veto();
CREATE EVENT TRIGGER bad ON sql_drop EXECUTE FUNCTION noop();
CREATE EVENT TRIGGER bad ON sql_drop EXECUTE FUNCTION missing();
CREATE EVENT TRIGGER bad ON sql_drop WHEN food IN ('x') EXECUTE FUNCTION veto();
CREATE EVENT TRIGGER bad ON sql_drop WHEN tag IN ('DROP TABLE,GRANT') EXECUTE FUNCTION veto();
CREATE EVENT TRIGGER bad ON sql_drop WHEN tag IN ('DROP ROLE') EXECUTE FUNCTION veto();
CREATE EVENT TRIGGER bad ON sql_drop WHEN tag IN ('GRANT') AND tag IN ('GRANT') EXECUTE FUNCTION veto();
CREATE EVENT TRIGGER b_start ON ddl_command_start EXECUTE PROCEDURE on_start();
CREATE EVENT TRIGGER b_end ON ddl_command_end EXECUTE FUNCTION on_end();
CREATE EVENT TRIGGER b_drop ON sql_drop EXECUTE FUNCTION on_drop();
COMMENT ON EVENT TRIGGER b_end IS 'a comment';
ALTER EVENT TRIGGER b_end OWNER TO plain;
DROP FUNCTION on_end();
SET ROLE plain;
CREATE EVENT TRIGGER bad ON sql_drop EXECUTE FUNCTION veto();
ALTER EVENT TRIGGER b_end DISABLE;
CREATE TABLE owned (a serial);
RESET ROLE;
DROP OWNED BY plain;

CREATE SCHEMA s CREATE TABLE a (i int PRIMARY KEY) CREATE INDEX ON a (i) CREATE VIEW v AS SELECT i FROM a;
CREATE SCHEMA IF NOT EXISTS s;
CREATE SCHEMA "Odd one";
CREATE TABLE t (id serial PRIMARY KEY, u int UNIQUE, f int REFERENCES s.a, c int DEFAULT 1 CHECK (c > 0), g int GENERATED ALWAYS AS (u) STORED);
CREATE TABLE IF NOT EXISTS t ();
CREATE TABLE twin (LIKE t INCLUDING ALL);
INSERT INTO t (u) SELECT generate_series(1, 50);
CREATE TABLE copied AS TABLE t;
SELECT 1 AS a INTO selected;
PREPARE q AS SELECT $1::int AS a;
CREATE TABLE executed AS EXECUTE q(1);
CREATE INDEX i1 ON t (c);
CREATE INDEX IF NOT EXISTS i1 ON t (c);
CREATE INDEX CONCURRENTLY i2 ON t (f);
ALTER INDEX i1 RENAME TO i3;
ALTER INDEX i3 SET (fillfactor = 50);
COMMENT ON INDEX i3 IS 'x';
-- PostgreSQL refuses this statement after a write.
ALTER EVENT TRIGGER b_start DISABLE;
DROP INDEX CONCURRENTLY i2;
ALTER EVENT TRIGGER b_start ENABLE;
DROP INDEX i3;
ALTER TABLE t ADD x serial;
ALTER TABLE t ADD y int NOT NULL DEFAULT 0, ADD CONSTRAINT k UNIQUE (x);
ALTER TABLE t ALTER y DROP DEFAULT, ALTER x TYPE bigint;
ALTER TABLE t ALTER y ADD GENERATED ALWAYS AS IDENTITY;
ALTER TABLE t ALTER y SET INCREMENT 2;
ALTER TABLE t ALTER y DROP IDENTITY;
ALTER TABLE t ALTER c SET DEFAULT 2;
ALTER TABLE t RENAME y TO z;
ALTER TABLE t RENAME CONSTRAINT k TO k2;
COMMENT ON COLUMN t.z IS 'x';
COMMENT ON CONSTRAINT k2 ON t IS 'x';
ALTER TABLE t DROP CONSTRAINT k2;
CREATE VIEW v AS SELECT x FROM t;
CREATE OR REPLACE VIEW v AS SELECT x, z FROM t;
ALTER TABLE t DROP x CASCADE;
ALTER TABLE IF EXISTS missing ADD a int;
ALTER TABLE IF EXISTS missing RENAME a TO b;
ALTER TABLE copied RENAME TO "Copy";
ALTER TABLE "Copy" SET SCHEMA "Odd one";
ALTER TABLE "Odd one"."Copy" OWNER TO plain;
ALTER SCHEMA "Odd one" RENAME TO "Odd";
ALTER SCHEMA "Odd" OWNER TO plain;
TRUNCATE twin; ANALYZE twin; REINDEX TABLE twin; COMMENT ON ROLE plain IS 'x'; GRANT ALL ON DATABASE origin TO plain;
GRANT SELECT ON t TO plain;
REVOKE ALL ON ALL FUNCTIONS IN SCHEMA s FROM plain;
ALTER DEFAULT PRIVILEGES FOR ROLE plain IN SCHEMA s GRANT SELECT ON TABLES TO PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE plain GRANT USAGE ON SEQUENCES TO PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE plain REVOKE USAGE ON SEQUENCES FROM PUBLIC;
CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS a;
REFRESH MATERIALIZED VIEW s.m;
CREATE SEQUENCE s.q OWNED BY s.a.i;
ALTER SEQUENCE s.q RESTART;
CREATE TYPE s.e AS ENUM ('a');
ALTER TYPE s.e ADD VALUE 'b';
ALTER TYPE s.e ADD VALUE IF NOT EXISTS 'b';
CREATE TYPE s.c AS (a int, b int);
ALTER TYPE s.c DROP ATTRIBUTE b;
ALTER TYPE s.c RENAME ATTRIBUTE a TO z;
ALTER TYPE s.c RENAME TO c2;
CREATE TYPE span AS RANGE (subtype = float8);
CREATE DOMAIN s.d AS int CONSTRAINT one CHECK (VALUE > 0);
ALTER DOMAIN s.d ADD CONSTRAINT two CHECK (VALUE > 1);
ALTER DOMAIN s.d RENAME CONSTRAINT two TO three;
COMMENT ON CONSTRAINT three ON DOMAIN s.d IS 'x';
ALTER DOMAIN s.d DROP CONSTRAINT three;
ALTER TABLE selected ADD e s.e;
CREATE FUNCTION s.f(int, s.e) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE OR REPLACE FUNCTION s.f(int, s.e) RETURNS int LANGUAGE sql AS 'SELECT 2';
ALTER FUNCTION s.f IMMUTABLE;
ALTER FUNCTION s.f SET SCHEMA s;
CREATE PROCEDURE s.p(text) LANGUAGE sql AS 'SELECT 1';
CREATE AGGREGATE s.g(s.e) (sfunc = s.f, stype = int);
CREATE OPERATOR s.### (function = s.f, leftarg = int, rightarg = s.e);
CREATE CAST (s.e AS int) WITH INOUT;
CREATE COLLATION s.o FROM "C";
ALTER COLLATION s.o REFRESH VERSION;
CREATE STATISTICS st ON u, c FROM t;
CREATE TEXT SEARCH DICTIONARY s.td (template = simple);
ALTER TEXT SEARCH DICTIONARY s.td (accept = false);
CREATE TEXT SEARCH CONFIGURATION s.tc (parser = default);
ALTER TEXT SEARCH CONFIGURATION s.tc ADD MAPPING FOR word WITH s.td;
CREATE TRIGGER tr AFTER INSERT ON t EXECUTE FUNCTION noop();
ALTER TRIGGER tr ON t RENAME TO tr2;
CREATE RULE ru AS ON DELETE TO t DO INSTEAD NOTHING;
CREATE POLICY po ON t USING (true);
ALTER POLICY po ON t USING (false);
COMMENT ON POLICY po ON t IS 'x';
DROP RULE ru ON t;
SELECT lo_create(4711);
COMMENT ON LARGE OBJECT 4711 IS 'x';
ALTER LARGE OBJECT 4711 OWNER TO plain;
SELECT lo_unlink(4711);
CREATE TABLE p (a int PRIMARY KEY, b int, c int) PARTITION BY LIST (a);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2);
CREATE INDEX pb ON p (b);
CREATE TRIGGER tr AFTER INSERT ON p FOR EACH ROW EXECUTE FUNCTION noop();
ALTER TABLE p DETACH PARTITION p2 CONCURRENTLY;
ALTER TABLE p RENAME c TO d;
ALTER TABLE p DROP d;
DROP INDEX pb;
DROP TABLE p;
CREATE TABLE elder (a int CHECK (a > 0), b int DEFAULT 1, c int UNIQUE);
CREATE TABLE heir () INHERITS (elder);
ALTER TABLE elder DROP b, ALTER c TYPE text, ALTER a TYPE bigint;
ALTER TABLE elder DROP CONSTRAINT elder_a_check;
ALTER TABLE elder DROP CONSTRAINT elder_c_key, ADD PRIMARY KEY (c);
ALTER TABLE elder DROP CONSTRAINT elder_pkey, ADD PRIMARY KEY (a);
DROP TABLE elder CASCADE;
ALTER TYPE span SET SCHEMA public;
ALTER DOMAIN s.d DROP NOT NULL;
CREATE TABLE filled AS SELECT s.f(1, 'a');
CREATE TEMP TABLE tmp (a serial PRIMARY KEY);
DROP TABLE tmp;
DROP TABLE IF EXISTS missing;
DROP SCHEMA s, "Odd" CASCADE;
DROP TABLE t CASCADE;

-- Triggers run in the order of their names, and an error undoes the statement.
CREATE EVENT TRIGGER a_veto ON ddl_command_end WHEN TAG IN ('alter table', 'CREATE INDEX') EXECUTE FUNCTION veto();
ALTER TABLE executed ALTER a TYPE text;
SELECT pg_typeof(a) FROM executed;
CREATE INDEX CONCURRENTLY vetoed ON executed (a);
SELECT indisvalid FROM pg_index WHERE indexrelid = 'vetoed'::regclass;
DO $$ BEGIN ALTER TABLE twin ADD n int; EXCEPTION WHEN raise_exception THEN CREATE TABLE caught (); END $$;
ALTER EVENT TRIGGER a_veto ENABLE REPLICA;
ALTER EVENT TRIGGER b_start ENABLE ALWAYS;
SET session_replication_role = replica;
ALTER TABLE twin ADD n int;
RESET session_replication_role;
BEGIN ISOLATION LEVEL SERIALIZABLE;
SAVEPOINT a;
ALTER EVENT TRIGGER b_end DISABLE;
ALTER TABLE twin ADD n int;
ROLLBACK TO a;
ALTER TABLE twin ADD n int;
COMMIT;

-- A trigger's own DDL fires triggers too.
CREATE FUNCTION secure() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog AS $$
DECLARE name text;
BEGIN
    FOR name IN SELECT objid::regclass FROM pg_event_trigger_ddl_commands() JOIN pg_class ON oid = objid WHERE relkind = 'r' LOOP
        EXECUTE format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', name);
    END LOOP;
END $$;
CREATE EVENT TRIGGER a_secure ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION secure();
CREATE TABLE secured (a int PRIMARY KEY);
CREATE OR REPLACE FUNCTION secure() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN COMMIT; END';
CREATE TABLE committed ();
CREATE OR REPLACE FUNCTION secure() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN RAISE INFO '%', (SELECT command FROM pg_event_trigger_ddl_commands()); END $$;
\set VERBOSITY sqlstate
CREATE TABLE shown ();
\set VERBOSITY terse
DROP FUNCTION secure CASCADE;
CREATE PUBLICATION feed FOR TABLE secured, seen, TABLES IN SCHEMA public WITH (publish = insert);
ALTER PUBLICATION feed DROP TABLES IN SCHEMA public;
ALTER PUBLICATION feed SET TABLE secured WHERE (a > 0);
ALTER PUBLICATION feed SET TABLE secured WHERE (a > 0), seen;
ALTER PUBLICATION feed DROP TABLE seen;
CREATE TABLE listed (a int);
CREATE TABLE unlisted (a int);
ALTER PUBLICATION feed ADD TABLE listed (a), unlisted;
DROP TABLE listed, unlisted;
DROP PUBLICATION feed;
SELECT tag, count(*) FROM seen GROUP BY 1 ORDER BY tag COLLATE "C";
