-- What the store in e4ac450.tar.gz holds; README.md says how it was made. No table is touched twice on purpose: each `\connect`
-- begins with what the version of that time knew.
CREATE DATABASE other;
CREATE SCHEMA app;

-- Types, keys, indexes, sequences, views
CREATE TABLE kinds (
    id int PRIMARY KEY, b bool, s smallint, i bigint, f real, d double precision, n numeric(12, 3), n_free numeric,
    t text COLLATE "C", v varchar(10), c char(5), day date, tod time, at timestamp, atz timestamptz, span interval, u uuid, raw bytea,
    j json, jb jsonb, ints int[], texts text[]);
INSERT INTO kinds VALUES
    (1, true, -3, 9007199254740993, 1.5, 0.1, 12345.678, 1e30, 'Grüße', 'abc', 'xy', '2024-02-29', '12:34:56.789', '2001-02-03 04:05:06',
     '2001-02-03 04:05:06+00', '1 mon 2 days 03:04:05', '12345678-1234-5678-1234-567812345678', '\x00ff10', '{"a": 1}', '{"b": [1, null]}',
     '{1,NULL,3}', '{a,"b c"}');
INSERT INTO kinds (id) VALUES (2);
CREATE TABLE app.customers (id serial PRIMARY KEY, name text NOT NULL UNIQUE, since date DEFAULT '2024-01-01');
CREATE TABLE app.orders (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer int NOT NULL REFERENCES app.customers ON DELETE CASCADE,
    total numeric(10, 2) CHECK (total >= 0), taxed numeric GENERATED ALWAYS AS (total * 1.2) STORED);
CREATE INDEX orders_customer ON app.orders (customer, total DESC) INCLUDE (taxed);
INSERT INTO app.customers (name) VALUES ('Ada'), ('Grace'), ('Edsger');
INSERT INTO app.orders (customer, total) SELECT 1 + g % 3, g FROM generate_series(1, 30) g;
CREATE VIEW app.sums AS SELECT name, sum(total) AS total FROM app.customers c JOIN app.orders o ON o.customer = c.id GROUP BY name;
CREATE SEQUENCE tickets START 100 INCREMENT 10;
SELECT nextval('tickets');
CREATE TABLE keyless (a int, b text) WITH (tablets = 3);
INSERT INTO keyless SELECT g, 'row ' || g FROM generate_series(1, 50) g;
ALTER TABLE keyless ADD COLUMN c int DEFAULT 5;
DELETE FROM keyless WHERE a > 40;

-- Filled and then changed by one transaction: the tablets were left behind their tables
BEGIN;
CREATE TABLE indexed_later (id int PRIMARY KEY, v int);
INSERT INTO indexed_later VALUES (1, 1), (2, 2);
CREATE INDEX indexed_later_v ON indexed_later (v);
COMMIT;
BEGIN;
CREATE TABLE widened_later (id int, v text);
INSERT INTO widened_later VALUES (1, 'a'), (2, 'b');
ALTER TABLE widened_later ADD COLUMN w int DEFAULT 7;
ALTER TABLE widened_later DROP COLUMN v;
COMMIT;
CREATE TABLE retyped (a int PRIMARY KEY, b int UNIQUE);
INSERT INTO retyped VALUES (1, 1), (2, 2);
ALTER TABLE retyped ALTER b TYPE text, ADD c int;
CREATE TABLE keyed_later (a int, b int) WITH (tablets = 3);
BEGIN;
TRUNCATE keyed_later;
INSERT INTO keyed_later VALUES (1, 1), (2, 2);
ALTER TABLE keyed_later ADD PRIMARY KEY (a);
ALTER TABLE keyed_later ADD c int DEFAULT 7;
COMMIT;
-- The other way round: the tablet is ahead of its table
BEGIN;
CREATE TABLE taken_back (a int);
SAVEPOINT s;
ALTER TABLE taken_back ADD b int;
INSERT INTO taken_back VALUES (1, 1);
ROLLBACK TO s;
INSERT INTO taken_back VALUES (2);
COMMIT;

\connect other
CREATE TABLE same_name (id int PRIMARY KEY, v text);
INSERT INTO same_name VALUES (1, 'in other');
BEGIN;
CREATE TABLE "Odd ""name" (id int PRIMARY KEY, v int);
INSERT INTO "Odd ""name" VALUES (1, 1);
CREATE INDEX ON "Odd ""name" (v);
COMMIT;
