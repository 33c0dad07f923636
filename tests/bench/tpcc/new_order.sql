-- New-order (clause 2.4). One order in a hundred ends with an unknown item and is rolled back.
-- Line n draws its item from the nth part of all items, so stock rows are locked in ascending order.
\set w random(1, :warehouses)
\set d random(1, 10)
\set c (random(0, 1023) | random(1, :customers)) % :customers + 1
\set lines random(5, 15)
\set unknown_line case when random(1, 100) = 1 then :lines else 0 end
\set remote_line case when :warehouses > 1 and random(1, 100) <= :lines then random(1, :lines) else 0 end
\set all_local case when :remote_line = 0 then 1 else 0 end
\set part :items / :lines
\set dist_at :d * 24 - 23
BEGIN;
SELECT c_discount, c_last, c_credit, w_tax FROM customer, warehouse
WHERE w_id = :w AND c_w_id = w_id AND c_d_id = :d AND c_id = :c;
SELECT d_next_o_id AS o, d_tax FROM district WHERE d_w_id = :w AND d_id = :d FOR NO KEY UPDATE \gset
UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = :w AND d_id = :d;
INSERT INTO orders VALUES (:w, :d, :o, :c, localtimestamp, NULL, :lines, :all_local);
INSERT INTO new_order VALUES (:w, :d, :o);
-- repeat 15
\if :n <= :lines
\set i case when :n = :unknown_line then 0 else (:n - 1) * :part + (random(0, 8191) | random(1, :items)) % :part + 1 end
\set remote case when :n = :remote_line then 1 else 0 end
\set supplier case when :remote = 1 then (:w + random(0, :warehouses - 2)) % :warehouses + 1 else :w end
\set quantity random(1, 10)
\set cents 0
SELECT (i_price * 100)::int AS cents, i_name, i_data FROM item WHERE i_id = :i \aset
\if :cents > 0
SELECT s_quantity, s_data, substr(s_dist, :dist_at, 24) AS s_dist FROM stock
WHERE s_w_id = :supplier AND s_i_id = :i FOR NO KEY UPDATE \gset
\set remaining :s_quantity - :quantity + case when :s_quantity - :quantity < 10 then 91 else 0 end
\set amount :quantity * :cents / 100.0
UPDATE stock SET s_quantity = :remaining, s_ytd = s_ytd + :quantity, s_order_cnt = s_order_cnt + 1,
    s_remote_cnt = s_remote_cnt + :remote WHERE s_w_id = :supplier AND s_i_id = :i;
INSERT INTO order_line VALUES (:w, :d, :o, :n, :i, :supplier, NULL, :quantity, :amount, 'district information 024');
\endif
\endif
-- end repeat
\if :unknown_line = 0
COMMIT;
\else
ROLLBACK;
\endif
