-- Every way of changing rows, for test_capture.sh. It runs in PostgreSQL and in Cairn.
CREATE TABLE item (id int PRIMARY KEY, code int UNIQUE, note text, price numeric(8, 2), ratio numeric);
INSERT INTO item VALUES (1, 1, 'one', 1.5, 1.50);
INSERT INTO item SELECT g, g, 'many', g, g / 3.0 FROM generate_series(2, 3000) g;
COPY item (id, code) FROM STDIN;
4001	4001
4002	\N
\.
UPDATE item SET note = 'single' WHERE id = 1;
UPDATE item SET price = price + 1;
UPDATE item SET id = id + 10000 WHERE id > 100;
DELETE FROM item WHERE id = 50;
DELETE FROM item WHERE id > 20;
INSERT INTO item VALUES (1, 100), (30, 2), (31, 31), (30, 30), (32, 31) ON CONFLICT DO NOTHING;
INSERT INTO item VALUES (33, 2) ON CONFLICT DO NOTHING;
INSERT INTO item VALUES (2, 0) ON CONFLICT (id) DO UPDATE SET note = 'upsert';
INSERT INTO item VALUES (2, 0) ON CONFLICT (id) DO UPDATE SET note = 'never' WHERE false;
INSERT INTO item SELECT g, g FROM generate_series(10, 60) g
    ON CONFLICT (code) DO UPDATE SET note = 'batch' WHERE item.id % 2 = 0;
MERGE INTO item USING generate_series(55, 65) g ON id = g WHEN MATCHED AND g < 58 THEN DELETE
    WHEN MATCHED THEN UPDATE SET note = 'merged' WHEN NOT MATCHED THEN INSERT VALUES (g, g);
WITH gone AS (DELETE FROM item WHERE id > 60 RETURNING id) INSERT INTO item SELECT id + 100 FROM gone;
SELECT FROM item FOR UPDATE;
INSERT INTO item VALUES (70, 70), (1, 71);

-- A rollback also removes the relation record.
BEGIN;
SAVEPOINT s;
INSERT INTO item VALUES (80);
ROLLBACK TO s;
INSERT INTO item VALUES (81);
ALTER TABLE item DROP note, ADD extra int DEFAULT 7;
UPDATE item SET price = 0 WHERE id IN (1, 81);
DO $$ BEGIN INSERT INTO item VALUES (82); INSERT INTO item VALUES (1); EXCEPTION WHEN others THEN END $$;
SELECT FROM pg_logical_emit_message(true, 'prefix', 'inside');
ALTER TABLE item ALTER extra TYPE text;
CREATE INDEX ON item (price);
COMMIT;
BEGIN;
SELECT FROM pg_logical_emit_message(true, 'prefix', 'lost');
SELECT FROM pg_logical_emit_message(false, 'prefix', 'kept'::bytea);
ROLLBACK;
ALTER TABLE item ALTER extra TYPE bigint USING extra::bigint;

CREATE TABLE child (id int REFERENCES item ON DELETE CASCADE ON UPDATE CASCADE, body text, twice int GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE child REPLICA IDENTITY FULL;
INSERT INTO child SELECT id, repeat('x', 20000) FROM item WHERE id < 5;
UPDATE item SET id = -id WHERE id < 3;
DELETE FROM item WHERE id = 3;
DELETE FROM child;
CREATE FUNCTION follow() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN NEW.price = 9; INSERT INTO child VALUES (4, TG_WHEN); RETURN NEW; END $$;
CREATE TRIGGER early BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION follow();
CREATE TRIGGER late AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION follow();
INSERT INTO item VALUES (90), (91);
CREATE TRIGGER moved AFTER UPDATE ON item FOR EACH ROW EXECUTE FUNCTION follow();
WITH moved AS (UPDATE item SET id = id + 2 WHERE id IN (90, 91) RETURNING id) INSERT INTO child SELECT id FROM moved;
TRUNCATE item RESTART IDENTITY CASCADE;

CREATE TABLE bulk AS SELECT g AS id, -g AS other FROM generate_series(1, 3000) g;
DELETE FROM bulk WHERE id = 1;
ALTER TABLE bulk REPLICA IDENTITY FULL;
DELETE FROM bulk WHERE id > 10;
ALTER TABLE bulk ADD PRIMARY KEY (id), ALTER other SET NOT NULL, ADD UNIQUE (other);
ALTER TABLE bulk REPLICA IDENTITY USING INDEX bulk_other_key;
UPDATE bulk SET id = 100 WHERE id = 2;
UPDATE bulk SET other = 100 WHERE id = 3;
BEGIN;
TRUNCATE bulk;
COPY bulk FROM STDIN;
1	1
\.
COMMIT;

CREATE TABLE tree (id int PRIMARY KEY, note text) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF tree FOR VALUES FROM (0) TO (10);
CREATE TABLE high (note text, id int NOT NULL);
ALTER TABLE tree ATTACH PARTITION high DEFAULT;
INSERT INTO tree VALUES (1, 'a'), (8, 'b'), (20, 'c');
UPDATE tree SET id = id + 5;

-- Ranges that are in the way of no earlier row arrive as updates.
CREATE TABLE shift (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&) WHERE (id > 1));
INSERT INTO shift VALUES (1, '[0,99)'), (2, '[10,12)'), (3, '[20,22)'), (4, NULL), (5, '[30,32)');
UPDATE shift SET during = during + int4range(upper(during), upper(during) + 1);
-- Rows that are written one at a time cannot swap their ranges.
INSERT INTO shift VALUES (2, '[20,22)'), (3, '[10,12)') ON CONFLICT (id) DO UPDATE SET during = excluded.during;
INSERT INTO shift VALUES (2, '[40,42)'), (3, '[10,12)') ON CONFLICT (id) DO UPDATE SET during = excluded.during;
CREATE FUNCTION look() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM FROM shift; RETURN NEW; END $$;
CREATE TRIGGER look BEFORE UPDATE ON shift FOR EACH ROW EXECUTE FUNCTION look();
UPDATE shift SET during = int4range(50 - lower(during), 52 - lower(during)) WHERE id IN (2, 3);
UPDATE shift SET during = int4range(id * 100, id * 100 + 1);

