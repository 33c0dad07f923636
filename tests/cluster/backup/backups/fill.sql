-- A little of everything that a backup holds. Format 1's was made of this file: it stays as it is.
CREATE ROLE clerk LOGIN;
CREATE SCHEMA shop;
CREATE TABLE shop.customer (id serial PRIMARY KEY, name text NOT NULL UNIQUE, gone int, credit numeric(10,2) CHECK (credit >= 0));
CREATE TABLE shop.orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer int REFERENCES shop.customer, note text,
    twice int GENERATED ALWAYS AS (customer * 2) STORED) WITH (tablets = 5);
CREATE INDEX ON shop.orders (note DESC);
CREATE VIEW shop.busy AS SELECT name, count(*) FROM shop.customer c JOIN shop.orders o ON o.customer = c.id GROUP BY name;
COMMENT ON TABLE shop.orders IS 'what was asked for';
INSERT INTO shop.customer (name, gone, credit) SELECT 'c' || i, i, i / 4.0 FROM generate_series(1, 4) i;
INSERT INTO shop.orders (customer, note) SELECT 1 + i % 3, 'n' || i FROM generate_series(1, 9) i;
ALTER TABLE shop.customer DROP gone, ADD since date DEFAULT '2020-02-02';
CREATE TABLE kinds (n numeric, f float8, b bool, s smallint, u uuid, j jsonb, a text[], i interval, r regclass, long text);
INSERT INTO kinds VALUES (1e40 + 0.5, 'NaN', true, -1, '00000000-0000-0000-0000-000000000001', '{"a": [1]}', '{x,NULL}', '1 mon',
    'shop.orders', repeat('long', 200000));
INSERT INTO kinds DEFAULT VALUES;
CREATE TABLE keyed (k numeric, t text, PRIMARY KEY (k, t));
INSERT INTO keyed VALUES (1.50, ''), (-2, 'b');
CREATE TABLE nothing ();
INSERT INTO nothing DEFAULT VALUES;
CREATE DATABASE other;
\c other
CREATE TABLE bulk AS SELECT i FROM generate_series(1, 3) i;
CREATE INDEX ON bulk (i);
