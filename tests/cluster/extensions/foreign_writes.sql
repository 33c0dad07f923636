-- The statements of test_foreign_writes.sh. The variables remote, port, dbname and user describe the
-- foreign server, and local is the URL of the server under test.
\set QUIET on
\connect :remote
SET client_min_messages = warning;
DROP SCHEMA IF EXISTS far CASCADE;
CREATE SCHEMA far;
SET search_path = far;
CREATE TABLE item (id int PRIMARY KEY, "Odd ""name" text, amount numeric(8, 2) CHECK (amount >= 0));
CREATE TABLE keyless (a int, b text);
CREATE TABLE parted (k int, v text) PARTITION BY LIST (k);
CREATE TABLE parted_1 PARTITION OF parted FOR VALUES IN (1);
CREATE TABLE parted_2 PARTITION OF parted FOR VALUES IN (2);
CREATE TABLE keyed (id int PRIMARY KEY, v text);
CREATE TABLE keyed_child (PRIMARY KEY (id)) INHERITS (keyed);
CREATE TABLE computed (a int, twice int GENERATED ALWAYS AS (a * 2) STORED, note text);
CREATE TABLE changed (a int, b text);
CREATE TABLE part (v text, k int);
CREATE TABLE typed (d date, t timestamptz, i interval, f float8, b bytea, j jsonb, a text[], u uuid);
CREATE TABLE batches (n bigint);
CREATE VIEW shown AS SELECT * FROM keyless;
CREATE FUNCTION change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN IF NEW.a = 0 THEN RETURN NULL; END IF; NEW.a := NEW.a + 100; RETURN NEW; END $$;
CREATE TRIGGER change BEFORE INSERT OR UPDATE ON changed FOR EACH ROW EXECUTE FUNCTION change();
CREATE FUNCTION count_batch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO far.batches SELECT count(*) FROM added; RETURN NULL; END $$;
CREATE TRIGGER count_batch AFTER INSERT ON keyless REFERENCING NEW TABLE AS added
    EXECUTE FUNCTION count_batch();
INSERT INTO keyed VALUES (1, 'parent');
INSERT INTO keyed_child VALUES (1, 'child');

\connect :local
SET client_min_messages = warning;
DROP SCHEMA IF EXISTS near CASCADE;
DROP SERVER IF EXISTS s CASCADE;
CREATE EXTENSION IF NOT EXISTS postgres_fdw;
CREATE SCHEMA near;
SET search_path = near;
CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port :'port', dbname :'dbname');
CREATE USER MAPPING FOR CURRENT_USER SERVER s OPTIONS (user :'user');
CREATE FOREIGN TABLE item (gone int, id int NOT NULL, name text OPTIONS (column_name 'Odd "name') DEFAULT 'none',
    amount numeric(8, 2)) SERVER s OPTIONS (schema_name 'far');
