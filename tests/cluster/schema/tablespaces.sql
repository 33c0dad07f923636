-- PostgreSQL and Cairn must print the same for this script.
\set VERBOSITY terse
CREATE ROLE keeper; CREATE ROLE stranger; GRANT ALL ON SCHEMA public TO keeper, stranger;
CREATE TABLESPACE pg_mine LOCATION '';
CREATE TABLESPACE one LOCATION 'relative';
CREATE TABLESPACE one OWNER nobody LOCATION '';
CREATE TABLESPACE one LOCATION '' WITH (speed = 1);
CREATE TABLESPACE one LOCATION '' WITH (random_page_cost = fast);
CREATE TABLESPACE one LOCATION '' WITH (random_page_cost = -1);
CREATE TABLESPACE one LOCATION '' WITH (seq_page_cost = 1, seq_page_cost = 2);
BEGIN; CREATE TABLESPACE one LOCATION ''; ROLLBACK;
CREATE TABLESPACE one OWNER keeper LOCATION '' WITH (random_page_cost = 1.5);
CREATE TABLESPACE one LOCATION '';
CREATE TABLESPACE second LOCATION '';
ALTER TABLESPACE second RENAME TO pg_two;
ALTER TABLESPACE second RENAME TO one;
ALTER TABLESPACE second RENAME TO two;
ALTER TABLESPACE two SET (seq_page_cost = 2, effective_io_concurrency = 3);
ALTER TABLESPACE two RESET (seq_page_cost = 2);
ALTER TABLESPACE two RESET (seq_page_cost);
BEGIN; ALTER TABLESPACE two SET (random_page_cost = 9); ROLLBACK;
ALTER TABLESPACE nowhere SET (seq_page_cost = 1);
COMMENT ON TABLESPACE one IS 'the first';
SELECT spcname, spcowner = 'keeper'::regrole, spcoptions, shobj_description(oid, 'pg_tablespace')
FROM pg_tablespace WHERE oid > 1664 ORDER BY 1;
DROP ROLE keeper;

SET ROLE stranger;
CREATE TABLESPACE three LOCATION '';
CREATE TABLE denied (a int) TABLESPACE one;
ALTER TABLESPACE one SET (seq_page_cost = 1);
DROP TABLESPACE one;
SELECT pg_tablespace_size('one');
SET default_tablespace = one;
CREATE TABLE denied (a int);
RESET default_tablespace;
CREATE TABLE granted (a int);
ALTER TABLE granted SET TABLESPACE one;
SET ROLE keeper;
GRANT USAGE ON TABLESPACE one TO stranger;
GRANT CREATE ON TABLESPACE one TO stranger;
SELECT spcacl, has_tablespace_privilege('stranger', oid, 'create'), has_tablespace_privilege('stranger', 'two', 'create')
FROM pg_tablespace WHERE spcname = 'one';
ALTER TABLE ALL IN TABLESPACE pg_default SET TABLESPACE one;
SET ROLE stranger;
ALTER TABLE granted SET TABLESPACE one;
RESET ROLE;

