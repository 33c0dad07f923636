-- What objects.sql made, as it is now: read, through the indexes too, and made to refuse what it must.
SET enable_seqscan = off;
SELECT * FROM paint ORDER BY hue, id;
SELECT id FROM paint WHERE lower(name) = 'paint 4' AND hue <> 'red';
SELECT count(*) FROM paint WHERE tags @> '{t1}';
SELECT id FROM paint WHERE doc @> '{"n": 7}';
SELECT sum(size) FROM paint WHERE hue = 'green';
SELECT id FROM paint WHERE name LIKE '%nt 13%';
SELECT id FROM booking WHERE who = 'GUEST3' OR words @@ 'r5'::tsquery OR twice(id) = 14 ORDER BY id;
SELECT twice('red'::hue);
SELECT (SELECT count(*) FROM reading_early), (SELECT sum(at) FROM high);
SHOW work_mem;
SELECT * FROM per_hue ORDER BY hue;
BEGIN;
REFRESH MATERIALIZED VIEW CONCURRENTLY per_hue;
SELECT sum(n) FROM per_hue;
CALL book(11);
SELECT * FROM audit ORDER BY what;
ROLLBACK;
\set ON_ERROR_STOP off
\set VERBOSITY sqlstate
INSERT INTO paint (id, name, hue) VALUES (21, 'PAINT 4', 'blue');
INSERT INTO paint (id, size) VALUES (21, 0);
DROP TYPE hue;
INSERT INTO booking (id, during) VALUES (20, '[11,12)');
INSERT INTO booking (id, seat) VALUES (20, 1);
INSERT INTO booking (id) VALUES (50);
DROP FUNCTION note;
INSERT INTO high VALUES (20, 1);
TABLE later;
