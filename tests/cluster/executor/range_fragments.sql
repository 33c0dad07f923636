SELECT count(*), sum(id), sum(buyer) FROM sale;
SELECT count(*), sum(sale) FROM line WHERE sale BETWEEN 100 AND 900 OR sale > 1500;
SELECT count(*), sum(id) FROM sale WHERE id = ANY (ARRAY(SELECT generate_series(1, 2000, 3)));
SELECT id FROM sale WHERE buyer % 100 = 1 ORDER BY id DESC LIMIT 5;
SELECT id FROM sale ORDER BY buyer + 0, id LIMIT 5;

-- A bound can lie within the lines of one sale.
SELECT count(*), max(c), min(c) FROM (SELECT count(*) c FROM line GROUP BY sale) g;
SELECT sale, sum(price) FROM line GROUP BY sale HAVING sum(price) > 235 ORDER BY sale;
SELECT sum(r) FROM (SELECT rank() OVER (PARTITION BY sale ORDER BY price) r FROM line) w;
SELECT count(*), count(id), count(sale), sum(price) FROM sale FULL JOIN line ON sale = id;
SELECT count(*) FROM sale WHERE id IN (SELECT sale FROM line GROUP BY 1 HAVING sum(price) > 150);

-- These keys do not place the rows, or are encoded or distributed in different ways.
SELECT count(*), count(b.id) FROM sale s LEFT JOIN buyer b ON b.id = s.buyer;
SELECT count(*), sum(s.id) FROM sale s FULL JOIN buyer b ON b.id = s.id;
SELECT count(*), sum(weight) FROM sale FULL JOIN code USING (code);
SELECT count(*), count(h.id) FROM sale s FULL JOIN hashed h ON h.id = s.id;
SELECT count(*), count(DISTINCT a.buyer) FROM sale a JOIN sale b USING (buyer);
SELECT count(*), max(c) FROM (SELECT count(*) c FROM (SELECT id FROM sale UNION ALL SELECT sale FROM line) u GROUP BY id) g;
