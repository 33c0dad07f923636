-- Stock-level (clause 2.8): the items of a district's last 20 orders that are running out.
\set w random(1, :warehouses)
\set d random(1, 10)
\set threshold random(10, 20)
BEGIN;
SELECT d_next_o_id AS next_order FROM district WHERE d_w_id = :w AND d_id = :d \gset
\set first_order :next_order - 20
SELECT count(DISTINCT s_i_id) FROM order_line, stock
WHERE ol_w_id = :w AND ol_d_id = :d AND ol_o_id >= :first_order AND ol_o_id < :next_order
    AND s_w_id = :w AND s_i_id = ol_i_id AND s_quantity < :threshold;
COMMIT;
