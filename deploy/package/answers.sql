-- Every artifact of a release must print answers.txt for these statements. Each answer depends on a library
-- or a data file that the artifact has to bring. The answers are those of PostgreSQL 15 with PostGIS 3.3.
CREATE EXTENSION pgcrypto;
CREATE EXTENSION postgis;
CREATE EXTENSION unaccent;

SELECT 'time zones', timestamptz '2020-07-01 00:00Z' AT TIME ZONE 'Asia/Kathmandu',
    timestamptz '1945-06-01 00:00Z' AT TIME ZONE 'Europe/Berlin';
SELECT 'collations', string_agg(word, ' ' ORDER BY word COLLATE "de-x-icu"),
    string_agg(word, ' ' ORDER BY word COLLATE "sv-x-icu")
    FROM unnest(ARRAY['Zoe', 'ärger', 'adam', 'Öl']) word;
SELECT 'case mapping', upper('straße' COLLATE "de-x-icu"), lower('ISPARTA' COLLATE "tr-x-icu");
SELECT 'normalization', length(normalize('é', NFD)), unaccent('Crème brûlée');
SELECT 'character sets', convert_to('日本', 'SJIS'), convert_from('\xcff0e8e2e5f2', 'WIN1251');
SELECT 'text search', to_tsvector('english', 'The running foxes'), to_tsvector('german', 'Die kleinen Häuser');
SELECT 'numeric', length(factorial(500)::text), round(sqrt(2::numeric(40, 38)), 30);
SELECT 'xml', xpath('sum(//b)', '<a><b>1</b><b>2</b></a>');
SELECT 'digests', left(encode(digest('cairn', 'sha512'), 'hex'), 16), crypt('cairn', '$2a$06$abcdefghijklmnopqrstuu');
SELECT 'ciphers', encode(encrypt('cairn', 'key', 'aes'), 'hex'),
    pgp_sym_decrypt(pgp_sym_encrypt('cairn', 'key', 'compress-algo=2'), 'key');
SELECT 'shapes', round(ST_Area(ST_Buffer('LINESTRING(0 0, 10 0, 10 10)'::geometry, 1))::numeric, 4);
SELECT 'geodesics', round(ST_Distance('POINT(13.4 52.5)'::geography, 'POINT(-74 40.7)'::geography));
SELECT 'datum grid', ST_AsText(ST_Transform('SRID=4326;POINT(174.701 -41.3)'::geometry, 27200), 1);
SELECT 'geoid grid', round(ST_Z(ST_Transform(ST_MakePoint(11.5, 48.1, 570), 'EPSG:4979', 'EPSG:4326+5773')));

CREATE TABLE answer (id int PRIMARY KEY, name text COLLATE "de-x-icu" UNIQUE, body text);
INSERT INTO answer SELECT n, 'Ä' || n, repeat(md5(n::text), n) FROM generate_series(1, 1000) n;
SELECT 'storage', count(*), md5(string_agg(body, '' ORDER BY id)) FROM answer WHERE name < 'b';
DROP TABLE answer;
