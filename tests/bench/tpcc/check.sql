-- The consistency conditions of TPC-C (clause 3.3.2). Each query prints a row if its condition is
-- violated, so a consistent database prints nothing. The psql variable `customers` is as in load.sql.
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;

SELECT '1: w_ytd is not the sum of d_ytd', count(*)
FROM warehouse LEFT JOIN (SELECT d_w_id, sum(d_ytd) AS total FROM district GROUP BY 1) d ON d_w_id = w_id
WHERE w_ytd IS DISTINCT FROM total HAVING count(*) > 0;

SELECT '2: d_next_o_id does not follow the newest order', count(*)
FROM district
LEFT JOIN (SELECT o_w_id, o_d_id, max(o_id) AS newest, count(*) AS n FROM orders GROUP BY 1, 2) o
    ON o_w_id = d_w_id AND o_d_id = d_id
LEFT JOIN (SELECT no_w_id, no_d_id, max(no_o_id) AS newest FROM new_order GROUP BY 1, 2) q
    ON no_w_id = d_w_id AND no_d_id = d_id
WHERE d_next_o_id - 1 IS DISTINCT FROM o.newest OR o.n <> o.newest OR q.newest <> o.newest
HAVING count(*) > 0;

SELECT '3: the new orders of a district have gaps', count(*)
FROM (SELECT max(no_o_id) - min(no_o_id) + 1 - count(*) AS gaps FROM new_order GROUP BY no_w_id, no_d_id) q
WHERE gaps <> 0 HAVING count(*) > 0;

SELECT '4: the sum of o_ol_cnt is not the number of order lines', count(*)
FROM (SELECT o_w_id, o_d_id, sum(o_ol_cnt) AS n FROM orders GROUP BY 1, 2) o
FULL JOIN (SELECT ol_w_id, ol_d_id, count(*) AS n FROM order_line GROUP BY 1, 2) l
    ON ol_w_id = o_w_id AND ol_d_id = o_d_id
WHERE o.n IS DISTINCT FROM l.n HAVING count(*) > 0;

SELECT '5: the orders without a carrier are not the new orders', count(*)
FROM orders FULL JOIN new_order ON no_w_id = o_w_id AND no_d_id = o_d_id AND no_o_id = o_id
WHERE o_id IS NULL OR (o_carrier_id IS NULL) <> (no_o_id IS NOT NULL) HAVING count(*) > 0;

SELECT '6 and 7: the number or the delivery dates of the lines do not match their order', count(*)
FROM orders
FULL JOIN (SELECT ol_w_id, ol_d_id, ol_o_id, count(*) AS n, count(ol_delivery_d) AS delivered
           FROM order_line GROUP BY 1, 2, 3) l ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id
WHERE o_ol_cnt IS DISTINCT FROM n OR delivered <> CASE WHEN o_carrier_id IS NULL THEN 0 ELSE n END
HAVING count(*) > 0;

SELECT '8: w_ytd is not the sum of h_amount', count(*)
FROM warehouse LEFT JOIN (SELECT h_w_id, sum(h_amount) AS total FROM history GROUP BY 1) h ON h_w_id = w_id
WHERE w_ytd IS DISTINCT FROM total HAVING count(*) > 0;

SELECT '9: d_ytd is not the sum of h_amount', count(*)
FROM district
LEFT JOIN (SELECT h_w_id, h_d_id, sum(h_amount) AS total FROM history GROUP BY 1, 2) h
    ON h_w_id = d_w_id AND h_d_id = d_id
WHERE d_ytd IS DISTINCT FROM total HAVING count(*) > 0;

SELECT '10 and 12: c_balance is not the delivered amount minus the payments', count(*)
FROM customer
LEFT JOIN (SELECT o_w_id, o_d_id, o_c_id, sum(ol_amount) AS delivered
           FROM orders JOIN order_line ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id
           WHERE ol_delivery_d IS NOT NULL GROUP BY 1, 2, 3) o
    ON o_w_id = c_w_id AND o_d_id = c_d_id AND o_c_id = c_id
LEFT JOIN (SELECT h_c_w_id, h_c_d_id, h_c_id, sum(h_amount) AS paid FROM history GROUP BY 1, 2, 3) h
    ON h_c_w_id = c_w_id AND h_c_d_id = c_d_id AND h_c_id = c_id
WHERE c_balance IS DISTINCT FROM coalesce(delivered, 0) - paid
   OR c_balance + c_ytd_payment <> coalesce(delivered, 0)
HAVING count(*) > 0;

-- The specification states condition 11 for the loaded database. This form also counts deliveries.
SELECT '11: the delivered orders do not match c_delivery_cnt', count(*)
FROM (SELECT c_w_id, c_d_id, sum(c_delivery_cnt) AS n FROM customer GROUP BY 1, 2) c
LEFT JOIN (SELECT o_w_id, o_d_id, count(o_carrier_id) AS n FROM orders GROUP BY 1, 2) o
    ON o_w_id = c_w_id AND o_d_id = c_d_id
WHERE o.n IS DISTINCT FROM c.n + :customers * 7 / 10 HAVING count(*) > 0;

-- The specification has no condition on the stock.
SELECT 'stock: s_ytd or s_order_cnt does not match the order lines', count(*)
FROM stock
LEFT JOIN (SELECT ol_supply_w_id, ol_i_id, sum(ol_quantity) AS quantity, count(*) AS n
           FROM order_line WHERE ol_o_id > :customers GROUP BY 1, 2) l
    ON ol_supply_w_id = s_w_id AND ol_i_id = s_i_id
WHERE s_ytd <> coalesce(quantity, 0) OR s_order_cnt <> coalesce(n, 0) HAVING count(*) > 0;

COMMIT;
