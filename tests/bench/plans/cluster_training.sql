-- The workload that `make record-default` runs on three nodes. It has large tables, sorts and windows, which are rare in bench.py.
SELECT setseed(0.3);
CREATE TABLE site (id int PRIMARY KEY, country int);
CREATE TABLE device (id int PRIMARY KEY, site int, model int, serial text, price numeric(10, 2)) WITH (tablets = 3);
CREATE TABLE alarm (id int PRIMARY KEY, reading int, device int, level int);
CREATE TABLE reading (id int PRIMARY KEY, device int, site int, value int) WITH (tablets = 3);
INSERT INTO site SELECT g, g % 40 FROM generate_series(0, 1999) g;
INSERT INTO device SELECT g, g % 2000, floor(random() * 300), md5(g::text), random() * 9000 FROM generate_series(0, 149999) g;
INSERT INTO alarm SELECT g, floor(random() * 2000000 * :scale), floor(random() * 150000), g % 500 FROM generate_series(0, 199999) g;
SELECT format('INSERT INTO reading SELECT g, floor(150000 * random() ^ 2), floor(random() * 2000), floor(random() * 10000)
               FROM generate_series(%s, %s) g', n, n + 249999) FROM generate_series(0, 2000000 * :scale - 1, 250000) n \gexec
CREATE INDEX ON alarm (device);
CREATE INDEX ON device (site);
ANALYZE;

-- template: by_country
SELECT s.country, sum(r.value) FROM reading r JOIN site s ON s.id = r.site WHERE s.country < {1|4|20|40} GROUP BY 1;
-- template: by_model
SELECT d.model, count(*) FROM reading r JOIN device d ON d.id = r.device WHERE r.value < {10|100|1000} AND d.model < {3|30|300} GROUP BY 1;
-- template: alarm_values
SELECT sum(r.value) FROM alarm a JOIN reading r ON r.id = a.reading WHERE a.level < {1|3|10|50};
-- template: alarm_models
SELECT d.model, count(*) FROM alarm a JOIN device d ON d.id = a.device WHERE a.level < {1|2|5|20} GROUP BY 1;
-- template: site_alarms
SELECT a.level, count(*) FROM site s JOIN device d ON d.site = s.id JOIN alarm a ON a.device = d.id WHERE s.id < {5|20|100} GROUP BY 1;
-- template: pairs
SELECT count(*) FROM alarm a JOIN reading r ON r.device = a.device WHERE a.level < {5|50|200} AND r.value < {100|2000};
-- template: groups
SELECT {k=device|site|site, value}, {count(*)|max(id)} FROM reading WHERE value < {100|1000|3000} GROUP BY {k};
-- template: sort_integers
SELECT * FROM reading WHERE value < {100|500|2000} ORDER BY {device|site, value|value DESC, site, device} OFFSET 9999999;
-- template: sort_narrow
SELECT id FROM alarm WHERE level < {20|100|500} ORDER BY {reading|level, device} OFFSET 9999999;
-- template: sort_text
SELECT id FROM device WHERE model < {10|50|300} ORDER BY {serial|site, serial} OFFSET 9999999;
-- template: sort_numeric
SELECT {id|*} FROM device WHERE model < {10|50|300} ORDER BY {price|model, price} OFFSET 9999999;
-- template: top
SELECT id FROM reading WHERE value < {500|5000} ORDER BY {device + value|site, device} LIMIT {10|1000};
-- template: ranks
SELECT max(n) FROM (SELECT {rank|row_number}() OVER (PARTITION BY {site|device} ORDER BY value) AS n FROM reading WHERE value < {100|1000}) w;
-- template: running_totals
SELECT max(n + level) FROM (SELECT level, {sum|lag|max}(reading) OVER (PARTITION BY {level|device} ORDER BY id) AS n FROM alarm WHERE level < {50|500}) w;
-- template: shares
SELECT max(n + m) FROM (SELECT sum({price|id}) OVER w AS n, count(*) OVER w AS m FROM device WHERE model < {30|300} WINDOW w AS (PARTITION BY {site|model})) w;
