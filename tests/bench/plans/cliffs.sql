-- The families of queries for cliffs.py, on the tables of TPC-H. The first choice of each slot gives the base query.
-- Every answer is fully determined, so that it can be compared with PostgreSQL's.

-- template: key_lookup
SELECT o_orderkey, o_totalprice FROM orders WHERE {o_orderkey = 7|o_orderkey = 7.0|o_orderkey = '7'|7 = o_orderkey|o_orderkey IN (7, 32)|o_orderkey = 7 OR o_orderkey = 32|o_orderkey = 7 OR o_custkey = 10|o_orderkey = ANY (ARRAY[7, 32])|o_orderkey IN (VALUES (7), (32))|o_orderkey = (SELECT 7)|o_orderkey BETWEEN SYMMETRIC 32 AND 7|NOT o_orderkey <> 7|(o_orderkey = 7) IS TRUE|o_orderkey IS NOT DISTINCT FROM 7|(o_orderkey, o_shippriority) IN ((7, 0), (32, 0))|o_orderkey IN (SELECT unnest(ARRAY[7, 32]))|o_orderkey IN (SELECT 7 UNION SELECT 32)|o_orderkey = (SELECT max(o_orderkey) FROM orders)|o_orderkey < ALL (ARRAY[7, 32])};

-- template: page
SELECT {o_orderkey, o_orderdate|*|o_orderkey, o_orderdate, upper(o_comment)|o_orderkey, o_orderdate, (SELECT count(*) FROM lineitem WHERE l_orderkey = o_orderkey)|o_orderkey, o_orderdate, row_number() OVER (ORDER BY o_orderdate, o_orderkey)|DISTINCT o_orderkey, o_orderdate}
FROM orders {|WHERE o_orderstatus = 'F'|WHERE (o_orderdate, o_orderkey) > ('1995-01-01', 5)|WHERE o_orderdate > '1995-01-01' OR o_orderdate = '1995-01-01' AND o_orderkey > 5|WHERE o_comment LIKE '%final%'|WHERE EXISTS (SELECT 1 FROM lineitem WHERE l_orderkey = o_orderkey AND l_quantity > 45)|WHERE o_custkey IN (SELECT c_custkey FROM customer WHERE c_mktsegment = 'BUILDING')|WHERE o_custkey NOT IN (SELECT c_custkey FROM customer WHERE c_acctbal < 0)}
ORDER BY {o_orderdate, o_orderkey|o_orderdate DESC, o_orderkey DESC|o_orderdate DESC, o_orderkey|o_orderdate NULLS FIRST, o_orderkey|o_orderdate DESC NULLS LAST, o_orderkey} {LIMIT 20|LIMIT 20 OFFSET 1000|FETCH FIRST 20 ROWS WITH TIES|LIMIT (SELECT 20)};

-- template: joined_page
SELECT {o_orderkey, c_name|o_orderkey, c_name, n_name|DISTINCT o_orderkey, c_name|DISTINCT ON (o_orderkey) o_orderkey, c_name|o_orderkey, c_name, (SELECT max(l_shipdate) FROM lineitem WHERE l_orderkey = o_orderkey)}
FROM orders {JOIN|LEFT JOIN|RIGHT JOIN} customer ON c_custkey = o_custkey {JOIN|LEFT JOIN} nation ON n_nationkey = c_nationkey
WHERE {o_orderkey > 0|n_name = 'PERU'|c_acctbal > 9000|c_acctbal > 9000 OR o_totalprice > 400000|c_name = 'Customer#000000100'|EXISTS (SELECT 1 FROM lineitem WHERE l_orderkey = o_orderkey AND l_shipmode = 'AIR')}
ORDER BY o_orderkey {DESC|}, c_name LIMIT 20;

