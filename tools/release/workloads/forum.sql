-- A request of a web application, with more types, constraints, secondary indexes and a routine.
SELECT count_visit(:few);
SELECT * FROM posts WHERE author = :few ORDER BY created DESC LIMIT 5;
SELECT p.body, m.name FROM posts p JOIN members m ON m.id = p.author WHERE p.id IN (:key, :key, :key);
BEGIN;
SELECT * FROM members WHERE id = :key FOR UPDATE;
UPDATE members SET credit = credit + 0.25 WHERE id = :same AND is_active RETURNING credit;
INSERT INTO posts (author, body, score) VALUES (:same, :text, :few) RETURNING id, created;
INSERT INTO votes VALUES (:key, :few, 1), (:same, :few, 2) ON CONFLICT DO NOTHING;
SELECT count(*), max(weight) FROM votes WHERE post = :same;
DELETE FROM votes WHERE post = :same AND weight > 1;
COMMIT;
