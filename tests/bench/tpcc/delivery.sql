-- Delivery (clause 2.7) of the oldest new order of each district, in one transaction.
\set w random(1, :warehouses)
\set carrier random(1, 10)
BEGIN;
-- repeat 10
\set o 0
SELECT no_o_id AS o FROM new_order WHERE no_w_id = :w AND no_d_id = :n ORDER BY no_o_id LIMIT 1 FOR UPDATE \aset
\if :o > 0
DELETE FROM new_order WHERE no_w_id = :w AND no_d_id = :n AND no_o_id = :o;
SELECT o_c_id AS c FROM orders WHERE o_w_id = :w AND o_d_id = :n AND o_id = :o \gset
UPDATE orders SET o_carrier_id = :carrier WHERE o_w_id = :w AND o_d_id = :n AND o_id = :o;
UPDATE order_line SET ol_delivery_d = localtimestamp WHERE ol_w_id = :w AND ol_d_id = :n AND ol_o_id = :o;
SELECT sum(ol_amount) AS amount FROM order_line WHERE ol_w_id = :w AND ol_d_id = :n AND ol_o_id = :o \gset
UPDATE customer SET c_balance = c_balance + :amount, c_delivery_cnt = c_delivery_cnt + 1
WHERE c_w_id = :w AND c_d_id = :n AND c_id = :c;
\endif
-- end repeat
COMMIT;