-- template: latest_of_each
SELECT count(*), sum(o_orderkey) FROM ({SELECT DISTINCT ON (o_custkey) o_custkey, o_orderkey FROM orders ORDER BY o_custkey, o_orderdate DESC, o_orderkey|SELECT * FROM (SELECT o_custkey, o_orderkey, row_number() OVER (PARTITION BY o_custkey ORDER BY o_orderdate DESC, o_orderkey) n FROM orders) r WHERE n = 1|SELECT o_custkey, o_orderkey FROM orders a WHERE o_orderdate = (SELECT max(o_orderdate) FROM orders b WHERE b.o_custkey = a.o_custkey)|SELECT o_custkey, o_orderkey FROM orders a WHERE NOT EXISTS (SELECT 1 FROM orders b WHERE b.o_custkey = a.o_custkey AND b.o_orderdate > a.o_orderdate)|SELECT a.o_custkey, a.o_orderkey FROM orders a LEFT JOIN orders b ON b.o_custkey = a.o_custkey AND b.o_orderdate > a.o_orderdate WHERE b.o_orderkey IS NULL|SELECT o_custkey, o_orderkey FROM orders WHERE (o_custkey, o_orderdate) IN (SELECT o_custkey, max(o_orderdate) FROM orders GROUP BY 1)|SELECT c_custkey o_custkey, o_orderkey FROM customer, LATERAL (SELECT o_orderkey FROM orders WHERE o_custkey = c_custkey ORDER BY o_orderdate DESC, o_orderkey LIMIT 1) l|SELECT o_custkey, o_orderkey FROM orders a WHERE o_orderdate >= ALL (SELECT o_orderdate FROM orders b WHERE b.o_custkey = a.o_custkey)|SELECT o_custkey, (array_agg(o_orderkey ORDER BY o_orderdate DESC, o_orderkey))[1] o_orderkey FROM orders GROUP BY 1}) latest
{|WHERE o_custkey = 100|WHERE o_custkey IN (100, 101)|WHERE o_custkey < 100|JOIN customer ON c_custkey = o_custkey WHERE c_name = 'Customer#000000100'|WHERE o_custkey IN (SELECT c_custkey FROM customer WHERE c_acctbal > 9990)};

-- template: grouped_view
SELECT count(*), sum(total) FROM customer {JOIN|LEFT JOIN} (SELECT o_custkey, {sum(o_totalprice)|count(DISTINCT o_clerk)|sum(o_totalprice) FILTER (WHERE o_orderstatus = 'F')|length(string_agg(o_comment, ',' ORDER BY o_orderkey))|max(o_orderdate) - min(o_orderdate)|percentile_disc(0.5) WITHIN GROUP (ORDER BY o_totalprice)} total
FROM orders {|JOIN lineitem ON l_orderkey = o_orderkey} GROUP BY {o_custkey|o_custkey, o_orderstatus|o_custkey, ROLLUP (o_orderstatus)} {|HAVING count(*) > 2}) totals ON o_custkey = c_custkey
WHERE {c_custkey = 100|c_custkey IN (100, 200)|c_custkey BETWEEN 100 AND 200|c_name = 'Customer#000000100'|c_acctbal > 9990|c_nationkey = 3|true};

