-- Creates and fills the TPC-C tables. The psql variables are `warehouses`, `items` (100000 in the
-- specification) and `customers` (for each district; 3000 in the specification, and at least 10).
-- Values are computed from the keys, so every server gets the same rows.
SET client_min_messages = warning;
DROP TABLE IF EXISTS order_line, new_order, orders, history, customer, stock, item, district, warehouse;

CREATE OR REPLACE FUNCTION tpcc_last_name(n int) RETURNS text LANGUAGE sql IMMUTABLE AS $$
    SELECT ('{BAR,OUGHT,ABLE,PRI,PRES,ESE,ANTI,CALLY,ATION,EING}'::text[])[n / 100 + 1] ||
           ('{BAR,OUGHT,ABLE,PRI,PRES,ESE,ANTI,CALLY,ATION,EING}'::text[])[n / 10 % 10 + 1] ||
           ('{BAR,OUGHT,ABLE,PRI,PRES,ESE,ANTI,CALLY,ATION,EING}'::text[])[n % 10 + 1] $$;

CREATE TABLE warehouse (
    w_id int PRIMARY KEY, w_name varchar(10), w_address varchar(71), w_tax numeric(4, 4),
    w_ytd numeric(14, 2));
CREATE TABLE district (
    d_w_id int, d_id int, d_name varchar(10), d_address varchar(71), d_tax numeric(4, 4),
    d_ytd numeric(14, 2), d_next_o_id int, PRIMARY KEY (d_w_id, d_id));
CREATE TABLE customer (
    c_w_id int, c_d_id int, c_id int, c_first varchar(16), c_middle char(2), c_last varchar(16),
    c_address varchar(71), c_phone char(16), c_since timestamp, c_credit char(2),
    c_credit_lim numeric(12, 2), c_discount numeric(4, 4), c_balance numeric(14, 2),
    c_ytd_payment numeric(14, 2), c_payment_cnt int, c_delivery_cnt int, c_data varchar(500),
    PRIMARY KEY (c_w_id, c_d_id, c_id));
CREATE TABLE history (
    h_c_w_id int, h_c_d_id int, h_c_id int, h_w_id int, h_d_id int, h_date timestamp,
    h_amount numeric(6, 2), h_data varchar(24));
CREATE TABLE orders (
    o_w_id int, o_d_id int, o_id int, o_c_id int, o_entry_d timestamp, o_carrier_id int,
    o_ol_cnt int, o_all_local int, PRIMARY KEY (o_w_id, o_d_id, o_id));
CREATE TABLE new_order (
    no_w_id int, no_d_id int, no_o_id int, PRIMARY KEY (no_w_id, no_d_id, no_o_id));
CREATE TABLE order_line (
    ol_w_id int, ol_d_id int, ol_o_id int, ol_number int, ol_i_id int, ol_supply_w_id int,
    ol_delivery_d timestamp, ol_quantity int, ol_amount numeric(6, 2), ol_dist_info char(24),
    PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number));
CREATE TABLE item (
    i_id int PRIMARY KEY, i_im_id int, i_name varchar(24), i_price numeric(5, 2), i_data varchar(50));
CREATE TABLE stock (
    s_w_id int, s_i_id int, s_quantity int, s_dist varchar(240), s_ytd int, s_order_cnt int,
    s_remote_cnt int, s_data varchar(50), PRIMARY KEY (s_w_id, s_i_id));

INSERT INTO item
SELECT i, i % 10000 + 1, left(md5('name' || i), 14 + i % 11), (100 + i * 37 % 9901) / 100.0,
       md5('item' || i) || CASE WHEN i % 10 = 0 THEN 'ORIGINAL' ELSE '' END
FROM generate_series(1, :items) i;

INSERT INTO warehouse
SELECT w, left(md5('w' || w), 8), repeat(md5('address' || w), 2), w * 733 % 2001 / 10000.0,
       10 * 10 * :customers
FROM generate_series(1, :warehouses) w;

