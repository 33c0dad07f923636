-- Reads through postgres_fdw. test_foreign_reads.sh compares the output with PostgreSQL's.
\set VERBOSITY sqlstate
SET client_min_messages = error;
CREATE EXTENSION postgres_fdw;
CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port :'port', dbname :'dbname', fetch_size '7');
CREATE USER MAPPING FOR CURRENT_USER SERVER s OPTIONS (user :'user');
CREATE SCHEMA near;
SET search_path = near, public;

\echo Options
ALTER SERVER s OPTIONS (nonsense '1');
ALTER SERVER s OPTIONS (password '1');
ALTER SERVER s OPTIONS (SET fetch_size '0');
ALTER SERVER s OPTIONS (updatable 'perhaps');
ALTER SERVER s OPTIONS (fdw_tuple_cost '-1');
ALTER USER MAPPING FOR CURRENT_USER SERVER s OPTIONS (host 'x');

\echo Import
IMPORT FOREIGN SCHEMA missing FROM SERVER s INTO near;
IMPORT FOREIGN SCHEMA far FROM SERVER s INTO near OPTIONS (nonsense 'true');
IMPORT FOREIGN SCHEMA far EXCEPT ("O'd ""d") FROM SERVER s INTO near;
IMPORT FOREIGN SCHEMA far LIMIT TO ("O'd ""d") FROM SERVER s INTO near OPTIONS (import_default 'true', import_not_null 'false');
SELECT relname, attname, format_type(atttypid, atttypmod), attnotnull, atthasdef, attgenerated, attfdwoptions, ftoptions
    FROM pg_foreign_table JOIN pg_class c ON c.oid = ftrelid JOIN pg_attribute ON attrelid = ftrelid AND attnum > 0
    ORDER BY relname COLLATE "C", attnum;
SELECT * FROM "O'd ""d";

\echo Conditions
SET datestyle = 'SQL, DMY';
SET intervalstyle = sql_standard;
SET timezone = 'Asia/Tokyo';
SET extra_float_digits = 0;
SELECT * FROM t WHERE id IN (1, 2, 10) ORDER BY id;
SELECT count(*), sum(id) FROM t;
SELECT count(*) FROM t;
SELECT count(*) FILTER (WHERE t IS NOT NULL), min(tableoid::regclass::text) FROM t;
SELECT id FROM t WHERE name = E'it''s \\ 3' OR name LIKE '% 29_' AND id % 5 = 0 ORDER BY 1;
SELECT count(*) FROM t WHERE name > 'it''s \ 5' AND code <> 'c1' AND NOT flag;
SELECT count(*) FROM t WHERE upper(name) LIKE 'IT%' AND id::bigint * 2 < 50 AND -id < -3;
SELECT count(*) FROM t WHERE at < '02/01/2020 12:00' OR span = '-1 2:00:00' OR at > now();
SELECT count(*) FROM t WHERE ratio = 1::float8 / 3 OR amount BETWEEN 1.5 AND 3;
SELECT count(*) FROM t WHERE doc ->> 'k' = '1' AND tags @> '{a}' AND id <> ALL ('{1,4}');
SELECT count(*) FROM t WHERE flag IS NOT TRUE AND coalesce(amount, 0) IS DISTINCT FROM 0 AND id NOT IN (1, 3);
SELECT count(*) FROM t WHERE code IN ('c1', 'c2') AND code = ANY ('{c2}') AND name COLLATE "C" <= 'j';
SELECT count(*) FROM t WHERE name ILIKE 'IT%1_' OR name || code ~ '7c[12]$' OR code !~* '^C';
SELECT count(*) FROM t WHERE CASE WHEN flag THEN left(code, 2) WHEN id < 9 THEN name END = 'c0' OR CASE id WHEN 5 THEN true END;
SELECT count(*) FROM t WHERE substring(name FROM 8 FOR 2) = '12' OR trim(code, 'c') = '2' AND round(amount, 0) = abs(-2);
SELECT count(*) FROM t WHERE cardinality(tags || 'x'::text) = 4 AND length(raw) = 2 AND jsonb_typeof(doc -> 'k') = 'number';
SELECT g, (SELECT count(*) FROM t WHERE CASE WHEN g = 0 THEN true ELSE id > 10 / g END) FROM generate_series(0, 1) g ORDER BY 1;
SELECT g, (SELECT count(*) FROM t WHERE coalesce(id, 10 / g) = 1) FROM generate_series(0, 1) g ORDER BY 1;
SELECT count(*) FROM t WHERE CASE WHEN current_setting('app.unset', true) IS NULL THEN true ELSE name = current_setting('app.unset') END;
SELECT id FROM t WHERE id = (SELECT max(id) - 1 FROM t);
RESET ALL;
SET search_path = near, public;
PREPARE p(int, text, bigint, bigint) AS SELECT id FROM t WHERE id > $1 OR name = $2 ORDER BY id LIMIT $3 OFFSET $4;
SET plan_cache_mode = force_generic_plan;
EXECUTE p(297, NULL, NULL, 1);
EXECUTE p(5, 'x', 2, NULL);
EXECUTE p(298, 'x', 9223372036854775807, 1);
EXECUTE p(1, 'x', -1, 0);