-- template: existence
SELECT count(*) FROM customer WHERE {|c_nationkey = 3 AND|c_acctbal > 9900 AND|c_acctbal > 9900 OR|NOT} ({EXISTS (SELECT 1|0 < (SELECT count(*)|1 = (SELECT max(1)|c_custkey IN (SELECT o_custkey|c_nationkey < ANY (SELECT o_orderkey % 30|0 < (SELECT count(DISTINCT o_clerk)} FROM orders {|JOIN lineitem ON l_orderkey = o_orderkey AND l_quantity > 48}
WHERE {o_custkey = c_custkey|o_custkey = c_custkey + 1|o_custkey::text = c_custkey::text|o_custkey IS NOT DISTINCT FROM c_custkey|(o_custkey = c_custkey OR o_orderkey = c_custkey)|o_custkey IN (c_custkey, c_custkey + 1)|o_custkey BETWEEN c_custkey AND c_custkey + 1} {|AND o_totalprice > 300000|AND o_totalprice > c_acctbal * 40|AND o_comment LIKE '%special%'}));

-- template: absence
SELECT count(*) FROM ({SELECT c_custkey FROM customer WHERE NOT EXISTS (SELECT 1 FROM orders WHERE o_custkey = c_custkey)|SELECT c_custkey FROM customer WHERE c_custkey NOT IN (SELECT o_custkey FROM orders)|SELECT c_custkey FROM customer WHERE c_custkey NOT IN (SELECT nullif(o_custkey, -1) FROM orders)|SELECT c_custkey FROM customer WHERE c_custkey <> ALL (SELECT o_custkey FROM orders)|SELECT c_custkey FROM customer WHERE c_custkey <> ALL (ARRAY(SELECT o_custkey FROM orders))|SELECT c_custkey FROM customer WHERE (c_custkey, 0) NOT IN (SELECT o_custkey, o_shippriority FROM orders)|SELECT c_custkey FROM customer LEFT JOIN orders ON o_custkey = c_custkey WHERE o_orderkey IS NULL|SELECT c_custkey FROM customer EXCEPT SELECT o_custkey FROM orders|SELECT c_custkey FROM customer LEFT JOIN orders ON o_custkey = c_custkey GROUP BY 1 HAVING count(o_orderkey) = 0|SELECT c_custkey FROM customer FULL JOIN orders ON o_custkey = c_custkey WHERE o_custkey IS NULL|SELECT c_custkey FROM customer WHERE (SELECT min(o_orderkey) FROM orders WHERE o_custkey = c_custkey) IS NULL}) absent {|WHERE c_custkey = 99|WHERE c_custkey < 100};

-- template: report
SELECT {n_name|n_name, extract(year FROM o_orderdate)|n_name, to_char(o_orderdate, 'YYYY-MM')|n_name, date_trunc('month', o_orderdate::timestamp)|lower(n_name)|concat(n_name, '-', o_orderstatus)|CASE WHEN c_acctbal < 0 THEN 'debt' ELSE n_name END}, {sum(l_extendedprice)|count(DISTINCT o_custkey)|count(DISTINCT o_custkey), count(DISTINCT l_partkey)|round(avg(l_extendedprice), 2)|round(stddev(l_quantity), 2)|sum(l_extendedprice::float8)|max(l_comment)|bool_or(l_tax > 0.07)|percentile_cont(0.9) WITHIN GROUP (ORDER BY l_quantity::float8)|sum(round(l_extendedprice / (1 + l_tax), 2))|sum(coalesce(nullif(l_discount, 0), 1))|count(DISTINCT (l_partkey, l_suppkey))}
FROM lineitem JOIN orders ON o_orderkey = l_orderkey {JOIN|LEFT JOIN} customer ON c_custkey = o_custkey JOIN nation ON n_nationkey = c_nationkey
WHERE {o_orderdate >= '1997-01-01'|extract(year FROM o_orderdate) = 1997|date_trunc('month', o_orderdate) = '1997-03-01'|to_char(o_orderdate, 'YYYY-MM') = '1997-03'|o_orderdate + interval '30 days' > '1998-06-01'|o_orderdate::timestamp >= '1998-01-01'|o_orderdate::text LIKE '1997-03%'|(o_orderdate, o_orderdate + 5) OVERLAPS (date '1997-03-01', date '1997-04-01')}
GROUP BY n_name, c_acctbal < 0, o_orderstatus, {o_orderdate|ROLLUP (o_orderdate)};

-- template: single_table
SELECT {l_returnflag|l_shipinstruct|l_orderkey|l_partkey|left(l_comment, 2)|l_quantity|floor(l_extendedprice / 1000)|l_shipdate - l_commitdate|extract(dow FROM l_shipdate)|to_char(l_shipdate, 'Day')|split_part(l_comment, ' ', 1)|l_extendedprice::int % 10|md5(l_shipmode)|regexp_replace(l_shipinstruct, '[AEIOU]', '', 'g')|l_shipdate::text|greatest(l_tax, l_discount)} k, {count(*)|sum(l_quantity)|count(DISTINCT l_suppkey)|min(l_comment)|round(avg(l_discount), 4)|round(variance(l_quantity), 4)|count(*) FILTER (WHERE l_tax > 0.04)|sum(length(l_comment))|max(l_extendedprice / l_quantity)::int|sum(abs(l_quantity - 25))|sum(power(l_quantity, 2))::int8|sum(sqrt(l_linenumber))::int8|sum(l_extendedprice::int8)} v
FROM lineitem {|WHERE l_comment ILIKE '%FINAL%'|WHERE l_comment ~ 'fin.l'|WHERE l_comment ~* 'FIN.L'|WHERE lower(l_comment) LIKE '%final%'|WHERE position('final' IN l_comment) > 0|WHERE l_shipmode IN ('AIR', 'RAIL')|WHERE l_shipmode <> 'AIR' OR l_tax = 0|WHERE l_comment LIKE ANY (ARRAY['%final%', '%even%'])|WHERE trim(l_shipmode) = 'AIR'|WHERE l_shipdate - l_commitdate > 30}
GROUP BY l_shipmode, 1 ORDER BY 2 DESC, 1, l_shipmode LIMIT 10;

-- template: distinct_values
SELECT count(*) FROM (SELECT DISTINCT {l_suppkey|l_shipdate|l_shipmode|l_partkey, l_suppkey|l_orderkey|l_comment|l_orderkey, l_linenumber|l_quantity, l_tax} FROM lineitem {|WHERE l_suppkey < 20|JOIN orders ON o_orderkey = l_orderkey|LEFT JOIN partsupp ON ps_partkey = l_partkey|JOIN partsupp ON ps_partkey = l_partkey} {|LIMIT 5|ORDER BY 1 LIMIT 5}) d;

-- template: extremes
SELECT {max(l_shipdate)|min(l_shipdate), max(l_shipdate)|max(l_shipdate), min(l_orderkey)|max(l_shipdate) - min(l_shipdate)|max(l_shipdate), count(*)|max(l_suppkey)|max(l_extendedprice)|coalesce(max(l_orderkey), 0) + 1|max(DISTINCT l_shipdate)|count(*)|count(1)|count(l_comment)}
FROM {lineitem|(SELECT * FROM lineitem UNION ALL SELECT * FROM lineitem) l|lineitem LEFT JOIN orders ON o_orderkey = l_orderkey|(SELECT * FROM lineitem ORDER BY l_comment) l} {|WHERE l_suppkey = 5|WHERE l_shipdate < '1995-01-01'|WHERE l_returnflag = 'R'|WHERE l_partkey IN (5, 6, 7)};

-- template: windows
SELECT count(*), sum(w)::int8 FROM (SELECT o_custkey, {sum(o_totalprice)|rank()|lag(o_totalprice)|avg(o_totalprice)|max(o_totalprice)|ntile(4)|count(*) FILTER (WHERE o_orderstatus = 'F')|first_value(o_totalprice)|stddev(o_totalprice)} OVER ({PARTITION BY o_custkey||PARTITION BY o_orderstatus|PARTITION BY o_clerk, o_orderpriority}
ORDER BY {o_orderkey|o_orderdate, o_orderkey|o_orderkey ROWS 100 PRECEDING|o_orderkey RANGE BETWEEN 1000 PRECEDING AND 1000 FOLLOWING|o_orderkey ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING|o_orderkey ROWS BETWEEN 5 PRECEDING AND 5 FOLLOWING EXCLUDE CURRENT ROW}) w FROM orders) q {|WHERE o_custkey = 100|WHERE w <= 3};

-- template: join_condition
SELECT count(*), sum(o_totalprice) FROM customer {JOIN|LEFT JOIN|RIGHT JOIN} orders ON {o_custkey = c_custkey|o_custkey::numeric = c_custkey|o_custkey::text = c_custkey::text|o_custkey IS NOT DISTINCT FROM c_custkey|(o_custkey = c_custkey OR o_custkey IS NULL AND c_custkey IS NULL)|(o_custkey = c_custkey OR o_orderkey = c_custkey)|o_custkey IN (c_custkey, c_custkey + 1)|o_custkey = ANY (ARRAY[c_custkey, c_custkey + 1])|o_custkey BETWEEN c_custkey AND c_custkey + 1|o_custkey - c_custkey = 0|(o_custkey, o_shippriority) = (c_custkey, 0)|coalesce(o_custkey, 0) = coalesce(c_custkey, 0)|o_totalprice BETWEEN c_acctbal AND c_acctbal + 1|CASE WHEN c_acctbal > 0 THEN c_custkey ELSE c_nationkey END = o_custkey}
{|AND o_totalprice > 40 * c_acctbal|AND (c_mktsegment = 'BUILDING' OR o_orderstatus = 'P')} {|WHERE c_nationkey = 3|WHERE c_custkey < 20|WHERE o_orderdate = '1995-05-05'};

-- template: scalar_subqueries
SELECT count(*), sum(v)::int8 FROM (SELECT (SELECT {sum(l_quantity)|count(*)|count(DISTINCT l_suppkey)|max(l_extendedprice / p_retailprice)|coalesce(sum(l_quantity), 0) + p_size|length(string_agg(l_shipmode, ','))|cardinality(array_agg(l_orderkey ORDER BY l_orderkey))} FROM lineitem {|JOIN orders ON o_orderkey = l_orderkey|LEFT JOIN supplier ON s_suppkey = l_suppkey AND s_acctbal > 0}
WHERE {l_partkey = p_partkey|l_partkey = p_partkey AND l_quantity < p_size|l_partkey = p_partkey AND l_shipdate > '1998-01-01'|l_partkey IN (SELECT ps_partkey FROM partsupp WHERE ps_partkey = p_partkey AND ps_availqty > 9000)|l_quantity = p_size|l_quantity = p_size AND l_shipdate < '1992-03-01'|l_partkey = p_partkey AND l_suppkey IN (SELECT s_suppkey FROM supplier WHERE s_nationkey = 3)} {|HAVING count(*) > 3}) v
FROM part {WHERE p_brand = 'Brand#23'||WHERE p_partkey < 50|ORDER BY p_name, p_partkey LIMIT 20}) q;

-- template: running_total
SELECT count(*), sum((SELECT {sum(b.o_totalprice)|count(*)|max(b.o_totalprice)} FROM orders b WHERE {b.o_custkey = a.o_custkey AND|b.o_clerk = a.o_clerk AND|b.o_orderpriority = a.o_orderpriority AND b.o_orderdate > a.o_orderdate - 3 AND|b.o_orderdate > a.o_orderdate - 3 AND} b.o_orderdate {<=|<} a.o_orderdate))
FROM orders a {WHERE o_orderdate < '1992-03-01'|WHERE o_custkey < 300|WHERE o_orderkey < 100};

-- template: set_operations
SELECT {count(*)|min(k)|count(DISTINCT k)} FROM (SELECT l_partkey k, l_suppkey s FROM lineitem {UNION ALL|UNION|INTERSECT|EXCEPT|EXCEPT ALL} SELECT {ps_partkey|ps_partkey::int8|ps_partkey + 0}, ps_suppkey FROM partsupp {|WHERE ps_availqty > 5000}) u
{WHERE k = 100|WHERE k < 100|WHERE s = 5|JOIN part ON p_partkey = k WHERE p_name LIKE 'green red%'|WHERE k IN (SELECT p_partkey FROM part WHERE p_size = 1 AND p_brand = 'Brand#11')|};

-- template: merged_page
SELECT * FROM (SELECT o_orderdate d, o_orderkey k, 0 n FROM orders {|WHERE o_orderstatus = 'F'} {UNION ALL|UNION} SELECT l_shipdate, l_orderkey, l_linenumber FROM lineitem {|JOIN part ON p_partkey = l_partkey}) u
{|WHERE d > '1995-01-01'|LEFT JOIN nation ON n_nationkey = n} ORDER BY d {DESC|}, k, n LIMIT {20|20 OFFSET 200};

-- template: shared_query
WITH totals AS {|MATERIALIZED|NOT MATERIALIZED} (SELECT l_suppkey, l_partkey, sum(l_quantity) quantity FROM lineitem GROUP BY 1, 2)
SELECT count(*), sum(a.quantity) FROM totals a {|JOIN totals b ON b.l_partkey = a.l_partkey AND b.l_suppkey < a.l_suppkey|JOIN supplier ON s_suppkey = a.l_suppkey|JOIN (SELECT avg(quantity) mean FROM totals) m ON a.quantity > mean}
WHERE {a.l_partkey = 100|a.l_suppkey = 5|a.quantity > 400|a.quantity = (SELECT max(quantity) FROM totals c WHERE c.l_partkey = a.l_partkey)|NOT EXISTS (SELECT 1 FROM totals c WHERE c.l_partkey = a.l_partkey AND c.quantity > a.quantity)};

-- template: recursion
WITH RECURSIVE tree (k, depth) AS (SELECT c_custkey, 0 FROM customer WHERE c_custkey {= 700|BETWEEN 700 AND 720|= 2} {UNION ALL|UNION}
SELECT c_custkey, depth + 1 FROM tree JOIN customer ON {c_custkey = k / 2|c_custkey / 2 = k|c_custkey IN (2 * k, 2 * k + 1)|c_custkey = k + 1} WHERE depth < {20|500})
SELECT count(*) FROM tree {|JOIN orders ON o_custkey = k|WHERE EXISTS (SELECT 1 FROM orders WHERE o_custkey = k)};

-- template: calendar
SELECT d::date, {count(o_orderkey)|sum(o_totalprice)|count(DISTINCT o_custkey)} FROM generate_series(timestamp '1995-01-01', timestamp {'1995-01-31'|'1995-12-31'}, interval '1 day') g (d) {LEFT JOIN|JOIN} orders
ON {o_orderdate = d::date|o_orderdate = d|date_trunc('day', o_orderdate::timestamp) = d|o_orderdate >= d AND o_orderdate < d + interval '1 day'|o_orderdate BETWEEN d::date - 6 AND d::date|to_char(o_orderdate, 'YYYY-MM-DD') = to_char(d, 'YYYY-MM-DD')} {|AND o_orderstatus = 'F'} GROUP BY 1;

-- template: grouped_page
SELECT c_custkey, {count(*)|sum(o_totalprice)|count(DISTINCT o_clerk)|max(o_orderdate)|string_agg(o_orderstatus, '' ORDER BY o_orderkey)} v FROM customer {JOIN|LEFT JOIN} orders ON o_custkey = c_custkey {|LEFT JOIN lineitem ON l_orderkey = o_orderkey|JOIN nation ON n_nationkey = c_nationkey}
{|WHERE c_mktsegment = 'BUILDING'|WHERE o_orderstatus = 'F'} GROUP BY {c_custkey, c_name|c_name, c_custkey, c_acctbal, c_comment} {|HAVING count(*) > 5|HAVING sum(o_totalprice) > 2000000} ORDER BY {c_custkey|c_custkey DESC|c_name, c_custkey|v DESC NULLS LAST, c_custkey} LIMIT 10;

-- template: search
SELECT {count(*)|count(DISTINCT c_custkey)} FROM customer {JOIN|LEFT JOIN} orders ON o_custkey = c_custkey {|JOIN lineitem ON l_orderkey = o_orderkey|LEFT JOIN lineitem ON l_orderkey = o_orderkey}
WHERE {c_custkey = 100|c_custkey = 100 OR o_orderkey = 7|c_name = 'Customer#000000100' OR o_clerk = 'Clerk#000000005'|c_custkey = 100 AND o_orderstatus = 'F' OR c_custkey = 200 AND o_orderstatus = 'O'|c_name ILIKE '%000100%' OR o_comment ILIKE '%000100%'|o_orderkey IN (SELECT l_orderkey FROM lineitem WHERE l_partkey = 5) OR o_custkey = 100|o_orderkey IN (SELECT l_orderkey FROM lineitem WHERE l_partkey = 5) OR o_orderkey IN (SELECT l_orderkey FROM lineitem WHERE l_partkey = 6)|coalesce(o_custkey, 0) = 100|CASE WHEN c_acctbal > 0 THEN o_orderkey = 7 ELSE o_orderkey = 32 END};

-- template: pairs
SELECT {count(*)|count(DISTINCT b.l_partkey)|max(b.l_shipdate - a.l_shipdate)} FROM lineitem a JOIN lineitem b ON {b.l_orderkey = a.l_orderkey|b.l_partkey = a.l_partkey|b.l_partkey = a.l_partkey AND b.l_suppkey = a.l_suppkey} {|AND b.l_linenumber > a.l_linenumber|AND b.l_linenumber = a.l_linenumber + 1|AND b.l_shipdate BETWEEN a.l_shipdate AND a.l_shipdate + 7|AND abs(b.l_shipdate - a.l_shipdate) < 7|AND (b.l_orderkey, b.l_linenumber) <> (a.l_orderkey, a.l_linenumber)}
{WHERE a.l_partkey = 100|WHERE a.l_suppkey = 5|WHERE a.l_shipdate > '1998-06-01'|WHERE a.l_quantity = 50 AND b.l_quantity = 1};
