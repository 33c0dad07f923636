-- The tables of the transactions in this folder, except for those of TPC-C (../tpcc/load.sql).
CREATE TABLE branches (bid int PRIMARY KEY, bbalance int, filler char(88));
CREATE TABLE tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
CREATE TABLE accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
CREATE TABLE transfers (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22));
INSERT INTO branches VALUES (1, 0);
INSERT INTO tellers SELECT i, 1, 0 FROM generate_series(1, 10) i;
INSERT INTO accounts SELECT i, 1, 0, '' FROM generate_series(1, 500) i;

CREATE PROCEDURE tpcb(account int, teller int, branch int, amount int, INOUT balance int)
LANGUAGE plpgsql AS $$
BEGIN
    UPDATE accounts SET abalance = abalance + amount WHERE aid = account;
    SELECT abalance INTO balance FROM accounts WHERE aid = account;
    UPDATE tellers SET tbalance = tbalance + amount WHERE tid = teller;
    UPDATE branches SET bbalance = bbalance + amount WHERE bid = branch;
    INSERT INTO transfers VALUES (teller, branch, account, amount, CURRENT_TIMESTAMP);
END $$;

CREATE TABLE sbtest (id int PRIMARY KEY, k int NOT NULL, c char(120) NOT NULL, pad char(60) NOT NULL);
INSERT INTO sbtest SELECT i, i * 7 % 500, md5('c' || i), md5('pad' || i) FROM generate_series(1, 500) i;
CREATE INDEX ON sbtest (k);

CREATE TABLE buyers (id int PRIMARY KEY);
CREATE TABLE products (id int PRIMARY KEY);
INSERT INTO buyers SELECT generate_series(1, 1000);
INSERT INTO products SELECT generate_series(1, 1000);

CREATE TABLE spread_purchases (
    id bigserial PRIMARY KEY, buyer int REFERENCES buyers, product int REFERENCES products,
    code bigint UNIQUE, note text) WITH (tablets = 6);
CREATE INDEX ON spread_purchases (buyer);
CREATE INDEX ON spread_purchases (product);

CREATE TABLE purchases (
    id bigserial PRIMARY KEY, buyer int REFERENCES buyers, product int REFERENCES products, note text);

CREATE TABLE totals (run int, id int, n int, PRIMARY KEY (run, id));

ANALYZE branches, tellers, accounts, sbtest, buyers, products;
