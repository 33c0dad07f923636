-- 100 rows with a serial key and two foreign keys, whose values are scattered.
INSERT INTO purchases (buyer, product, note)
SELECT (:i + g * 373) % 1000 + 1, (:i + g * 619) % 1000 + 1, 'x' FROM generate_series(1, 100) g;
