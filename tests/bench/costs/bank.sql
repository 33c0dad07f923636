-- The tables of select.pgbench and tpcb.pgbench. There are many branches, so that clients rarely wait.
CREATE TABLE branches (bid int PRIMARY KEY, balance int, filler char(88)) WITH (tablets = :tablets);
CREATE TABLE tellers (tid int PRIMARY KEY, bid int, balance int, filler char(84)) WITH (tablets = :tablets);
CREATE TABLE accounts (aid int PRIMARY KEY, bid int, balance int, filler char(84)) WITH (tablets = :tablets);
CREATE TABLE transfers (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22))
    WITH (tablets = :tablets);
INSERT INTO branches SELECT g, 0 FROM generate_series(1, 1000) g;
INSERT INTO tellers SELECT g, g / 10, 0 FROM generate_series(1, 5000) g;
INSERT INTO accounts SELECT g, g / 100, 0, '' FROM generate_series(1, 20000) g;
VACUUM ANALYZE branches, tellers, accounts, transfers;