INSERT INTO stock
SELECT w, i, 10 + (i * 31 + w) % 91, left(repeat(md5(w || 's' || i), 8), 240), 0, 0, 0,
       md5(i || 's' || w) || CASE WHEN (i + w) % 10 = 0 THEN 'ORIGINAL' ELSE '' END
FROM generate_series(1, :warehouses) w, generate_series(1, :items) i;

INSERT INTO district
SELECT w, d, left(md5(w || 'd' || d), 8), repeat(md5(d || 'd' || w), 2),
       (w * 10 + d) * 577 % 2001 / 10000.0, 10 * :customers, :customers + 1
FROM generate_series(1, :warehouses) w, generate_series(1, 10) d;

-- Three customers of a district have the same last name.
INSERT INTO customer
SELECT d_w_id, d_id, c, left(md5(d_name || c), 8 + c % 9), 'OE',
       tpcc_last_name((c - 1) % least(:customers / 3, 1000)), repeat(md5(c || d_name), 2),
       lpad(c::text, 16, '0'), '2020-01-01', CASE WHEN c % 10 = 0 THEN 'BC' ELSE 'GC' END, 50000,
       c * 97 % 5001 / 10000.0, -10, 10, 1, 0, left(repeat(md5(d_address || c), 16), 300 + c % 201)
FROM district, generate_series(1, :customers) c;

INSERT INTO history
SELECT c_w_id, c_d_id, c_id, c_w_id, c_d_id, c_since, 10, c_first FROM customer;

-- Each customer has one order. The newest 30% of the orders are not delivered yet.
INSERT INTO orders
SELECT d_w_id, d_id, o, o::bigint * 1000003 % :customers + 1, '2020-01-01',
       CASE WHEN o <= :customers * 7 / 10 THEN o % 10 + 1 END, 5 + (o * 7 + d_id) % 11, 1
FROM district, generate_series(1, :customers) o;

INSERT INTO new_order SELECT o_w_id, o_d_id, o_id FROM orders WHERE o_carrier_id IS NULL;

INSERT INTO order_line
SELECT o_w_id, o_d_id, o_id, n, ((o_id * 15 + n) * 7919 + o_d_id * 1009) % :items + 1, o_w_id,
       CASE WHEN o_carrier_id IS NOT NULL THEN o_entry_d END, 5,
       CASE WHEN o_carrier_id IS NULL THEN (1 + (o_id * 15 + n) * 613 % 999999) / 100.0 ELSE 0 END,
       left(md5(o_id || 'l' || n), 24)
FROM orders JOIN generate_series(1, 15) n ON n <= o_ol_cnt;

CREATE INDEX customer_name ON customer (c_w_id, c_d_id, c_last, c_first);
CREATE INDEX orders_customer ON orders (o_w_id, o_d_id, o_c_id, o_id);

ALTER TABLE district ADD FOREIGN KEY (d_w_id) REFERENCES warehouse;
ALTER TABLE customer ADD FOREIGN KEY (c_w_id, c_d_id) REFERENCES district;
ALTER TABLE history ADD FOREIGN KEY (h_c_w_id, h_c_d_id, h_c_id) REFERENCES customer;
ALTER TABLE history ADD FOREIGN KEY (h_w_id, h_d_id) REFERENCES district;
ALTER TABLE orders ADD FOREIGN KEY (o_w_id, o_d_id, o_c_id) REFERENCES customer;
ALTER TABLE new_order ADD FOREIGN KEY (no_w_id, no_d_id, no_o_id) REFERENCES orders;
ALTER TABLE order_line ADD FOREIGN KEY (ol_w_id, ol_d_id, ol_o_id) REFERENCES orders;
ALTER TABLE order_line ADD FOREIGN KEY (ol_supply_w_id, ol_i_id) REFERENCES stock;
ALTER TABLE stock ADD FOREIGN KEY (s_w_id) REFERENCES warehouse;
ALTER TABLE stock ADD FOREIGN KEY (s_i_id) REFERENCES item;

ANALYZE warehouse, district, customer, history, orders, new_order, order_line, item, stock;