CREATE VIEW placed AS SELECT string_agg(relname || '=' || coalesce(spcname, '-'), ' ' ORDER BY relname)
FROM pg_class c LEFT JOIN pg_tablespace t ON t.oid = reltablespace
WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p', 'm', 'S');
CREATE TABLE item (id serial PRIMARY KEY USING INDEX TABLESPACE one, n int) TABLESPACE one;
CREATE INDEX ON item (n) TABLESPACE one;
CREATE INDEX ON item (n) TABLESPACE nowhere;
INSERT INTO item (n) SELECT generate_series(1, 100);
CREATE TABLE alike (LIKE item);
CREATE TABLE copied TABLESPACE two AS TABLE item;
CREATE MATERIALIZED VIEW total TABLESPACE two AS SELECT sum(n) FROM item;
CREATE TABLE sale (region text, n int) PARTITION BY LIST (region) TABLESPACE one;
CREATE TABLE sale_a PARTITION OF sale FOR VALUES IN ('a');
CREATE TABLE sale_b PARTITION OF sale FOR VALUES IN ('b') TABLESPACE two;
INSERT INTO sale VALUES ('a', 1), ('b', 2);
ALTER TABLE sale SET TABLESPACE pg_default;
CREATE TABLE sale_c PARTITION OF sale FOR VALUES IN ('c');
SET default_tablespace = nowhere;
SET default_tablespace = two;
CREATE TABLE sale_d PARTITION OF sale FOR VALUES IN ('d');
SELECT 1 AS a INTO selected;
RESET default_tablespace;
TABLE placed;
SELECT tablename, tablespace FROM pg_tables WHERE tablename IN ('item', 'alike')
UNION ALL SELECT indexname, tablespace FROM pg_indexes WHERE tablename = 'item'
UNION ALL SELECT matviewname, tablespace FROM pg_matviews ORDER BY 1;
\pset tuples_only off
\d item
\pset tuples_only on
SELECT pg_tablespace_size('one') > 0, pg_tablespace_databases(oid) = (SELECT oid FROM pg_database WHERE datname = current_database())
FROM pg_tablespace WHERE spcname = 'one';

BEGIN; ALTER TABLE item SET TABLESPACE two; INSERT INTO item (n) VALUES (0); TABLE placed; ROLLBACK;
BEGIN; DELETE FROM item WHERE n > 90; ALTER TABLE item SET TABLESPACE two; COMMIT;
ALTER TABLE copied SET TABLESPACE one, SET TABLESPACE pg_default;
ALTER TABLE copied ALTER n TYPE bigint, SET TABLESPACE one, ADD note text;
ALTER MATERIALIZED VIEW total SET TABLESPACE one;
TABLE total;
REFRESH MATERIALIZED VIEW total;
ALTER TABLE placed SET TABLESPACE one;
ALTER TABLE item SET TABLESPACE pg_global;
SELECT (TABLE total), (SELECT sum(n) FROM item), (SELECT sum(n) FROM copied), (SELECT sum(n) FROM sale), * FROM placed;
ALTER TABLE ALL IN TABLESPACE one OWNED BY stranger SET TABLESPACE two NOWAIT;
ALTER TABLE ALL IN TABLESPACE one SET TABLESPACE pg_global;
ALTER TABLE ALL IN TABLESPACE one SET TABLESPACE pg_default;
TABLE placed;
DROP TABLESPACE one;
ALTER MATERIALIZED VIEW ALL IN TABLESPACE one SET TABLESPACE two;
ALTER INDEX ALL IN TABLESPACE one SET TABLESPACE two;
TABLE placed;

CREATE DATABASE far TABLESPACE one;
\set home :DBNAME
\c far
CREATE TABLE plain AS SELECT 1 AS a;
CREATE TABLE apart TABLESPACE two AS SELECT 2 AS a;
\c :home
DROP TABLESPACE one;
CREATE DATABASE twin TEMPLATE far;
BEGIN; ALTER DATABASE far SET TABLESPACE pg_default; ROLLBACK;
ALTER DATABASE far WITH TABLESPACE pg_default CONNECTION LIMIT 5;
ALTER DATABASE far SET TABLESPACE pg_default;
SELECT datname, spcname FROM pg_database JOIN pg_tablespace t ON t.oid = dattablespace WHERE datname IN ('far', 'twin') ORDER BY 1;
\c twin
SELECT tablename, tablespace, (TABLE plain), (TABLE apart) FROM pg_tables WHERE schemaname = 'public' ORDER BY 1;
\c far
SELECT tablename, tablespace, (TABLE plain), (TABLE apart) FROM pg_tables WHERE schemaname = 'public' ORDER BY 1;
\c :home
DROP DATABASE twin;
BEGIN; DROP TABLESPACE one; ROLLBACK;
DROP TABLESPACE pg_default;
DROP TABLESPACE one;
DROP TABLESPACE one;
DROP TABLESPACE IF EXISTS one;
