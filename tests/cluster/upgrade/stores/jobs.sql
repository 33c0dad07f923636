CREATE TABLE retyped (id int PRIMARY KEY, n int) WITH (tablets = 2);
CREATE TABLE resharded (LIKE retyped INCLUDING ALL) WITH (tablets = 2);
CREATE TABLE indexed (LIKE retyped INCLUDING ALL) WITH (tablets = 2);
INSERT INTO retyped SELECT g, g % 10 FROM generate_series(1, 6000) g;
INSERT INTO resharded TABLE retyped;
INSERT INTO indexed TABLE retyped;
VACUUM FULL ANALYZE;
CREATE DATABASE english LOCALE 'en_US.UTF-8' TEMPLATE template0;
\c english
CREATE TABLE word (w text PRIMARY KEY);
INSERT INTO word VALUES ('a'), ('B'), ('c');
