-- Co-locates the loaded TPC-C tables by warehouse in `tablets` tablets (a psql variable). The items
-- belong to no warehouse, and are spread so that all nodes serve them.
ALTER TABLE warehouse SET (distribute_by = w_id, tablets = :tablets);
ALTER TABLE district SET (distribute_by = d_w_id, colocate_with = warehouse);
ALTER TABLE customer SET (distribute_by = c_w_id, colocate_with = warehouse);
ALTER TABLE history SET (distribute_by = h_w_id, colocate_with = warehouse);
ALTER TABLE orders SET (distribute_by = o_w_id, colocate_with = warehouse);
ALTER TABLE new_order SET (distribute_by = no_w_id, colocate_with = warehouse);
ALTER TABLE order_line SET (distribute_by = ol_w_id, colocate_with = warehouse);
ALTER TABLE stock SET (distribute_by = s_w_id, colocate_with = warehouse);
ALTER TABLE item SET (tablets = :tablets);
