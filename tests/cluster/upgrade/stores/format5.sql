CREATE EXTENSION unaccent;
CREATE TEXT SEARCH CONFIGURATION plain_french (COPY = french);
ALTER TEXT SEARCH CONFIGURATION plain_french ALTER MAPPING FOR word WITH unaccent, french_stem;
CREATE TABLE page (id int PRIMARY KEY, book int, body text, scan oid, seen pg_snapshot, place tid);
CREATE INDEX ON page USING gin (to_tsvector('plain_french', body));
CREATE STATISTICS page_book ON id, book FROM page;
INSERT INTO page SELECT i, i / 100, (ARRAY['les hôtels fermés', 'une forêt'])[1 + i % 2], NULL, '10:20:14', '(1,2)'
    FROM generate_series(1, 1000) i;
UPDATE page SET scan = lo_from_bytea(0, convert_to(repeat('ink ', 5000), 'UTF8')) WHERE id = 1;
CREATE ROLE reader;
DO $$ BEGIN EXECUTE format('GRANT SELECT ON LARGE OBJECT %s TO reader', (SELECT scan FROM page WHERE id = 1)); END $$;
CREATE TABLE adopted (id int PRIMARY KEY, line text);
INSERT INTO adopted SELECT i, repeat('-', 1000) FROM generate_series(1, 8000) i;
SELECT count(*) FROM adopted;
SELECT pg_sleep(1);
