-- What the shop has written lately, and no file holds yet.
SELECT setseed(0.25);
INSERT INTO item SELECT i, 'item ' || md5(i::text), exp(random() * 6), random() * 20, sqrt(random() * 400) FROM generate_series(1, 8000) i;
INSERT INTO sale SELECT i, 1 + 299 * random() ^ 2, 1 + 7999 * random() ^ 3, 1 + 29999 * random() ^ 2,
  timestamp '2023-01-01' + i * interval '90 seconds',
  1 + 9 * random() ^ 4, exp(random() * 7), CASE WHEN random() < 0.1 THEN random() END FROM generate_series(140001, 150000) i;
INSERT INTO visit SELECT 1 + 29999 * random() ^ 2, timestamp '2023-01-01' + i * interval '2 minutes',
  'page ' || (100 * random() ^ 3)::int, exp(random() * 6) FROM generate_series(90001, 100000) i;
ANALYZE;
