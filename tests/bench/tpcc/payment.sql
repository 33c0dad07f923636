-- Payment (clause 2.5). 15% of the customers belong to another warehouse, and 60% are found by name.
\set w random(1, :warehouses)
\set d random(1, 10)
\set c_w case when :warehouses > 1 and random(1, 100) <= 15 then (:w + random(0, :warehouses - 2)) % :warehouses + 1 else :w end
\set c_d case when :c_w = :w then :d else random(1, 10) end
\set c (random(0, 1023) | random(1, :customers)) % :customers + 1
\set name (random(0, 255) | random(0, 999)) % least(:customers / 3, 1000)
\set amount random(100, 500000) / 100.0
BEGIN;
UPDATE warehouse SET w_ytd = w_ytd + :amount WHERE w_id = :w;
SELECT w_name, w_address FROM warehouse WHERE w_id = :w;
UPDATE district SET d_ytd = d_ytd + :amount WHERE d_w_id = :w AND d_id = :d;
SELECT d_name, d_address FROM district WHERE d_w_id = :w AND d_id = :d;
\if random(1, 100) <= 60
SELECT (count(*) - 1) / 2 AS middle FROM customer
WHERE c_w_id = :c_w AND c_d_id = :c_d AND c_last = tpcc_last_name(:name) \gset
SELECT c_id AS c FROM customer WHERE c_w_id = :c_w AND c_d_id = :c_d AND c_last = tpcc_last_name(:name)
ORDER BY c_first OFFSET :middle LIMIT 1 \gset
\endif
SELECT c_first, c_middle, c_last, c_address, c_phone, c_since, c_credit_lim, c_discount, c_balance,
    (c_credit = 'BC')::int AS bad_credit
FROM customer WHERE c_w_id = :c_w AND c_d_id = :c_d AND c_id = :c FOR NO KEY UPDATE \gset
\if :bad_credit
UPDATE customer SET c_balance = c_balance - :amount, c_ytd_payment = c_ytd_payment + :amount,
    c_payment_cnt = c_payment_cnt + 1,
    c_data = left(concat_ws(' ', c_id, c_d_id, c_w_id, CAST(:amount AS numeric), c_data), 500)
WHERE c_w_id = :c_w AND c_d_id = :c_d AND c_id = :c;
\else
UPDATE customer SET c_balance = c_balance - :amount, c_ytd_payment = c_ytd_payment + :amount,
    c_payment_cnt = c_payment_cnt + 1 WHERE c_w_id = :c_w AND c_d_id = :c_d AND c_id = :c;
\endif
INSERT INTO history VALUES (:c_w, :c_d, :c, :w, :d, localtimestamp, :amount, 'warehouse    district');
COMMIT;
