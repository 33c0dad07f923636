-- Run by release 6ea44e6d on a new store, with other_icu.so preloaded and OTHER_ICU=1f.
-- The copies of the range type, the cast and subtype_diff in `twin` are wrong.
CREATE DATABASE origin;
\c origin
CREATE FUNCTION gap(float8, float8) RETURNS float8 IMMUTABLE LANGUAGE sql RETURN $1 - $2;
CREATE TYPE span AS RANGE (subtype = float8, subtype_diff = gap);
CREATE TYPE wrapped AS (s span);
CREATE TYPE mood AS ENUM ('sad');
CREATE FUNCTION weigh(mood) RETURNS int IMMUTABLE LANGUAGE sql RETURN 7;
CREATE CAST (mood AS int) WITH FUNCTION weigh(mood);
CREATE FUNCTION width(span) RETURNS text LANGUAGE sql AS 'SELECT (upper($1) - lower($1))::text';
CREATE TABLE slot (s span PRIMARY KEY, many span[]);
CREATE TABLE nested (w wrapped);
CREATE VIEW slots AS SELECT s FROM slot;
INSERT INTO slot VALUES ('[1.5,2.5)', ARRAY['[1,2]'::span]);
INSERT INTO nested VALUES (ROW('[0.5,1]'));
\c cairn
-- This uses up so many OIDs that the copy of `span` is taken for a range of float4.
SELECT format('CREATE TYPE padding AS ENUM (%s)', string_agg(quote_literal(i), ',')) FROM generate_series(1, 651) i \gexec
DROP TYPE padding;
CREATE DATABASE twin TEMPLATE origin;
\c twin
INSERT INTO slot VALUES ('[10,20)', ARRAY['[30,40)'::span]);
\c cairn
CREATE TABLE person (name text COLLATE "en-x-icu" PRIMARY KEY, age int);
INSERT INTO person VALUES ('ann', 1), ('bob', 2);
-- Then a backup was restored into a new store under OTHER_ICU=1r, which kept the old keys. There:
--   INSERT INTO person VALUES ('ann', 3);
--   CREATE TABLE sound (name text COLLATE "en-x-icu" PRIMARY KEY); INSERT INTO sound VALUES ('cy');
