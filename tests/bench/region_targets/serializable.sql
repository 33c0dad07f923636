-- The request of request.sql under SERIALIZABLE.
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT id, email FROM users WHERE id = :i;
SELECT count(*) FROM orders WHERE code = 's:i';
INSERT INTO orders (user_id, code) VALUES (:i, 's:i') RETURNING id;
INSERT INTO orders (user_id) VALUES (:i) RETURNING id;
UPDATE users SET visits = visits + 1 WHERE id = :i;
SELECT state FROM jobs WHERE id = :i;
INSERT INTO orders (user_id) VALUES (:i + 1) RETURNING id;
SELECT visits FROM users WHERE id = :i;
COMMIT;
