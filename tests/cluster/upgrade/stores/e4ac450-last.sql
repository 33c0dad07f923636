-- Written last, and never flushed: with these indexes that version did not start again.
BEGIN;
CREATE TABLE in_the_log (id int, v text);
INSERT INTO in_the_log SELECT g, 'row ' || g FROM generate_series(1, 100) g;
ALTER TABLE in_the_log ADD COLUMN w int DEFAULT 7, ADD PRIMARY KEY (id);
ALTER TABLE in_the_log ADD COLUMN x int;
INSERT INTO in_the_log VALUES (101, 'last', 8, 9);
COMMIT;
CREATE TABLE twice (a int, b text);
INSERT INTO twice VALUES (1, 'x'), (2, 'y'), (2, 'z');
CREATE INDEX twice_a_a ON twice (a, a);
CREATE TABLE twice_unique (id int PRIMARY KEY, a int, b text);
INSERT INTO twice_unique VALUES (1, 1, 'x'), (2, 2, 'y'), (3, NULL, 'z');
CREATE UNIQUE INDEX twice_unique_a_a ON twice_unique (a, a DESC);
CREATE TABLE twice_include (id int PRIMARY KEY, a int, b text);
INSERT INTO twice_include VALUES (1, 1, 'x'), (2, 2, 'y'), (3, NULL, 'z');
CREATE INDEX twice_include_a_a ON twice_include (a, a) INCLUDE (b);
