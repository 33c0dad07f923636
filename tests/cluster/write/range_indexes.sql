SET enable_seqscan = off;
INSERT INTO t SELECT * FROM source WHERE id BETWEEN 290 AND 330 ON CONFLICT DO NOTHING;
INSERT INTO t SELECT * FROM source WHERE id % 7 = 0 AND id < 380
    ON CONFLICT (code) DO UPDATE SET tags = t.tags || 99, place = point(t.id, -1);
INSERT INTO t (id, during) VALUES (1000, '[11,12)');
INSERT INTO t (id, code) VALUES (1000, 5);
INSERT INTO t (id, parent) VALUES (1000, 999);
UPDATE t SET id = id + 1000, code = -code WHERE id % 31 = 0;
UPDATE t SET tags = '{98}', v = '[0,500]' WHERE id = 150;
BEGIN;
DELETE FROM t WHERE tags @> '{3}' AND id > 200;
SAVEPOINT s;
UPDATE t SET tags = '{97}', code = code + 5000, during = NULL;
SELECT count(*) FROM t WHERE tags @> '{97}';
ROLLBACK TO s;
MERGE INTO t USING source s ON t.id = s.id
    WHEN MATCHED AND t.id % 50 = 49 THEN DELETE
    WHEN MATCHED AND t.id % 9 = 0 THEN UPDATE SET tags = '{96}'
    WHEN NOT MATCHED AND s.id > 390 THEN INSERT (id, code, v) VALUES (s.id, s.code, s.v);
COMMIT;
SELECT count(*), sum(id) FROM t WHERE tags && '{3,96,97,98,99}';
SELECT count(*), sum(id) FROM t WHERE during && '[500,2500)';
SELECT count(*), sum(id) FROM t WHERE place <@ box '(50,-2),(250,9)';
SELECT id FROM t ORDER BY place <-> point(100.3, 0.2) LIMIT 4;
SELECT id FROM t ORDER BY v <-> '[0,499]' LIMIT 1;
SELECT id FROM t WHERE code < 103 OR code IN (201, 305) ORDER BY code DESC LIMIT 6;
SELECT id FROM t WHERE id IN (5, 105, 205, 206, 6) ORDER BY id DESC FOR UPDATE;
SELECT id FROM t WHERE id > 97 ORDER BY id LIMIT 5 FOR UPDATE SKIP LOCKED;
SELECT count(DISTINCT parent), min(code), max(code) FROM t;
SELECT md5(string_agg(t::text, '' ORDER BY id)) FROM t;
