-- One row with a serial key, three indexes and two foreign keys, in a table with six tablets.
INSERT INTO spread_purchases (buyer, product, code, note) VALUES (:i, :i, :i, 'x');
