-- The objects for the cases in catalogs.txt. The database must be empty.
CREATE TABLE t0 (id int PRIMARY KEY);
CREATE TABLE events (a int, b int) PARTITION BY LIST (b);
SELECT string_agg(format($$
    CREATE TABLE t%1$s (id serial PRIMARY KEY, parent int REFERENCES t%2$s, name text DEFAULT '',
                        amount numeric CHECK (amount > 0), created timestamptz);
    COMMENT ON COLUMN t%1$s.name IS 'The name';$$, i, i - 1), '' ORDER BY i)
FROM generate_series(1, 1500) i GROUP BY i / 50 ORDER BY i / 50 \gexec
SELECT string_agg(format($$
    CREATE TABLE events%1$s PARTITION OF events FOR VALUES IN (%1$s);
    CREATE TYPE e%1$s AS ENUM ('a', 'b', 'c');
    CREATE VIEW v%1$s AS SELECT id, name FROM t%1$s;
    CREATE INDEX i%1$s ON t%1$s (name);
    CREATE POLICY p%1$s ON t%1$s USING (id > 0);
    CREATE FUNCTION f%1$s() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER g%1$s BEFORE INSERT ON t%1$s FOR EACH ROW EXECUTE FUNCTION f%1$s();$$, i), '')
FROM generate_series(1, 300) i GROUP BY i / 50 \gexec
SET client_min_messages = error;
ANALYZE pg_class, pg_attribute, pg_type, pg_constraint, pg_depend, pg_index, pg_namespace, pg_proc;
