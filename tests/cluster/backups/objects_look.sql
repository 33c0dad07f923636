-- What objects.sql made, as it is now: read, through the indexes too, and made to refuse what it must.
SET enable_seqscan = off;
SELECT * FROM paint ORDER BY hue, id;
SELECT id FROM paint WHERE lower(name) = 'paint 4' AND hue <> 'red';
SELECT count(*) FROM paint WHERE tags @> '{t1}';
SELECT id FROM paint WHERE doc @> '{"n": 7}';
SELECT sum(size) FROM paint WHERE hue = 'green';
\set ON_ERROR_STOP off
\set VERBOSITY sqlstate
INSERT INTO paint (id, name, hue) VALUES (21, 'PAINT 4', 'blue');
INSERT INTO paint (id, size) VALUES (21, 0);
DROP TYPE hue;
