-- Each commit spans three groups, and its resolves are carried by the entries of the next one.
CREATE TABLE tally (id int PRIMARY KEY, n int) WITH (tablets = 3);
INSERT INTO tally SELECT generate_series(1, 20), 0;
SELECT 'UPDATE tally SET n = n + 1' FROM generate_series(1, 10) \gexec
-- The gateway deletes their records meanwhile.
SELECT pg_sleep(1);
DELETE FROM tally WHERE id > 10;
