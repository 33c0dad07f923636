CREATE ROLE keeper;
CREATE ROLE clerk LOGIN;
CREATE DATABASE shop OWNER keeper;
ALTER DATABASE shop SET work_mem = '7MB';
ALTER ROLE clerk IN DATABASE shop SET lock_timeout = '9s';
\c shop
ALTER DEFAULT PRIVILEGES FOR ROLE keeper GRANT SELECT ON TABLES TO clerk;
SET ROLE keeper;
CREATE TYPE state AS ENUM ('open', 'paid');
CREATE TYPE pair AS (s state, r regclass);
CREATE TYPE span AS RANGE (subtype = float8);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE RETURN 2 * $1;
CREATE FUNCTION allowed(int) RETURNS bool LANGUAGE sql RETURN $1 <> 4;
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.note := NEW.note || '!'; RETURN NEW; END$$;
CREATE TABLE customer (id int PRIMARY KEY);
CREATE TABLE orders (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, number serial UNIQUE, gone int,
    customer int REFERENCES customer, follows bigint REFERENCES orders, amount positive CHECK (amount < 100),
    doubled int GENERATED ALWAYS AS (twice(amount)) STORED, state state DEFAULT 'open', note text DEFAULT 'new'
) WITH (tablets = 3);
CREATE TABLE item (order_id bigint REFERENCES orders ON DELETE CASCADE);
CREATE INDEX by_amount ON orders (twice(amount));
CREATE INDEX ON orders (lower(note)) WHERE state = 'open';
CREATE STATISTICS orders_statistics ON customer, amount FROM orders;
CREATE TRIGGER stamped BEFORE INSERT ON orders FOR EACH ROW WHEN (NEW.amount > 1) EXECUTE FUNCTION stamp();
CREATE POLICY known ON orders TO clerk USING (customer IN (SELECT id FROM customer));
CREATE POLICY limited ON orders AS RESTRICTIVE USING (allowed(amount));
CREATE RULE kept AS ON DELETE TO orders WHERE OLD.amount = 99 DO INSTEAD NOTHING;
ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
CREATE VIEW open_orders AS SELECT id FROM orders WHERE state = 'open';
GRANT INSERT, UPDATE (note) ON orders TO clerk;
GRANT USAGE ON SEQUENCE orders_number_seq TO clerk;
COMMENT ON TABLE orders IS 'a table';
COMMENT ON COLUMN orders.note IS 'a column';
COMMENT ON INDEX by_amount IS 'an index';
COMMENT ON CONSTRAINT orders_customer_fkey ON orders IS 'a key';
INSERT INTO customer VALUES (1), (2);
INSERT INTO orders (customer, amount, gone) SELECT 1 + i % 2, i, i FROM generate_series(1, 9) i;
INSERT INTO item VALUES (1), (2);
ALTER TABLE orders DROP gone, ADD history state[] DEFAULT '{open}';

CREATE TABLE event (id serial, day int, customer int REFERENCES customer, note text, PRIMARY KEY (day, id)) PARTITION BY RANGE (day);
CREATE TABLE event_1 PARTITION OF event FOR VALUES FROM (0) TO (10);
CREATE TABLE later PARTITION OF event DEFAULT PARTITION BY HASH (id);
CREATE TABLE later_0 PARTITION OF later FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX ON event (note);
CREATE TRIGGER stamped BEFORE INSERT ON event FOR EACH ROW EXECUTE FUNCTION stamp();
INSERT INTO event (day, customer, note) SELECT i, 1, 'e' FROM generate_series(1, 20) i;

CREATE TABLE named (r regclass, s state[], word text COLLATE "en-x-icu", p pair, during span, who regrole, PRIMARY KEY (r, s, word)) WITH (tablets = 3);
CREATE INDEX ON named (p);
CREATE INDEX ON named USING gin (s);
INSERT INTO named VALUES ('customer', '{paid}', 'a', '(paid,item)', '[1,2)', 'clerk'), ('item', '{}', 'B', NULL, NULL, NULL);
CREATE TABLE visit (tenant int, n int) WITH (distribute_by = tenant, tablets = 3);
CREATE INDEX ON visit (n);
INSERT INTO visit SELECT i, i FROM generate_series(1, 9) i;
SELECT lo_from_bytea(77777, 'large');