\echo Aggregates
SELECT count(*), count(flag), count(id), sum(amount), avg(amount), avg(id), min(amount), max(amount), min(at) < max(at) FROM t;
SELECT count(*), sum(id), avg(id), max(amount), sum(amount) + 1, sum(id + 1) FROM t WHERE id < 0;
SELECT sum(amount) * 2, max(amount) - 1 FROM t WHERE id < 99 HAVING count(*) > 1;
SELECT count(DISTINCT code), count(*) FILTER (WHERE flag), max(name), count(t) FROM t;
SELECT i, (SELECT max(id) FROM t WHERE id < i), (SELECT count(*) FROM t WHERE id = i) FROM generate_series(1, 3) i ORDER BY 1;
SELECT count(*), sum(n) FROM (SELECT id AS n FROM t ORDER BY id LIMIT 7) x;
SELECT count(*), sum(n) FROM (SELECT id AS n FROM t WHERE id < 4 FOR SHARE) x;
SELECT max(id) FROM t UNION ALL SELECT min(id) FROM t ORDER BY 1 LIMIT 1;
SELECT count(*) FROM t GROUP BY GROUPING SETS ((), ());
SELECT max(n), min(n), count(n) FROM (SELECT amount AS n, id FROM t OFFSET 0) x;
SELECT code, flag, count(*), sum(amount * id), count(DISTINCT id % 7) FROM t GROUP BY 1, 2 ORDER BY 1, 2;
SELECT id % 4, max(amount) FILTER (WHERE flag) FROM t GROUP BY 1 HAVING count(*) > 1 ORDER BY 1;
SELECT amount, count(*) FROM t GROUP BY 1 ORDER BY 1 DESC LIMIT 3;
SELECT code, sum(id) FROM t GROUP BY 1 ORDER BY 2 DESC LIMIT 2;
SELECT doc, count(*) FROM t GROUP BY 1 ORDER BY 1;
SELECT code, count(*) FROM t GROUP BY ROLLUP (1) ORDER BY 1;

\echo Remote joins
SELECT a.*, b.* FROM t a JOIN t b ON a.id = b.id * 100 ORDER BY a.id;
SELECT a.id, b.name FROM t a JOIN t b USING (id) ORDER BY b.name COLLATE "C" DESC LIMIT 2;
SELECT a.id, b.id, b.one FROM t a LEFT JOIN (SELECT id, 1 AS one FROM t WHERE flag) b ON a.id = b.id WHERE a.id < 5 ORDER BY 1;
SELECT a.id, b.n FROM t a LEFT JOIN (SELECT id, coalesce(amount, 0) AS n FROM t) b ON a.id = b.id AND a.flag WHERE a.id < 5 ORDER BY 1;
SELECT count(*), count(a.id), count(b.id) FROM (SELECT * FROM t WHERE id < 9) a FULL JOIN (SELECT * FROM t WHERE flag) b USING (id);
SELECT count(*) FROM t a WHERE EXISTS (SELECT FROM t b WHERE b.amount = a.id AND b.id > a.id);
SELECT count(*) FROM t a WHERE NOT EXISTS (SELECT FROM t b WHERE b.id = a.id AND b.flag);
SELECT id FROM t a WHERE id < 4 AND name IN (SELECT name FROM t) ORDER BY 1;
SELECT count(*) FROM t a WHERE id NOT IN (SELECT amount FROM t);
SELECT a.code, count(*), sum(c.amount) FROM t a JOIN t b USING (name) JOIN t c ON c.id = b.id GROUP BY 1 ORDER BY 1;
SELECT count(*) FROM t a, t b WHERE a.id < b.id AND b.id < 10;
SELECT count(*) FROM t a, t b WHERE a.id < 3;
SELECT t.id, g.n FROM t JOIN (SELECT code, count(*) AS n FROM t GROUP BY 1) g USING (code) WHERE id < 3 ORDER BY 1;
SELECT g, (SELECT count(*) FROM t a JOIN t b USING (id) WHERE a.id < g) FROM generate_series(1, 3) g ORDER BY 1;
SELECT count(*) FROM (SELECT id FROM t WHERE id <> 5 OFFSET 0) a JOIN t b ON 100 / (a.id - 5) = b.id;
SELECT a.id, b IS NULL FROM t a LEFT JOIN t b ON a.id = b.id AND b.flag WHERE a.id < 4 ORDER BY 1;

\echo Limits
SELECT id, amount FROM t ORDER BY amount DESC, id LIMIT 2 OFFSET 29;
SELECT n FROM (SELECT name AS n, id FROM t OFFSET 0) x ORDER BY n DESC NULLS LAST LIMIT 2;
SELECT id FROM t WHERE md5(name) < '1' ORDER BY id LIMIT 2;
SELECT count(*) FROM (SELECT FROM t ORDER BY code FETCH FIRST 1 ROW WITH TIES) x;