-- A range must be free before another part of the statement takes it.
CREATE TABLE stay (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
INSERT INTO stay VALUES (1, '[1,2)'), (2, '[2,3)'), (3, '[3,4)');
WITH d AS (DELETE FROM stay WHERE id = 1) INSERT INTO stay VALUES (4, '[1,2)');
WITH d AS (DELETE FROM stay WHERE id = 1) UPDATE stay SET during = '[1,2)' WHERE id = 2;
WITH u AS (UPDATE stay SET during = NULL WHERE id = 1) INSERT INTO stay VALUES (4, '[1,2)');
WITH d AS (DELETE FROM stay WHERE id = 1)
    INSERT INTO stay VALUES (2, '[1,2)') ON CONFLICT (id) DO UPDATE SET during = excluded.during;
INSERT INTO stay VALUES (4, '[1,2)'), (1, NULL) ON CONFLICT (id) DO UPDATE SET during = excluded.during;
WITH d AS (DELETE FROM stay WHERE id = 1 RETURNING during) INSERT INTO stay SELECT 4, during FROM d;
WITH i AS (INSERT INTO stay VALUES (5, '[2,3)')) DELETE FROM stay WHERE id = 2;
MERGE INTO stay USING (VALUES (3), (6)) v (n) ON id = n
    WHEN NOT MATCHED THEN INSERT VALUES (n, '[3,4)') WHEN MATCHED THEN DELETE;
MERGE INTO stay USING (VALUES (6), (7)) v (n) ON id = n
    WHEN NOT MATCHED THEN INSERT VALUES (n, '[3,4)') WHEN MATCHED THEN UPDATE SET during = NULL;
CREATE TABLE stays (LIKE stay) PARTITION BY RANGE (id);
ALTER TABLE stays ATTACH PARTITION stay DEFAULT;
WITH d AS (DELETE FROM stays WHERE id = 4) INSERT INTO stays VALUES (8, '[1,2)');
WITH d AS (DELETE FROM stays WHERE id = 4 RETURNING during) INSERT INTO stays SELECT 8, during FROM d;

CREATE TABLE unfinished (id int PRIMARY KEY, size text);
INSERT INTO unfinished VALUES (1, '1'), (2, 'two');
CREATE UNIQUE INDEX CONCURRENTLY ON unfinished ((size::int));
UPDATE unfinished SET size = id * 100;

CREATE TABLE scaled (id numeric PRIMARY KEY);
INSERT INTO scaled VALUES (1.0);
UPDATE scaled SET id = 1.0;
UPDATE scaled SET id = 1.00;

CREATE TEMP TABLE private AS SELECT 1;
CREATE UNLOGGED TABLE unlogged AS SELECT 1;

-- These values are decoded after their types are gone.
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE DOMAIN small AS int;
CREATE TYPE pair AS (m mood, s small, at timestamptz);
CREATE TABLE typed (m mood, ms mood[], p pair, ps pair[], s small, r regclass, t regtype[]);
SET TimeZone = 'Asia/Tokyo';
INSERT INTO typed VALUES ('sad', '{glad,sad,NULL}', '(glad,1,2020-01-01)', '{"(sad,,)"}', 1, 'typed', '{mood,int}');
ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
UPDATE typed SET s = 2;
DROP TABLE typed;
DROP TYPE pair, mood, small;
