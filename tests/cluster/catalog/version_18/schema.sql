-- Objects of every kind that pg_dump and psql know, for test_version_18.sh.
CREATE ROLE shop_owner;
CREATE ROLE shop_reader NOINHERIT;
CREATE ROLE shop_clerk LOGIN CONNECTION LIMIT 5 VALID UNTIL '2040-01-01 00:00+00';
GRANT shop_reader TO shop_clerk WITH INHERIT FALSE;
GRANT shop_owner TO shop_clerk WITH ADMIN TRUE, SET FALSE;
GRANT shop_owner TO shop_reader WITH INHERIT TRUE;
GRANT pg_monitor TO shop_reader;
ALTER ROLE shop_clerk SET work_mem = '8MB';
COMMENT ON ROLE shop_clerk IS 'sells';

CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION btree_gist;
CREATE SCHEMA shop AUTHORIZATION shop_owner;
SET search_path = shop, public;
CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE COLLATION bytes (locale = 'C');
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE address AS (street text COLLATE "C", zip int);
CREATE DOMAIN price AS numeric(10, 2) NOT NULL DEFAULT 1 CHECK (VALUE > 0);
CREATE TEXT SEARCH DICTIONARY plain (TEMPLATE = simple);
CREATE TEXT SEARCH CONFIGURATION words (COPY = english);
CREATE SEQUENCE ticket AS int START 10 INCREMENT 5 CYCLE;
CREATE SEQUENCE unused START 7;

CREATE TABLE author (
    id serial PRIMARY KEY, name varchar(20) COLLATE caseless NOT NULL UNIQUE, mail citext, home address,
    mood mood DEFAULT 'glad', born timestamptz, tags text[], doc jsonb DEFAULT '{}', raw json,
    "system_user" text CHECK ("system_user" <> ''), "json_value" int) WITH (fillfactor = 80);
CREATE TABLE book (
    id bigint GENERATED ALWAYS AS IDENTITY (START 5) PRIMARY KEY,
    author int REFERENCES author ON DELETE SET NULL (author) DEFERRABLE, title text NOT NULL, price price,
    gross numeric GENERATED ALWAYS AS (price * 1.2) STORED, ticket int DEFAULT nextval('ticket'),
    UNIQUE NULLS NOT DISTINCT (title, author));
CREATE INDEX ON book (lower(title) DESC) INCLUDE (price) WHERE price > 5;
CREATE INDEX ON book USING gin (title gin_trgm_ops);
CREATE INDEX ON author ("system_user");
CREATE STATISTICS pairs ON author, title FROM book;
ALTER TABLE book REPLICA IDENTITY FULL, CLUSTER ON book_pkey, OWNER TO shop_owner;
ALTER TABLE book ADD CONSTRAINT short CHECK (length(title) < 99) NOT VALID;
CREATE TABLE loan (book bigint, during daterange, EXCLUDE USING gist (book WITH =, during WITH &&));
CREATE TABLE sale (day date, book bigint REFERENCES book, n int NOT NULL, PRIMARY KEY (day, book)) PARTITION BY RANGE (day);
CREATE TABLE sale_old PARTITION OF sale FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE sale_rest PARTITION OF sale DEFAULT;
CREATE INDEX ON sale (n);
CREATE TABLE note (id int NOT NULL, body text CHECK (body <> ''));
CREATE TABLE urgent_note (due date) INHERITS (note);
CREATE TABLE branch OF address;

CREATE VIEW cheap WITH (security_barrier) AS SELECT id, title FROM book WHERE price < 10 WITH CHECK OPTION;
CREATE VIEW swapped AS SELECT DISTINCT ON (b.id) b.title AS id, b.id AS title FROM book b ORDER BY b.id, b.price;
CREATE VIEW counted AS SELECT name, "system_user", "json_value", (home).zip, (SELECT count(*) FROM book WHERE author = a.id) FROM author a;
CREATE VIEW joined AS SELECT name, title FROM author a JOIN book ON author = a.id;
CREATE VIEW united AS SELECT id FROM note UNION SELECT id FROM author;
CREATE VIEW ranked AS WITH s AS (SELECT n FROM sale) SELECT n, rank() OVER (ORDER BY n) FROM s;
CREATE VIEW nested AS SELECT id FROM (SELECT id FROM note);
CREATE VIEW locales AS SELECT datname, datlocprovider FROM pg_database;
CREATE VIEW parsed AS SELECT JSON_VALUE(doc, '$.a' RETURNING int), raw IS JSON OBJECT AS is_object, JSON_OBJECT('id': id) FROM author;

CREATE FUNCTION score(m mood, "json" json DEFAULT NULL, "json_table" int DEFAULT 1) RETURNS int IMMUTABLE LANGUAGE sql
    SET work_mem = '1MB' AS $$ SELECT 1 AS json_value $$;
