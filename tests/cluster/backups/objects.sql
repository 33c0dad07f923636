-- Objects of level 6, some used by older ones than themselves.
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
