-- The table of sysbench.pgbench.
CREATE TABLE sbtest (id int PRIMARY KEY, k int NOT NULL, c char(120), pad char(60)) WITH (tablets = :tablets);
CREATE INDEX ON sbtest (k);
INSERT INTO sbtest SELECT g, g * 7919 % 20000, left(repeat(md5(g::text), 4), 119), md5('p' || g)
    FROM generate_series(1, 20000) g;
VACUUM ANALYZE sbtest;
