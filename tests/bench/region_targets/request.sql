-- A web request of ten statements, counting BEGIN and COMMIT.
BEGIN;
SELECT id, email FROM users WHERE id = :i;
SELECT count(*) FROM orders WHERE code = 'r:i';
INSERT INTO orders (user_id, code) VALUES (:i, 'r:i') RETURNING id;
INSERT INTO orders (user_id) VALUES (:i) RETURNING id;
UPDATE users SET visits = visits + 1 WHERE id = :i;
SELECT state FROM jobs WHERE id = :i;
INSERT INTO orders (user_id) VALUES (:i + 1) RETURNING id;
SELECT visits FROM users WHERE id = :i;
COMMIT;
