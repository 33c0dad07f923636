-- What fill.sql made, as it is now.
SELECT * FROM shop.customer ORDER BY id;
SELECT * FROM shop.orders ORDER BY id;
SELECT id FROM shop.orders WHERE note = 'n4';
SELECT * FROM shop.busy ORDER BY name;
SELECT last_value, obj_description('shop.orders'::regclass, 'pg_class') FROM shop.orders_id_seq;
SELECT n, f, b, s, u, j, a, i, r, md5(long) FROM kinds ORDER BY n;
SELECT * FROM keyed ORDER BY k;
SELECT count(*) FROM nothing;
SELECT rolname FROM pg_roles WHERE rolname = 'clerk';
\c other
SELECT i FROM bulk WHERE i = 2;
