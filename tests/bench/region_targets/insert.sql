-- An INSERT with a serial key, a unique key and a foreign key.
INSERT INTO orders (user_id, code) VALUES (:i, 'c:i') RETURNING id;
