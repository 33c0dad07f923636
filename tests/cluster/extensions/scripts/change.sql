-- Creates, updates and alters the extensions of files.txt.
CREATE ROLE clerk; CREATE ROLE visitor;
CREATE SCHEMA "My Shop"; CREATE SCHEMA "it's"; CREATE SCHEMA kit; CREATE SCHEMA desk AUTHORIZATION clerk;
CREATE TABLE mine (id serial); CREATE VIEW my_view AS SELECT 1 AS a;
CREATE FUNCTION mine() RETURNS int RETURN 1; CREATE COLLATION mine FROM "C";

-- A failure leaves nothing behind.
SELECT format('CREATE EXTENSION bad VERSION %L', version) FROM pg_available_extension_versions WHERE name = 'bad' ORDER BY 1 \gexec
DO $$ BEGIN CREATE EXTENSION bad VERSION late; EXCEPTION WHEN undefined_column THEN CREATE TABLE no_member (); END $$;
BEGIN; SAVEPOINT s; CREATE EXTENSION tools; SHOW search_path; ROLLBACK TO s; COMMIT;
CREATE EXTENSION hen CASCADE;
CREATE EXTENSION shop;
CREATE EXTENSION shop VERSION '1.3' CASCADE;
CREATE EXTENSION shop SCHEMA "it's" CASCADE;
CREATE EXTENSION tools SCHEMA nowhere;
CREATE EXTENSION tools VERSION '1--2';
CREATE EXTENSION vault SCHEMA kit;
CREATE EXTENSION maze;
CREATE EXTENSION maze VERSION old;
SELECT pg_extension_config_dump('mine', '');
SELECT extname, to_regnamespace('bad'), to_regrole('debris'), to_regproc('plus'), current_setting('work_mem') = '777kB',
    current_setting('search_path'), current_setting('check_function_bodies') FROM pg_extension;

-- The parameters superuser and trusted.
SET ROLE clerk;
CREATE EXTENSION maze VERSION a SCHEMA desk;
CREATE EXTENSION vault;
CREATE EXTENSION hstore SCHEMA desk;
CREATE EXTENSION tools SCHEMA kit;
CREATE EXTENSION tools SCHEMA desk;
SELECT proowner::regrole FROM pg_proc WHERE proname = 'plus';
ALTER EXTENSION tools ADD TABLE mine;
RESET ROLE; DROP OWNED BY clerk; GRANT CREATE ON DATABASE origin TO clerk; SET ROLE clerk;
CREATE EXTENSION vault VERSION '2';
SELECT current_user;
CREATE EXTENSION vault;
SELECT current_user;
TABLE vault.who;
SET ROLE visitor; DROP EXTENSION vault; ALTER EXTENSION vault UPDATE; RESET ROLE;
TABLE vault.who;
SET ROLE clerk; DROP EXTENSION vault; RESET ROLE;

-- Versions.
SELECT * FROM pg_extension_update_paths('maze') ORDER BY 1, 2;
CREATE EXTENSION maze VERSION e; TABLE steps;
ALTER EXTENSION maze UPDATE TO b; ALTER EXTENSION maze UPDATE TO c; DROP EXTENSION maze;
CREATE EXTENSION latin; TABLE latin; DROP EXTENSION latin;
CREATE EXTENSION shop VERSION '1.0' SCHEMA "My Shop" CASCADE;
CREATE EXTENSION shop; CREATE EXTENSION IF NOT EXISTS shop;
INSERT INTO "My Shop".rate (name, cost) VALUES ('gold', 9); INSERT INTO "My Shop".alias VALUES ('best', 2);
CREATE VIEW blocker AS SELECT "My Shop".retired();
ALTER EXTENSION shop UPDATE TO '1.1';
DROP VIEW blocker;
ALTER EXTENSION shop UPDATE;
SELECT "My Shop".total();
CREATE EXTENSION tools;
ALTER EXTENSION shop UPDATE; ALTER EXTENSION shop UPDATE; ALTER EXTENSION shop UPDATE TO '1.3';
REVOKE SELECT ON "My Shop".rate FROM clerk; GRANT EXECUTE ON FUNCTION "My Shop".total TO visitor;

-- Members.
CREATE EXTENSION spans VERSION '1'; ALTER EXTENSION spans SET SCHEMA kit; SELECT '{[1,2)}'::kit.span_multirange; DROP EXTENSION spans;
ALTER EXTENSION shop SET SCHEMA kit;
ALTER TABLE counter SET SCHEMA vault; ALTER EXTENSION tools SET SCHEMA kit; ALTER TABLE vault.counter SET SCHEMA public;
CREATE TABLE kit.counter (); ALTER EXTENSION tools SET SCHEMA kit; DROP TABLE kit.counter;
ALTER EXTENSION tools SET SCHEMA kit;
SELECT format(command, member) FROM unnest(ARRAY['FUNCTION kit.plus', 'AGGREGATE kit.add_up(int)', 'OPERATOR kit.### (int, int)',
    'TYPE kit.pair', 'CAST (kit.pair AS int)', 'COLLATION kit.bytes', 'TEXT SEARCH DICTIONARY kit.words', 'TABLE kit.counter',
    'DOMAIN "My Shop".price', 'VIEW "My Shop".names', 'MATERIALIZED VIEW "My Shop".three', 'SCHEMA shop_private',
    'SEQUENCE "My Shop".rate_id_seq']) member, unnest(ARRAY['DROP %s CASCADE', 'ALTER EXTENSION shop ADD %s',
    'ALTER EXTENSION tools DROP %s', 'ALTER EXTENSION tools ADD %s']) WITH ORDINALITY c (command, n) ORDER BY member, n \gexec
ALTER EXTENSION tools ADD SCHEMA kit; ALTER EXTENSION tools ADD INDEX kit.counter_pkey; ALTER EXTENSION tools ADD VIEW mine;
BEGIN; ALTER EXTENSION shop DROP TABLE "My Shop".alias; SELECT extcondition FROM pg_extension WHERE extname = 'shop'; ROLLBACK;
CREATE TABLE orders (id int DEFAULT kit.plus(1, 1), size "My Shop".size, rate int REFERENCES "My Shop".rate);
CREATE INDEX ON orders (kit.plus(id, 1));
INSERT INTO orders VALUES (DEFAULT, 'large', 2);