ALTER FOREIGN TABLE item DROP gone;
CREATE FOREIGN TABLE keyless (a int CHECK (a > 0), b text NOT NULL) SERVER s OPTIONS (schema_name 'far', batch_size '4');
CREATE FOREIGN TABLE parted (k int, v text) SERVER s OPTIONS (schema_name 'far');
CREATE FOREIGN TABLE keyed (id int, v text) SERVER s OPTIONS (schema_name 'far');
CREATE FOREIGN TABLE computed (a int, twice int GENERATED ALWAYS AS (a * 2) STORED, note text) SERVER s OPTIONS (schema_name 'far');
CREATE FOREIGN TABLE changed (a int, b text) SERVER s OPTIONS (schema_name 'far');
CREATE FOREIGN TABLE typed (d date, t timestamptz, i interval, f float8, b bytea, j jsonb, a text[], u uuid) SERVER s OPTIONS (schema_name 'far');
CREATE FOREIGN TABLE batches (n bigint) SERVER s OPTIONS (schema_name 'far');
CREATE FOREIGN TABLE shown (a int, b text) SERVER s OPTIONS (schema_name 'far');
CREATE TABLE here (id int PRIMARY KEY, v text);
INSERT INTO here VALUES (1, 'one'), (2, 'two'), (3, 'three');
CREATE FUNCTION is_local(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE WARNING '% % % % %', TG_WHEN, TG_LEVEL, TG_OP, OLD, NEW;
    IF TG_LEVEL = 'STATEMENT' OR TG_WHEN = 'AFTER' THEN RETURN NULL; END IF;
    IF TG_OP = 'DELETE' THEN RETURN CASE WHEN OLD.b NOT LIKE 'keep%' THEN OLD END; END IF;
    NEW.b := NEW.b || '!';
    RETURN CASE WHEN NEW.a <> 7 THEN NEW END;
END $$;
\set QUIET off
\set VERBOSITY sqlstate

\echo INSERT
INSERT INTO item VALUES (1, 'it''s \ $1', 1.5), (2, NULL, NULL), (3, '', 3);
INSERT INTO item (id) VALUES (4) RETURNING *, id + 1;
INSERT INTO item VALUES (5), (1);
INSERT INTO item VALUES (5), (1), (6) ON CONFLICT DO NOTHING RETURNING id;
INSERT INTO item VALUES (1), (7) ON CONFLICT DO NOTHING RETURNING 1;
INSERT INTO item VALUES (1), (8) ON CONFLICT DO NOTHING;
INSERT INTO item VALUES (1) ON CONFLICT (id) DO UPDATE SET amount = 0;
INSERT INTO item VALUES (9, 'negative', -1);
INSERT INTO item SELECT id + 10, name, amount FROM item WHERE id < 3;
INSERT INTO keyless SELECT g, 'same' FROM generate_series(1, 10) g;
SELECT max(n) BETWEEN 2 AND 4, sum(n) FROM batches;
INSERT INTO keyless VALUES (-1, NULL), (1, 'same');
COPY item (id, amount) FROM STDIN;
20	2
21	\N
\.
COPY item (id) FROM STDIN;
22
20
\.
SELECT * FROM item ORDER BY id;

\echo UPDATE and DELETE
UPDATE item SET name = 'set', id = id + 100 WHERE id = 20 RETURNING *;
UPDATE item SET amount = amount * 2 WHERE is_local(id) = 1 RETURNING name, amount;
UPDATE item SET name = h.v FROM here h WHERE h.id = item.id AND h.id = 2 RETURNING item.id, h.v, name;
UPDATE item SET amount = coalesce(amount, 0) + 1 FROM here h WHERE item.id = 3;
UPDATE item SET name = (SELECT max(v) FROM here) WHERE id = 4 RETURNING name;
UPDATE item SET name = DEFAULT, amount = NULL WHERE id = 11 RETURNING 1;
UPDATE item SET amount = -1 WHERE is_local(id) = 3;
UPDATE item SET name = 'nobody' WHERE false;
DELETE FROM item WHERE id = 5 RETURNING *;
DELETE FROM item USING here h WHERE item.id = h.id + 5 AND h.id = 1 RETURNING item.id, h.v;
DELETE FROM item WHERE id IN (SELECT id + 5 FROM here);
WITH moved AS (DELETE FROM item WHERE id = 21 RETURNING id) INSERT INTO here SELECT id FROM moved RETURNING id;
WITH moved AS (DELETE FROM here WHERE id = 21 RETURNING id) INSERT INTO item SELECT id FROM moved;
MERGE INTO item USING here h ON h.id = item.id WHEN MATCHED THEN DELETE;
SELECT * FROM item ORDER BY id;
UPDATE keyless SET a = is_local(a) + 1 WHERE b = 'same';
UPDATE shown SET b = 'by view' WHERE a = 11;
DELETE FROM keyless WHERE is_local(a) BETWEEN 3 AND 9;
SELECT * FROM keyless ORDER BY a;
INSERT INTO keyless SELECT g, 'many' FROM generate_series(1, 2500) g;
WITH r AS (UPDATE keyless SET a = a + 1 WHERE b = 'many' RETURNING a) SELECT count(*), sum(a) FROM r;
WITH r AS (DELETE FROM keyless WHERE b = 'many' AND is_local(a) % 2 = 0 RETURNING a) SELECT count(*), sum(a) FROM r;

\echo Generated columns, remote triggers and types
INSERT INTO computed (a) VALUES (1), (2) RETURNING *;
UPDATE computed SET a = a + 10 WHERE a = 1 RETURNING *;
UPDATE computed SET note = 'n' WHERE a = 2 RETURNING *;
INSERT INTO changed VALUES (1, 'a'), (0, 'skipped'), (2, 'keep') RETURNING *;
CREATE VIEW small AS SELECT * FROM changed WHERE a < 150 WITH CHECK OPTION;
INSERT INTO small VALUES (3, 'fits');
INSERT INTO small VALUES (60, 'the server makes it too large');
UPDATE small SET b = 'too large' WHERE a = 101;
SET DateStyle = 'SQL, DMY'; SET IntervalStyle = sql_standard; SET extra_float_digits = -5; SET TimeZone = 'Asia/Kolkata';
INSERT INTO typed VALUES ('02/03/2020', '02/03/2020 04:05', '-1 2:03:04', 0.1::float8 + 0.2, '\x00ff', '{"a": [1]}',
    '{"a b",NULL}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11') RETURNING d, i;
UPDATE typed SET d = '04/05/2021' WHERE d = '02/03/2020';
SET DateStyle = ISO; RESET IntervalStyle; RESET extra_float_digits; SET TimeZone = UTC;
SELECT * FROM typed;

\echo A view uses the mapping of its owner
CREATE ROLE foreign_writer;
CREATE VIEW lent AS SELECT * FROM computed;
GRANT USAGE ON SCHEMA near TO foreign_writer;
GRANT ALL ON lent TO foreign_writer;
SET ROLE foreign_writer;
INSERT INTO lent (a) VALUES (3);
UPDATE lent SET note = 'lent' WHERE a = 3;
SELECT * FROM lent WHERE a = 3;
DELETE FROM computed;
RESET ROLE;
DROP OWNED BY foreign_writer;
DROP ROLE foreign_writer;

\echo Local triggers
CREATE TRIGGER a BEFORE INSERT OR UPDATE OR DELETE ON changed FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER b AFTER INSERT OR UPDATE OR DELETE ON changed FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER c BEFORE INSERT OR UPDATE OR DELETE ON changed EXECUTE FUNCTION tell();
CREATE TRIGGER d AFTER INSERT OR UPDATE OR DELETE ON changed EXECUTE FUNCTION tell();
\set VERBOSITY terse
INSERT INTO changed VALUES (5, 'five'), (7, 'skipped here'), (0, 'skipped there');
UPDATE changed SET a = 6 WHERE a = 105 RETURNING *;
DELETE FROM changed WHERE a = 102;
DELETE FROM changed WHERE a = 106;
\set VERBOSITY sqlstate
SELECT * FROM changed ORDER BY a;

\echo Partitions and inheritance
CREATE TABLE whole (k int, v text) PARTITION BY LIST (k);
CREATE TABLE whole_here PARTITION OF whole FOR VALUES IN (1);
CREATE FOREIGN TABLE part (v text, k int) SERVER s OPTIONS (schema_name 'far');
ALTER TABLE whole ATTACH PARTITION part FOR VALUES IN (2, 3);
INSERT INTO whole VALUES (1, 'a'), (2, 'b'), (1, 'c'), (3, 'd') RETURNING tableoid::regclass, *;
COPY whole FROM STDIN;
2	e
1	f
\.
UPDATE whole SET v = upper(v) WHERE v IN ('a', 'b');
UPDATE whole SET k = 3 WHERE v = 'c' AND k = 1 RETURNING *;
DELETE FROM whole WHERE v IN ('e', 'f');
SELECT tableoid::regclass, * FROM whole ORDER BY k, v FOR UPDATE;
CREATE TABLE ancestor (a int);
ALTER FOREIGN TABLE keyless INHERIT ancestor;
INSERT INTO ancestor VALUES (2);
UPDATE ancestor SET a = 20000 WHERE a = 2;
SELECT count(*) FROM ancestor WHERE a = 20000;

\echo Transactions
BEGIN;
INSERT INTO item VALUES (30);
SAVEPOINT a;
INSERT INTO item VALUES (31);
SAVEPOINT b;
INSERT INTO item VALUES (32);
RELEASE b;
INSERT INTO item VALUES (30);
ROLLBACK TO a;
INSERT INTO item VALUES (33);
ROLLBACK TO a;
INSERT INTO item VALUES (34);
DO $$ BEGIN
    FOR i IN 33..36 LOOP
        BEGIN INSERT INTO item VALUES (i + 10); INSERT INTO item VALUES (i);
        EXCEPTION WHEN unique_violation THEN NULL; END;
    END LOOP;
END $$;
SELECT i.id, h.v FROM item i JOIN here h USING (id) ORDER BY 1 FOR UPDATE;
COMMIT;
BEGIN; INSERT INTO item VALUES (50); ROLLBACK;
WITH far AS (INSERT INTO item VALUES (51)) INSERT INTO here VALUES (1);
CREATE TABLE late (id int UNIQUE DEFERRABLE INITIALLY DEFERRED);
BEGIN; INSERT INTO item VALUES (52); INSERT INTO late VALUES (1), (1); COMMIT;
BEGIN; INSERT INTO item VALUES (53); PREPARE TRANSACTION 'p';
BEGIN READ ONLY; INSERT INTO item VALUES (54); ROLLBACK;
BEGIN READ ONLY; DELETE FROM item; ROLLBACK;
BEGIN READ ONLY; TRUNCATE item; ROLLBACK;
BEGIN READ ONLY; SELECT * FROM item FOR UPDATE; ROLLBACK;
SELECT id FROM item WHERE id BETWEEN 30 AND 99 ORDER BY id;

\echo Options and TRUNCATE
ALTER SERVER s OPTIONS (updatable 'false', truncatable 'false');
INSERT INTO item VALUES (60);
UPDATE item SET id = 0 WHERE id = 61;
DELETE FROM item WHERE is_local(id) = 61;
INSERT INTO whole VALUES (1, 'local');
INSERT INTO whole VALUES (2, 'foreign');
TRUNCATE item;
SELECT is_insertable_into FROM information_schema.tables WHERE table_schema = 'near' AND table_name = 'item';
ALTER FOREIGN TABLE item OPTIONS (updatable 'true');
INSERT INTO item VALUES (60);
SELECT pg_relation_is_updatable('item'::regclass, false), pg_relation_is_updatable('part'::regclass, false);
ALTER SERVER s OPTIONS (DROP updatable, DROP truncatable);
BEGIN; TRUNCATE item; SELECT count(*) FROM item; ROLLBACK;
SELECT count(*) FROM item;
TRUNCATE item, whole, here;
SELECT (SELECT count(*) FROM item), (SELECT count(*) FROM whole), (SELECT count(*) FROM here);

\if :checks_identity
\echo Rows with equal ctids
INSERT INTO parted VALUES (1, 'first'), (2, 'second');
UPDATE parted SET v = v || '!' WHERE is_local(k) = 1;
SELECT * FROM parted ORDER BY k;
UPDATE parted SET k = is_local(3 - k);
DELETE FROM parted WHERE is_local(k) = 1 RETURNING *;
SELECT * FROM parted;
DELETE FROM keyed WHERE is_local(length(v)) = 5;
SELECT * FROM keyed;
\endif
