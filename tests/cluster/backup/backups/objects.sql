-- Objects of level 6, some used by older ones than themselves. level-7/ and ../../upgrade/stores/format3.tar.gz were made of this file:
-- it stays as it is.
CREATE TABLE paint (id int PRIMARY KEY, name text, tags text[], doc jsonb, net inet, span int4range);
CREATE TYPE hue AS ENUM ('red', 'blue');
ALTER TYPE hue ADD VALUE 'green' BEFORE 'blue';
CREATE DOMAIN litres AS numeric(5,1) CHECK (VALUE > 0);
CREATE TYPE mix AS (base hue, parts int);
ALTER TABLE paint ADD hue hue, ADD size litres, ADD mix mix, ADD hues hue[];
INSERT INTO paint SELECT i, 'Paint ' || i, ARRAY['t' || i % 3], jsonb_build_object('n', i), ('10.0.0.' || i)::inet, int4range(i, i + 2),
    (enum_range(NULL::hue))[1 + i % 3], i, ROW('green', i)::mix, '{blue,red}' FROM generate_series(1, 20) i;
CREATE UNIQUE INDEX ON paint (lower(name)) WHERE hue <> 'red';
CREATE INDEX ON paint (hue) INCLUDE (size);
CREATE INDEX ON paint USING gin (tags);
CREATE INDEX ON paint USING gin (doc);
CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE INDEX ON paint USING gin (name gin_trgm_ops);
CREATE TABLE booking (id int PRIMARY KEY, who citext UNIQUE, during int4range, words tsvector, seat int UNIQUE DEFERRABLE,
    EXCLUDE USING gist (during WITH &&));
INSERT INTO booking SELECT i, 'Guest' || i, int4range(10 * i, 10 * i + 5), to_tsvector('simple', 'room r' || i), i FROM generate_series(1, 9) i;
CREATE INDEX ON booking USING gin (words);
CREATE TABLE audit (what text);
CREATE FUNCTION twice(n int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 2 * n';
CREATE FUNCTION twice(h hue) RETURNS text LANGUAGE sql RETURN h::text || h::text;
CREATE INDEX ON booking (twice(id));
ALTER TABLE booking ADD CHECK (twice(id) < 100);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO audit VALUES (TG_OP || ' ' || NEW.id); RETURN NEW; END $$;
CREATE TRIGGER noted AFTER INSERT OR UPDATE ON booking FOR EACH ROW WHEN (NEW.id > 1) EXECUTE FUNCTION note();
CREATE PROCEDURE book(n int) LANGUAGE plpgsql AS $$ BEGIN INSERT INTO booking (id) VALUES (n); END $$;
CALL book(10);
CREATE TABLE reading (at int PRIMARY KEY, value int) PARTITION BY RANGE (at);
CREATE TABLE reading_early PARTITION OF reading FOR VALUES FROM (0) TO (10);
CREATE TABLE reading_rest PARTITION OF reading DEFAULT;
CREATE INDEX ON reading (value);
INSERT INTO reading SELECT i, i * i FROM generate_series(1, 15) i;
CREATE VIEW high AS SELECT * FROM reading WHERE value > 100 WITH CHECK OPTION;
CREATE MATERIALIZED VIEW per_hue AS SELECT hue, count(*) AS n FROM paint GROUP BY hue;
CREATE UNIQUE INDEX ON per_hue (hue);
CREATE MATERIALIZED VIEW later AS SELECT id FROM paint WITH NO DATA;
DELETE FROM paint WHERE id = 20;
ALTER DATABASE cairn SET work_mem = '7MB';
