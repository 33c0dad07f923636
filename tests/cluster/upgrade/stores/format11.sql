CREATE TABLE note (id int PRIMARY KEY, body text);
INSERT INTO note SELECT g, 'note ' || g FROM generate_series(1, 100) g;
CREATE MATERIALIZED VIEW note_count AS SELECT count(*) FROM note;
VACUUM FULL ANALYZE;
DELETE FROM note WHERE id <= 10;
REFRESH MATERIALIZED VIEW note_count;
SELECT pg_replication_origin_create('upstream');
SELECT pg_replication_origin_advance('upstream', '0/10');
SELECT pg_advisory_lock_shared(1), pg_advisory_lock(1);
