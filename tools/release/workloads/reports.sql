-- Analytics and bulk writes on the tables of TPC-H, with what its queries lack: NULLs, more types,
-- windows, set operations, large results and recently changed rows.
DROP TABLE IF EXISTS sales;
CREATE TABLE sales (
    id bigint PRIMARY KEY, buyer int, kind smallint, price numeric(15,2), weight float8, at timestamp,
    is_open boolean, note text) WITH (tablets = :tablets);
INSERT INTO sales
    SELECT o_orderkey, nullif(o_custkey % 500, 7), nullif(o_orderkey % 11, 0),
        CASE WHEN o_orderkey % 17 > 0 THEN o_totalprice END, o_totalprice / 3, o_orderdate,
        o_orderstatus = 'O', CASE WHEN o_orderkey % 5 > 0 THEN o_comment END
    FROM orders;
SELECT kind, count(note), sum(price), avg(weight), max(at) FROM sales WHERE is_open GROUP BY kind;
CREATE INDEX ON sales (buyer, at);
VACUUM ANALYZE sales;

SELECT kind, is_open, sum(price), count(DISTINCT buyer) FROM sales GROUP BY ROLLUP (kind, is_open);
SELECT id, rank() OVER w, sum(price) OVER w FROM sales WINDOW w AS (PARTITION BY buyer ORDER BY at);
SELECT buyer FROM sales WHERE kind IN (1, 3, 5) INTERSECT SELECT c_custkey FROM customer;
SELECT note FROM sales WHERE price IS NULL OR weight > 100 UNION SELECT c_comment FROM customer;
SELECT c_mktsegment, sum(coalesce(price, 0)) FROM sales FULL JOIN customer ON c_custkey = buyer GROUP BY 1;
SELECT upper(note), length(note) FROM sales WHERE note IS NOT NULL ORDER BY 1 DESC, at LIMIT 100;
SELECT * FROM sales ORDER BY kind, weight DESC;

UPDATE sales SET price = price * 1.1 WHERE id % 7 = 0;
DELETE FROM sales WHERE id % 13 = 0;
SELECT date_trunc('month', at), sum(price), min(note) FROM sales WHERE kind BETWEEN 2 AND 9 GROUP BY 1;
SELECT * FROM sales ORDER BY id DESC LIMIT 5000;
COPY sales TO STDOUT WITH (FORMAT csv);
VACUUM sales;
