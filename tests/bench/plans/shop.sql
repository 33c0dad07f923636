-- A small shop: narrow tables of numbers, floats and times, with skewed keys.
SELECT setseed(0.5);
CREATE TABLE shop (id int PRIMARY KEY, city text NOT NULL, opened date, area float8);
CREATE TABLE item (id int PRIMARY KEY, label text NOT NULL, price float8, weight float8, kind smallint);
CREATE TABLE buyer (id bigint PRIMARY KEY, born date, score float8, mail text);
CREATE TABLE sale (id bigint PRIMARY KEY, shop_id int NOT NULL, item_id int NOT NULL, buyer_id bigint NOT NULL, at timestamp,
  pieces int, amount float8, rebate float8);
CREATE TABLE visit (buyer_id bigint NOT NULL, at timestamp, page text, seconds float8);
INSERT INTO shop SELECT i, 'city ' || i % 40, date '2000-01-01' + i * 11, random() * 900 FROM generate_series(1, 300) i;
INSERT INTO buyer SELECT i, date '1940-01-01' + (random() * 25000)::int, random() * 100,
  md5(i::text) || '@' || i % 97 || '.example' FROM generate_series(1, 30000) i;
INSERT INTO sale SELECT i, 1 + 299 * random() ^ 2, 1 + 7999 * random() ^ 3, 1 + 29999 * random() ^ 2,
  timestamp '2023-01-01' + i * interval '90 seconds',
  1 + 9 * random() ^ 4, exp(random() * 7), CASE WHEN random() < 0.1 THEN random() END FROM generate_series(1, 140000) i;
INSERT INTO visit SELECT 1 + 29999 * random() ^ 2, timestamp '2023-01-01' + i * interval '2 minutes',
  'page ' || (100 * random() ^ 3)::int, exp(random() * 6) FROM generate_series(1, 90000) i;
CREATE INDEX sale_shop ON sale (shop_id);
CREATE INDEX sale_item ON sale (item_id);
CREATE INDEX sale_buyer ON sale (buyer_id);
CREATE INDEX sale_at ON sale (at);
CREATE INDEX visit_buyer ON visit (buyer_id);
