-- The statements of ../tpcc/new_order.sql for an order with 10 lines.
BEGIN;
SELECT c_discount, c_last, c_credit, w_tax FROM customer, warehouse
WHERE w_id = 1 AND c_w_id = w_id AND c_d_id = 2 AND c_id = 3;
SELECT d_next_o_id, d_tax FROM district WHERE d_w_id = 1 AND d_id = 2 FOR NO KEY UPDATE;
UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = 1 AND d_id = 2;
INSERT INTO orders VALUES (1, 2, :i, 3, localtimestamp, NULL, 10, 1);
INSERT INTO new_order VALUES (1, 2, :i);
-- repeat 10
SELECT (i_price * 100)::int, i_name, i_data FROM item WHERE i_id = :n;
SELECT s_quantity, s_data, substr(s_dist, 25, 24) FROM stock
WHERE s_w_id = 1 AND s_i_id = :n FOR NO KEY UPDATE;
UPDATE stock SET s_quantity = 50, s_ytd = s_ytd + 5, s_order_cnt = s_order_cnt + 1,
    s_remote_cnt = s_remote_cnt + 0 WHERE s_w_id = 1 AND s_i_id = :n;
INSERT INTO order_line VALUES (1, 2, :i, :n, :n, 1, NULL, 5, 12.5, 'district information 024');
-- end repeat
COMMIT;
