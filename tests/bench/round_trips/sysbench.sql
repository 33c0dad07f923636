-- The statements of sysbench's oltp_read_write.
BEGIN;
-- repeat 10
SELECT c FROM sbtest WHERE id = :n;
-- end repeat
SELECT c FROM sbtest WHERE id BETWEEN 1 AND 100;
SELECT sum(k) FROM sbtest WHERE id BETWEEN 101 AND 200;
SELECT c FROM sbtest WHERE id BETWEEN 201 AND 300 ORDER BY c;
SELECT DISTINCT c FROM sbtest WHERE id BETWEEN 301 AND 400 ORDER BY c;
UPDATE sbtest SET k = k + 1 WHERE id = 20;
UPDATE sbtest SET c = 'another text' WHERE id = 30;
DELETE FROM sbtest WHERE id = :i;
INSERT INTO sbtest VALUES (:i, 5, 'a new text', 'a new pad');
COMMIT;
