-- Objects whose contents depend on results that release 0.16 has corrected. An older release runs this.
CREATE TYPE label AS (s text COLLATE "en-x-icu");

-- This index has wrong keys, and the other one is right.
CREATE TABLE period (id int PRIMARY KEY, length interval, note text) WITH (tablets = 6);
INSERT INTO period SELECT i, (i - 6) * interval '1 month', md5(i::text) FROM generate_series(1, 5000) i;
CREATE INDEX period_quarter ON period (extract(quarter FROM length));
CREATE INDEX period_note ON period (lower(note));
ANALYZE period;

-- A row violates the first check, and none the second.
CREATE TABLE span (lo label, hi label, CONSTRAINT is_ordered CHECK (lo < hi), CONSTRAINT differs CHECK (lo <> hi));
INSERT INTO span VALUES (ROW('B'), ROW('a'));

-- Both rows belong in the index, where they collide.
CREATE TABLE pair (lo label, hi label);
CREATE UNIQUE INDEX pair_lo ON pair (lo) WHERE lo < hi;
INSERT INTO pair VALUES (ROW('a'), ROW('B')), (ROW('a'), ROW('C'));

CREATE TABLE term (length interval, quarter int GENERATED ALWAYS AS (extract(quarter FROM length)) STORED);
INSERT INTO term VALUES ('-5 months');

CREATE TABLE season (length interval) PARTITION BY LIST (extract(quarter FROM length));
CREATE TABLE season_zero PARTITION OF season FOR VALUES IN (0);
CREATE TABLE season_other PARTITION OF season DEFAULT;
INSERT INTO season VALUES ('-5 months');

CREATE VIEW box AS SELECT (SELECT xmin FROM term) AS edge FROM (SELECT 1.5 AS xmin) corner;

-- The changed result is hidden in the default of a routine that another one calls.
CREATE FUNCTION scaled(a int, factor numeric DEFAULT 0.1 ^ 20) RETURNS numeric IMMUTABLE LANGUAGE sql AS 'SELECT a * factor';
CREATE FUNCTION tiny(a int) RETURNS numeric IMMUTABLE LANGUAGE sql AS 'SELECT public.scaled(a)';
CREATE INDEX period_tiny ON period (tiny(id));
CREATE INDEX period_name ON period (upper((note || 'é')::name));
CREATE FUNCTION shifted(a int) RETURNS numeric IMMUTABLE LANGUAGE sql RETURN to_number(a::text, '99999V99999999999999999999');
CREATE INDEX period_number ON period (shifted(id));

-- The value violates the first check, makes the second fail, and passes the third.
CREATE DOMAIN lapse AS interval CONSTRAINT is_ahead CHECK (extract(quarter FROM VALUE) >= 0)
    CONSTRAINT is_divisor CHECK (1 / (extract(quarter FROM VALUE) + 2) < 9) CONSTRAINT is_short CHECK (VALUE < '9 years');
CREATE TABLE delay (lapses lapse[]);
INSERT INTO delay VALUES ('{1 month, -5 months}');
ALTER DOMAIN lapse ADD CONSTRAINT is_exempt CHECK (VALUE IS NULL) NOT VALID;

-- The first unique index has an outdated key, and the second has none.
CREATE TABLE slot (length interval);
CREATE UNIQUE INDEX slot_quarter ON slot (extract(quarter FROM length));
INSERT INTO slot VALUES ('-1 month');
CREATE FUNCTION doubled(a int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 2 * a; END';
CREATE TABLE code (a int);
CREATE UNIQUE INDEX code_doubled ON code (doubled(a));
INSERT INTO code VALUES (1);
