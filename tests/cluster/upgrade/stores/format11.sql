CREATE TABLE note (id int PRIMARY KEY, body text);
INSERT INTO note SELECT g, 'note ' || g FROM generate_series(1, 100) g;
CREATE MATERIALIZED VIEW note_count AS SELECT count(*) FROM note;
VACUUM FULL ANALYZE;
DELETE FROM note WHERE id <= 10;
REFRESH MATERIALIZED VIEW note_count;