\echo Joins
CREATE TABLE few (id int PRIMARY KEY);
INSERT INTO few VALUES (2), (3), (1000);
ANALYZE few;
SELECT few.id, name FROM few LEFT JOIN t USING (id) ORDER BY 1;
SELECT id, (SELECT name FROM t WHERE t.id = few.id), EXISTS (SELECT FROM t WHERE t.id > few.id) FROM few ORDER BY 1;
SELECT few.id, x.id FROM few, LATERAL (SELECT id FROM t WHERE t.id > few.id ORDER BY id LIMIT 2) x ORDER BY 1, 2;
SELECT id FROM few WHERE NOT EXISTS (SELECT FROM t WHERE t.id = few.id);
SELECT count(*), count(b) FROM t a LEFT JOIN t b ON a.id = b.id + 100;
ANALYZE t;
SELECT null_frac::numeric(3, 2), n_distinct FROM pg_stats WHERE schemaname = 'near' AND tablename = 't' AND attname = 'flag';
COPY (SELECT id FROM t WHERE id < 3 ORDER BY 1) TO STDOUT;
CREATE MATERIALIZED VIEW kept AS SELECT id FROM t WHERE id < 4;
REFRESH MATERIALIZED VIEW kept;
SELECT sum(id) FROM kept;

\echo Partitions
CREATE TABLE parts (name text, id int) PARTITION BY RANGE (id);
CREATE TABLE high PARTITION OF parts FOR VALUES FROM (1000) TO (2000);
CREATE FOREIGN TABLE low (id int, name text) SERVER s OPTIONS (schema_name 'far', table_name 't');
ALTER TABLE parts ATTACH PARTITION low FOR VALUES FROM (0) TO (1000);
INSERT INTO high VALUES ('local', 1000);
SELECT tableoid::regclass, * FROM parts WHERE id >= 299 ORDER BY id;
SELECT * FROM parts ORDER BY id DESC LIMIT 2;
SELECT min(id), max(id), count(*) FROM parts;
SELECT * FROM few JOIN parts USING (id) ORDER BY 1;
SELECT id, (SELECT name FROM parts WHERE parts.id = few.id) FROM few ORDER BY 1;

\echo Errors and cursors
CREATE DOMAIN small AS int CHECK (VALUE < 5);
CREATE FOREIGN TABLE wrong (id small, name int, absent int) SERVER s OPTIONS (schema_name 'far', table_name 't');
SELECT max(id) FROM wrong;
SELECT name FROM wrong;
SELECT absent FROM wrong;
BEGIN;
DECLARE c CURSOR FOR SELECT id FROM t WHERE id > 280;
DECLARE h CURSOR WITH HOLD FOR SELECT id FROM t WHERE id > 280;
MOVE 1 IN c;
SAVEPOINT a;
SELECT count(*) FROM t WHERE 1 / (id - 100) = 1;
ROLLBACK TO a;
MOVE ALL IN c;
DECLARE late CURSOR FOR SELECT id FROM t;
SAVEPOINT b;
MOVE 1 IN late;
SELECT count(*) FROM t WHERE 1 / (id - 100) = 1;
ROLLBACK TO b;
MOVE ALL IN late;
SELECT server_name, postgres_fdw_disconnect('s') FROM postgres_fdw_get_connections();
COMMIT;
MOVE ALL IN h;
SELECT postgres_fdw_disconnect('missing');
SELECT postgres_fdw_disconnect_all(), postgres_fdw_disconnect('s');
ALTER SERVER s OPTIONS (keep_connections 'off');
SELECT count(*) FROM t;
SELECT count(*) FROM postgres_fdw_get_connections();
ALTER SERVER s OPTIONS (DROP keep_connections);

\echo Rights
CREATE ROLE reader;
GRANT USAGE ON SCHEMA near TO reader;
GRANT USAGE ON FOREIGN SERVER s TO reader;
CREATE VIEW owners AS SELECT count(*) FROM t;
CREATE VIEW invokers WITH (security_invoker) AS SELECT count(*) FROM t;
GRANT SELECT ON t, owners, invokers TO reader;
CREATE FUNCTION open_as_owner() RETURNS refcursor LANGUAGE plpgsql SECURITY DEFINER AS
$$ DECLARE c refcursor := 'opened'; BEGIN OPEN c FOR SELECT count(*) FROM t; RETURN c; END $$;
SET ROLE reader;
BEGIN; SELECT open_as_owner(); FETCH opened; COMMIT;
SELECT * FROM owners;
SELECT * FROM invokers;
SELECT * FROM low;
CREATE USER MAPPING FOR reader SERVER s OPTIONS (user :'user');
SELECT * FROM invokers;
ALTER USER MAPPING FOR reader SERVER s OPTIONS (password 'unused');
SELECT * FROM invokers;
ALTER USER MAPPING FOR reader SERVER s OPTIONS (password_required 'false');
ALTER USER MAPPING FOR reader SERVER s OPTIONS (sslkey 'node.key');
RESET ROLE;
ALTER USER MAPPING FOR reader SERVER s OPTIONS (password_required 'false');
SET ROLE reader;
SELECT * FROM invokers;
RESET ROLE;

SET client_min_messages = error;
DROP SCHEMA near CASCADE;
DROP EXTENSION postgres_fdw CASCADE;
DROP ROLE reader;
