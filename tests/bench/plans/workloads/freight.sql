-- A parcel carrier. A few senders ship most parcels, heavy parcels go by freight, delayed parcels are scanned many times, and
-- most parcels stay within their sender's region.
SELECT setseed(0.7);
CREATE TABLE depot (id int PRIMARY KEY, region int, country int, is_hub boolean);
CREATE TABLE sender (id int PRIMARY KEY, region int, contract text, credit int, since int);
CREATE TABLE courier (id int PRIMARY KEY, depot int, vehicle text, hired int);
CREATE TABLE parcel (id int PRIMARY KEY, sender int, destination int, service text, grams int, sent int, promised int, delivered int);
CREATE TABLE scan (id int PRIMARY KEY, parcel int, courier int, status int, day int);
CREATE TABLE claim (id int PRIMARY KEY, parcel int, reason int, amount numeric(8, 2));
INSERT INTO depot SELECT g, g % 40, g % 40 / 8, g < 40 FROM generate_series(0, 799) g;
INSERT INTO sender SELECT g, g % 40, CASE WHEN g < 120 THEN 'key account' WHEN g < 3000 THEN 'business' ELSE 'private' END,
    3000000 / (g + 30), g / 30 FROM generate_series(0, 29999) g;
INSERT INTO courier SELECT g, g % 800, CASE WHEN g < 200 THEN 'truck' WHEN g < 9000 THEN 'van' ELSE 'bicycle' END, g / 12
    FROM generate_series(0, 11999) g;
INSERT INTO parcel SELECT g, s, CASE WHEN random() < 0.9 THEN s % 40 + 40 * floor(20 * random()) ELSE floor(800 * random()) END,
    CASE WHEN w > 28000 THEN 'freight' WHEN g % 7 = 0 THEN 'express' ELSE 'standard' END, w, g / 400, g / 400 + 3,
    g / 400 + CASE WHEN g % 125 = 0 THEN 4 + g / 125 % 40 ELSE 1 + g % 3 END
    FROM (SELECT g, floor(30000 * random() ^ 6)::int AS s, 50 + floor(32000 * random() ^ 5)::int AS w
          FROM generate_series(0, 200000 * :scale - 1) g) p;
INSERT INTO scan SELECT g, p, floor(12000 * random() ^ 4), CASE WHEN g % 5 = 0 THEN 6 + g % 3 ELSE g % 6 END, p / 400 + g % 3
    FROM (SELECT g, CASE WHEN g % 5 = 0 THEN 125 * floor(1600 * :scale * random()) ELSE floor(200000 * :scale * random()) END::int AS p
          FROM generate_series(0, 600000 * :scale - 1) g) s;
INSERT INTO claim SELECT g, CASE WHEN g % 8 < 2 THEN 125 * floor(1600 * :scale * random()) ELSE floor(200000 * :scale * random()) END,
    g % 8, 5 + 900 * random() ^ 3 FROM generate_series(0, 12000 * :scale - 1) g;
CREATE INDEX ON parcel (sender);
CREATE INDEX ON scan (parcel);
CREATE INDEX ON scan (courier);
CREATE INDEX ON claim (parcel);
ANALYZE;

-- template: delayed
SELECT c.vehicle, count(*) FROM parcel p JOIN scan s ON s.parcel = p.id JOIN courier c ON c.id = s.courier
WHERE p.delivered > p.promised + {25..38} GROUP BY 1;
-- template: key_accounts
SELECT s.status, count(*) FROM sender e JOIN parcel p ON p.sender = e.id JOIN scan s ON s.parcel = p.id
WHERE e.contract = 'key account' AND e.credit > {20000..50000} GROUP BY 1;
-- template: within_region
SELECT p.service, count(*) FROM sender e JOIN parcel p ON p.sender = e.id JOIN depot d ON d.id = p.destination JOIN scan s ON s.parcel = p.id
WHERE e.region = {r=5..39} AND d.region = {r} GROUP BY 1;
-- template: old_trucks
SELECT e.contract, sum(p.grams) FROM courier c JOIN scan s ON s.courier = c.id JOIN parcel p ON p.id = s.parcel JOIN sender e ON e.id = p.sender
WHERE c.vehicle = 'truck' AND c.hired < {5..15} GROUP BY 1;
-- template: one_week
SELECT d.country, count(*) FROM parcel p JOIN scan s ON s.parcel = p.id JOIN courier c ON c.id = s.courier JOIN depot d ON d.id = c.depot
WHERE p.sent BETWEEN {d=10..480} AND {d} + 7 AND s.day BETWEEN {d} AND {d} + 9 GROUP BY 1;
-- template: delay_claims
SELECT c.vehicle, sum(l.amount) FROM claim l JOIN scan s ON s.parcel = l.parcel JOIN courier c ON c.id = s.courier
WHERE l.reason = {0|1} AND l.amount > {100..400} GROUP BY 1;
-- template: heavy_freight
SELECT e.region, count(*) FROM parcel p JOIN sender e ON e.id = p.sender
WHERE p.service = 'freight' AND p.grams > {28000..30000} AND EXISTS (SELECT FROM scan s WHERE s.parcel = p.id AND s.status = {0..5}) GROUP BY 1;
-- template: new_senders
SELECT s.status, count(*) FROM sender e JOIN parcel p ON p.sender = e.id JOIN scan s ON s.parcel = p.id
WHERE e.since > {900..980} AND NOT EXISTS (SELECT FROM claim l WHERE l.parcel = p.id) GROUP BY 1;
-- held back: delayed_countries
SELECT d.country, max(s.day) FROM depot d JOIN parcel p ON p.destination = d.id JOIN scan s ON s.parcel = p.id
WHERE p.delivered > p.promised + {25..38} GROUP BY 1;
-- held back: key_account_claims
SELECT l.reason, sum(l.amount) FROM sender e JOIN parcel p ON p.sender = e.id JOIN claim l ON l.parcel = p.id
WHERE e.contract = 'key account' AND e.credit > {20000..50000} GROUP BY 1;
-- held back: truck_destinations
SELECT d.region, count(*) FROM courier c JOIN scan s ON s.courier = c.id JOIN parcel p ON p.id = s.parcel JOIN depot d ON d.id = p.destination
WHERE c.vehicle = 'truck' AND c.hired < {5..15} GROUP BY 1;
