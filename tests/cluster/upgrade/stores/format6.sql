CREATE TABLE shop (id bigint PRIMARY KEY, name text) WITH (tablets = 3, distribute_by = id);
CREATE TABLE sale (number int, shop int REFERENCES shop, day int, PRIMARY KEY (number, shop))
    WITH (distribute_by = shop, colocate_with = shop);
CREATE INDEX ON sale (day, shop DESC);
CREATE TABLE visit (town text, number int) WITH (tablets = 3, distribute_by = town);
CREATE INDEX ON visit (number);
CREATE INDEX ON visit (town);
INSERT INTO shop SELECT i, 'shop ' || i FROM generate_series(-10, 10) i;
INSERT INTO sale SELECT n, id, n % 2 FROM shop, generate_series(1, 10) n;
INSERT INTO visit SELECT 'town ' || i % 20, i FROM generate_series(1, 200) i;
