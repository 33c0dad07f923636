-- The statements of ../tpcc/payment.sql for a customer who is found by name.
BEGIN;
UPDATE warehouse SET w_ytd = w_ytd + 12.5 WHERE w_id = 1;
SELECT w_name, w_address FROM warehouse WHERE w_id = 1;
UPDATE district SET d_ytd = d_ytd + 12.5 WHERE d_w_id = 1 AND d_id = 2;
SELECT d_name, d_address FROM district WHERE d_w_id = 1 AND d_id = 2;
SELECT (count(*) - 1) / 2 FROM customer WHERE c_w_id = 1 AND c_d_id = 2 AND c_last = tpcc_last_name(2);
SELECT c_id FROM customer WHERE c_w_id = 1 AND c_d_id = 2 AND c_last = tpcc_last_name(2)
ORDER BY c_first OFFSET 1 LIMIT 1;
SELECT c_first, c_middle, c_last, c_address, c_phone, c_since, c_credit_lim, c_discount, c_balance,
    (c_credit = 'BC')::int
FROM customer WHERE c_w_id = 1 AND c_d_id = 2 AND c_id = 3 FOR NO KEY UPDATE;
UPDATE customer SET c_balance = c_balance - 12.5, c_ytd_payment = c_ytd_payment + 12.5,
    c_payment_cnt = c_payment_cnt + 1 WHERE c_w_id = 1 AND c_d_id = 2 AND c_id = 3;
INSERT INTO history VALUES (1, 2, 3, 1, 2, localtimestamp, 12.5, 'warehouse    district');
COMMIT;
