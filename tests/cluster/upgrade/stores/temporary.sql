-- What a session had when its node was killed: see README.md.
CREATE TABLE lasting (k int PRIMARY KEY);
CREATE TEMP SEQUENCE numbers;
CREATE TYPE pg_temp.mood AS ENUM ('fine');
CREATE FUNCTION pg_temp.unchanged() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END';
ALTER TABLE lasting ADD n int DEFAULT nextval('numbers'), ADD m pg_temp.mood;
CREATE TRIGGER passing BEFORE INSERT ON lasting FOR EACH ROW EXECUTE FUNCTION pg_temp.unchanged();
INSERT INTO lasting (k) VALUES (1);
CREATE TEMP TABLE staged (k serial PRIMARY KEY, v text UNIQUE);
INSERT INTO staged (v) SELECT g FROM generate_series(1, 100) g;
CREATE TEMP VIEW joined AS SELECT k, v FROM lasting JOIN staged USING (k);