CREATE FUNCTION titles(who int) RETURNS TABLE (title text) STABLE BEGIN ATOMIC SELECT title FROM book WHERE author = who; END;
CREATE FUNCTION plus(a int, b int) RETURNS int IMMUTABLE STRICT RETURN a + b;
CREATE FUNCTION zip(address) RETURNS int LANGUAGE sql AS 'SELECT $1.zip';
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE FUNCTION watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE PROCEDURE tidy(INOUT n int) LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN n := 0; END';
CREATE AGGREGATE total(int) (SFUNC = plus, STYPE = int, INITCOND = '0');
CREATE OPERATOR ### (FUNCTION = plus, LEFTARG = int, RIGHTARG = int);
CREATE CAST (address AS int) WITH FUNCTION zip;
CREATE TRIGGER keep BEFORE UPDATE OF title ON book FOR EACH ROW WHEN (OLD.price > 1) EXECUTE FUNCTION keep();
CREATE TRIGGER keep AFTER INSERT ON sale FOR EACH ROW EXECUTE FUNCTION keep();
CREATE EVENT TRIGGER watch ON sql_drop WHEN TAG IN ('DROP VIEW') EXECUTE FUNCTION watch();
CREATE RULE stay AS ON DELETE TO loan DO INSTEAD NOTHING;
ALTER TABLE book ENABLE ROW LEVEL SECURITY;
CREATE POLICY known ON book TO shop_reader USING (author IN (SELECT id FROM author));
GRANT ALL ON author TO shop_clerk;
GRANT SELECT (title), INSERT ON book TO shop_reader WITH GRANT OPTION;
GRANT USAGE ON SEQUENCE ticket TO shop_clerk;
REVOKE EXECUTE ON PROCEDURE tidy FROM PUBLIC;
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO shop_reader;
COMMENT ON TABLE book IS 'for sale';
COMMENT ON COLUMN book.title IS 'on the cover';
COMMENT ON CONSTRAINT short ON book IS 'fits';

CREATE TABLE room (id int4range, during daterange, PRIMARY KEY (id, during WITHOUT OVERLAPS));
CREATE TABLE stay (
    id uuid DEFAULT uuidv7(), room int4range, during daterange, guest int REFERENCES author NOT ENFORCED,
    nights int CONSTRAINT counted NOT NULL CHECK (nights > 0) NOT ENFORCED, hours int GENERATED ALWAYS AS (nights * 24),
    rest interval DEFAULT 'infinity' NOT NULL NO INHERIT, label text COLLATE pg_c_utf8, who text DEFAULT SYSTEM_USER,
    FOREIGN KEY (room, PERIOD during) REFERENCES room (id, PERIOD during));
INSERT INTO room VALUES ('[1,2)', '[2020-01-01,)');
INSERT INTO stay VALUES (NULL, '[1,2)', '[2021-01-01,2021-01-03)', 99, -1, DEFAULT, DEFAULT, NULL, NULL);
ALTER TABLE stay ADD CONSTRAINT labeled NOT NULL label NOT VALID, ALTER label SET STORAGE EXTERNAL, ALTER nights SET STATISTICS 50;
COMMENT ON CONSTRAINT counted ON stay IS 'is needed';
GRANT MAINTAIN ON stay TO shop_reader;
CREATE COLLATION fast (provider = builtin, locale = 'PG_UNICODE_FAST');
CREATE DOMAIN code AS text CONSTRAINT given NOT NULL;
COMMENT ON CONSTRAINT given ON DOMAIN code IS 'always';
CREATE TABLE visit (id int GENERATED BY DEFAULT AS IDENTITY) PARTITION BY HASH (id);
CREATE TABLE visit_all PARTITION OF visit FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE VIEW local_times AS SELECT born AT LOCAL AS born, 0x10 + 1_000 AS n FROM author;
CREATE VIEW items AS SELECT j.* FROM author, JSON_TABLE(doc, '$[*]' COLUMNS (n FOR ORDINALITY, a int PATH '$.a')) j;
CREATE FUNCTION prolong() RETURNS int BEGIN ATOMIC UPDATE stay SET nights = 2 RETURNING old.nights; END;
ALTER DEFAULT PRIVILEGES FOR ROLE shop_owner GRANT SELECT ON LARGE OBJECTS TO shop_reader;

INSERT INTO author (name, mail, home, born, tags, raw) VALUES
    ('Ann', 'A@x', ('High St', 1), '1970-01-01 00:00+00', '{a,"b c"}', '{"a": 1}'), ('Bo', NULL, ('Low St', 2), NULL, '{}', '[]');
INSERT INTO book (author, title, price) SELECT 1 + (g % 4 = 0)::int, 'title ' || g, g FROM generate_series(1, 200) g;
INSERT INTO sale VALUES ('2019-01-01', 5, 1), ('2021-01-01', 6, 2);
INSERT INTO loan VALUES (5, '[2020-01-01,2020-02-01)'), (6, '[2020-01-01,2020-03-01)');
INSERT INTO urgent_note VALUES (1, E'two\nlines', 'infinity');
CREATE MATERIALIZED VIEW totals AS SELECT author, sum(price) FROM book GROUP BY author;
SELECT lo_from_bytea(70001, 'cover'), lo_create(70002), lo_from_bytea(70003, 'back');
GRANT SELECT ON LARGE OBJECT 70001 TO shop_reader;
COMMENT ON LARGE OBJECT 70001 IS 'a picture';
