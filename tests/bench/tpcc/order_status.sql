-- Order-status (clause 2.6). 60% of the customers are found by name.
\set w random(1, :warehouses)
\set d random(1, 10)
\set c (random(0, 1023) | random(1, :customers)) % :customers + 1
\set name (random(0, 255) | random(0, 999)) % least(:customers / 3, 1000)
BEGIN;
\if random(1, 100) <= 60
SELECT (count(*) - 1) / 2 AS middle FROM customer
WHERE c_w_id = :w AND c_d_id = :d AND c_last = tpcc_last_name(:name) \gset
SELECT c_id AS c FROM customer WHERE c_w_id = :w AND c_d_id = :d AND c_last = tpcc_last_name(:name)
ORDER BY c_first OFFSET :middle LIMIT 1 \gset
\endif
SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE c_w_id = :w AND c_d_id = :d AND c_id = :c;
SELECT o_id AS o, o_entry_d, coalesce(o_carrier_id, 0) AS carrier FROM orders
WHERE o_w_id = :w AND o_d_id = :d AND o_c_id = :c ORDER BY o_id DESC LIMIT 1 \gset
SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line
WHERE ol_w_id = :w AND ol_d_id = :d AND ol_o_id = :o;
COMMIT;
