-- The source database of test_import_postgres.sh.
CREATE ROLE staff;
CREATE ROLE app LOGIN IN ROLE staff;
CREATE TYPE mood AS ENUM ('good', 'bad');
CREATE TABLE account (id serial PRIMARY KEY, code int UNIQUE, body text, n int DEFAULT 0,
    twice int GENERATED ALWAYS AS (n * 2) STORED);
ALTER TABLE account ALTER body SET STORAGE EXTERNAL, OWNER TO app;
INSERT INTO account (code, body) SELECT i, repeat(md5(i::text), 300) FROM generate_series(1, 200) i;
CREATE TABLE entry (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    account int REFERENCES account ON UPDATE CASCADE);
CREATE TABLE "odd ""name'; %s" ("a b" text, k char(3), m mood[], j jsonb, b bytea, f float8,
    t timestamptz, i interval, bits bit(3), place box, serial int GENERATED ALWAYS AS IDENTITY,
    PRIMARY KEY (k, "a b"));
CREATE TABLE keyless (n numeric, j json);
CREATE TABLE part (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
CREATE TABLE part_low PARTITION OF part FOR VALUES FROM (MINVALUE) TO (0);
CREATE TABLE part_high PARTITION OF part DEFAULT;
ALTER TABLE part_high REPLICA IDENTITY FULL;
CREATE INDEX ON part (v);
CREATE TABLE emptied (id int NOT NULL UNIQUE);
ALTER TABLE emptied REPLICA IDENTITY USING INDEX emptied_id_key;
CREATE TABLE hashed (id smallint PRIMARY KEY, a bigint, b bigint, v varchar(9), c char(3), p bpchar);
INSERT INTO hashed VALUES (1, 1, NULL, 'ü', 'a', 'a'), (2, -5000000000, 0, '', NULL, NULL);
SELECT format('CREATE TABLE %1$s (LIKE hashed INCLUDING ALL); INSERT INTO %1$s TABLE hashed', name)
    FROM unnest('{rows_swapped,columns_swapped,halves_swapped,nulled,spaced}'::text[]) name \gexec
CREATE SEQUENCE unused;
ALTER SEQUENCE unused RESTART 77;
CREATE TABLE no_columns ();
ALTER TABLE no_columns REPLICA IDENTITY FULL;
INSERT INTO no_columns DEFAULT VALUES;
CREATE TABLE booking (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
INSERT INTO booking VALUES (1, int4range(1, 2)), (2, int4range(2, 3));
CREATE MATERIALIZED VIEW total AS SELECT count(*), timestamptz '2024-01-01 20:00+00'::date::text AS day FROM account;
CREATE FUNCTION add_entry() RETURNS trigger LANGUAGE plpgsql AS $$
-- TOC entry 1 (class 1259 OID 1)

BEGIN INSERT INTO public.entry (account) VALUES (NEW.id); RETURN NULL; END $$;
CREATE TRIGGER add_entry AFTER UPDATE OF n ON account FOR EACH ROW EXECUTE FUNCTION add_entry();

-- One missing extension is the cause of all these failures.
CREATE EXTENSION seg;
CREATE TABLE measure (id serial PRIMARY KEY, s seg);
CREATE VIEW measures AS SELECT * FROM measure;

-- Makes every kind of change.
CREATE SEQUENCE round;
CREATE PROCEDURE change() LANGUAGE plpgsql AS $$
DECLARE r int := nextval('round');
BEGIN
    UPDATE account SET n = n + 1 WHERE code < 5;
    UPDATE account SET body = repeat(md5(r::text), 300) WHERE code = 4;
    UPDATE account SET code = -code WHERE code IN (1, 2);
    UPDATE account SET code = 3 + code WHERE code < 0;
    UPDATE account SET id = -id WHERE code = 3;
    DELETE FROM account WHERE code = 200;
    INSERT INTO account (id, code) VALUES (200, 200);
    INSERT INTO "odd ""name'; %s" VALUES (E'ü\\"''{,}\n' || r, 'a', '{good,NULL}', '{"a": "\""}',
        '\x00ff', r / 7.0, now(), '-1 day 2 s', '101', '(1,2),(3,4)');
    UPDATE "odd ""name'; %s" SET serial = DEFAULT, j = NULL WHERE serial % 3 = 0;
    DELETE FROM keyless WHERE ctid = (SELECT min(ctid) FROM keyless WHERE n::text = '1.00');
    UPDATE keyless SET n = 2 WHERE n IS NULL;
    INSERT INTO keyless VALUES (1.0, '{}'), (1.00, '{}'), (1.00, '{}'), (NULL, NULL);
    INSERT INTO part VALUES (r, 'NULL');
    UPDATE part SET v = '' WHERE id = r - 1;
    UPDATE part SET id = -id WHERE id = r - 2;
    INSERT INTO emptied VALUES (r);
    UPDATE emptied SET id = -id;
    INSERT INTO no_columns DEFAULT VALUES;
    UPDATE booking SET during = int4range(r + 2, r + 3) WHERE id = 2;
    UPDATE booking SET during = int4range(r + 1, r + 2) WHERE id = 1;
END $$;
