-- Drops the extensions directly, and through the objects that they need.
DROP EXTENSION citext; DROP EXTENSION tools; DROP EXTENSION shop; DROP SCHEMA kit;
BEGIN; DROP SCHEMA kit CASCADE; SELECT extname FROM pg_extension ORDER BY 1; ROLLBACK;
BEGIN; DROP EXTENSION citext CASCADE; SELECT extname FROM pg_extension ORDER BY 1; ROLLBACK;
DROP EXTENSION shop CASCADE;
TABLE orders;
CREATE VIEW added AS TABLE mine; ALTER EXTENSION tools ADD VIEW added; ALTER EXTENSION tools DROP TABLE kit.counter;
ALTER EXTENSION tools DROP SEQUENCE kit.counter_id_seq;
DROP TABLE mine; DROP TABLE mine CASCADE;
DROP EXTENSION citext; DROP TABLE kit.counter; DROP SCHEMA "My Shop", kit;
SELECT extname, to_regnamespace('shop_private'), (SELECT count(*) FROM pg_init_privs WHERE privtype = 'e') FROM pg_extension;
