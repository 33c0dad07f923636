-- A shop. Business customers order much more, products sell in their season, customers use nearby stores, and few categories are returned.
SELECT setseed(0.1);
CREATE TABLE store (id int PRIMARY KEY, region int, format int);
CREATE TABLE customer (id int PRIMARY KEY, region int, segment int, joined int, email text, profile jsonb);
CREATE TABLE product (id int PRIMARY KEY, category int, brand int, price int, cost int, launched int);
CREATE TABLE orders (id int PRIMARY KEY, customer int, store int, day int, promised int, shipped int);
CREATE TABLE line (order_id int, n int, product int, quantity int, amount int, PRIMARY KEY (order_id, n));
CREATE TABLE refund (id int PRIMARY KEY, order_id int, product int, reason int);
INSERT INTO store SELECT g, g % 20, g / 50 FROM generate_series(0, 199) g;
INSERT INTO customer SELECT g, g % 20, CASE WHEN g < 2000 THEN g / 20 % 10 ELSE 10 + g / 20 % 3 END, g / 50,
    'c' || g || '@d' || g % 997 || '.example', jsonb_build_object('plan', g / 20 % 3) FROM generate_series(0, 49999) g;
INSERT INTO product SELECT g, g / 500, g / 20, 50 + g % 400, CASE WHEN g % 211 = 0 THEN 500 ELSE 20 END, g % 500 FROM generate_series(0, 19999) g;
INSERT INTO orders SELECT g, c, (c + CASE WHEN random() < 0.02 THEN g ELSE 0 END) % 20 + 20 * (g % 10), d, d + 5,
    d + CASE WHEN random() < 0.003 THEN 6 + g % 9 ELSE g % 5 END
    FROM (SELECT g, g / (200 * :scale) AS d, floor(random() * CASE WHEN g % 7 < 5 THEN 2000 ELSE 50000 END)::int AS c
          FROM generate_series(0, 200000 * :scale - 1) g) o;
INSERT INTO line SELECT g / 4, g % 4, 500 * CASE WHEN random() < 0.8 THEN g / (20000 * :scale) ELSE g % 40 END + floor(500 * random() ^ 3),
    1 + g % 9, floor(random() * 1000) FROM generate_series(0, 800000 * :scale - 1) g;
INSERT INTO refund SELECT order_id * 4 + n, order_id, product, product / 500 FROM line
    WHERE random() < CASE WHEN product < 4000 THEN 0.3 ELSE 0.002 END;
CREATE INDEX ON orders (customer);
CREATE INDEX ON line (product);
CREATE INDEX ON refund (order_id);
ANALYZE;

-- template: business_revenue
SELECT p.category, sum(l.amount) FROM customer c JOIN orders o ON o.customer = c.id JOIN line l ON l.order_id = o.id JOIN product p ON p.id = l.product
WHERE c.segment = {0..9} AND c.joined < {20..60} GROUP BY 1;
-- template: late_orders
SELECT p.category, count(*) FROM orders o JOIN line l ON l.order_id = o.id JOIN product p ON p.id = l.product JOIN customer c ON c.id = o.customer
WHERE o.shipped > o.promised + {0..5} AND c.region < {10..19} GROUP BY 1;
-- template: in_season
SELECT c.segment, sum(l.amount) FROM product p JOIN line l ON l.product = p.id JOIN orders o ON o.id = l.order_id JOIN customer c ON c.id = o.customer
WHERE p.category = {c=0..39} AND o.day BETWEEN {c} * 25 AND {c} * 25 + {10..24} GROUP BY 1;
-- template: local_sales
SELECT s.format, sum(l.amount) FROM store s JOIN orders o ON o.store = s.id JOIN customer c ON c.id = o.customer JOIN line l ON l.order_id = o.id
WHERE s.region = {r=0..19} AND c.region = {r} AND l.quantity > {1..5} GROUP BY 1;
-- template: sold_at_a_loss
SELECT o.store, sum(l.quantity) FROM product p JOIN line l ON l.product = p.id JOIN orders o ON o.id = l.order_id
WHERE p.cost > p.price + {100..300} GROUP BY 1;
-- template: by_plan
SELECT l.quantity, count(*) FROM customer c JOIN orders o ON o.customer = c.id JOIN line l ON l.order_id = o.id
WHERE c.profile ->> 'plan' = '{0..2}' AND o.day > {100..500} GROUP BY 1;
-- template: classics
SELECT c.region, sum(l.amount) FROM product p JOIN line l ON l.product = p.id JOIN orders o ON o.id = l.order_id JOIN customer c ON c.id = o.customer
WHERE p.launched < {2..6} AND p.price > {50..150} GROUP BY 1;
-- template: same_day
SELECT p.category, sum(l.amount) FROM orders o JOIN line l ON l.order_id = o.id JOIN product p ON p.id = l.product
WHERE o.shipped - o.day = {0..4} AND p.price < {200..400} GROUP BY 1;
-- template: refunds
SELECT c.segment, count(*) FROM refund r JOIN product p ON p.id = r.product JOIN orders o ON o.id = r.order_id JOIN customer c ON c.id = o.customer
WHERE p.category = {c=0..7} AND r.reason = {c} AND o.store < {100..199} GROUP BY 1;
-- template: visitors
SELECT l.quantity, count(*) FROM orders o JOIN customer c ON c.id = o.customer JOIN store s ON s.id = o.store JOIN line l ON l.order_id = o.id
WHERE s.region <> c.region AND o.day BETWEEN {d=0..800} AND {d} + 100 GROUP BY 1;
-- held back: late_by_store
SELECT s.region, sum(l.amount) FROM store s JOIN orders o ON o.store = s.id JOIN line l ON l.order_id = o.id WHERE o.shipped > o.promised + {0..5} GROUP BY 1;
-- held back: business_refunds
SELECT r.reason, count(*) FROM customer c JOIN orders o ON o.customer = c.id JOIN refund r ON r.order_id = o.id
WHERE c.segment = {0..9} AND c.joined < {20..60} GROUP BY 1;
-- held back: same_day_by_plan
SELECT count(*), sum(l.amount) FROM customer c JOIN orders o ON o.customer = c.id JOIN line l ON l.order_id = o.id
WHERE c.profile ->> 'plan' = '{0..2}' AND o.shipped - o.day = {0..4};
-- held back: season_by_format
SELECT s.format, count(*) FROM product p JOIN line l ON l.product = p.id JOIN orders o ON o.id = l.order_id JOIN store s ON s.id = o.store
WHERE p.category = {c=0..39} AND o.day BETWEEN {c} * 25 AND {c} * 25 + {10..24} GROUP BY 1;
