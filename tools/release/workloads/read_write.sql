-- A transaction like sysbench's oltp_read_write.
BEGIN;
SELECT c FROM items WHERE id = :key;
SELECT c FROM items WHERE id = :key;
SELECT c FROM items WHERE id = :key;
SELECT c FROM items WHERE id = :key;
SELECT c FROM items WHERE id = :key;
SELECT c FROM items WHERE id = :key;
SELECT c FROM items WHERE id BETWEEN :key AND :end;
SELECT sum(k) FROM items WHERE id BETWEEN :key AND :end;
SELECT c FROM items WHERE id BETWEEN :key AND :end ORDER BY c;
SELECT DISTINCT c FROM items WHERE id BETWEEN :key AND :end ORDER BY c;
UPDATE items SET k = k + 1 WHERE id = :key;
UPDATE items SET c = :text WHERE id = :key;
DELETE FROM items WHERE id = :key;
INSERT INTO items VALUES (:same, :key, :text, :text);
COMMIT;
