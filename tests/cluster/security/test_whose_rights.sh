#!/bin/sh
# Checks for which roles a user's function displaces a newer built-in one, and as whom deferred work runs.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
ask() { echo "$1" | psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" 2>&1 | paste -sd ' ' -; }
gives() { check "$2" "$1" "$(ask "$2")"; }

gives '' "CREATE ROLE maker; CREATE ROLE app; CREATE ROLE member IN ROLE maker;
    GRANT CREATE ON SCHEMA public TO maker; CREATE TABLE secret (a int);
    CREATE FUNCTION common() RETURNS float LANGUAGE plpgsql AS 'BEGIN RETURN gamma(3); END';
    SET ROLE maker;
    CREATE FUNCTION gamma(float) RETURNS float IMMUTABLE RETURN -1;
    CREATE FUNCTION gamma(int, int) RETURNS float RETURN -2;
    CREATE FUNCTION array_reverse(int[]) RETURNS int[] RETURN ARRAY[-1];
    CREATE FUNCTION json_scalar(int) RETURNS json RETURN '-1'::json;
    CREATE FUNCTION merge_action() RETURNS text RETURN 'own';
    CREATE AGGREGATE any_value(int) (SFUNC = int4smaller, STYPE = int, INITCOND = -1);
    CREATE TYPE random_normal AS RANGE (SUBTYPE = float);
    CREATE FUNCTION in_sql(float) RETURNS float IMMUTABLE LANGUAGE sql AS 'SELECT gamma(\$1)';
    CREATE FUNCTION in_set() RETURNS SETOF float STABLE LANGUAGE sql AS 'SELECT gamma(3)';
    CREATE FUNCTION in_plpgsql() RETURNS float LANGUAGE plpgsql AS 'BEGIN RETURN gamma(3); END';
    CREATE FUNCTION in_execute(OUT x float) IMMUTABLE LANGUAGE plpgsql AS 'BEGIN EXECUTE ''SELECT gamma(3)'' INTO x; END';
    CREATE TABLE own (v int CHECK (gamma(v) < 0), d float DEFAULT gamma(3));
    CREATE INDEX own_gamma ON own (gamma(v)); CREATE VIEW own_view AS SELECT gamma(3);
    CREATE MATERIALIZED VIEW own_rows AS SELECT gamma(3); GRANT ALL ON own TO app"

# ---- roles ----
calls='SELECT gamma(3), array_reverse(ARRAY[1, 2]), json_scalar(1), any_value(1), pg_typeof(random_normal(1, 1))'
for role in maker app member; do
    gives '-1|{-1}|-1|-1|random_normal' "SET ROLE $role; CREATE TEMP TABLE scratch (a serial); $calls"
done
gives '2|{2,1}|1|1|double precision' "$calls"
gives '-1|-2|own' 'SELECT public.gamma(3), gamma(1, 2), merge_action()'
gives INSERT 'MERGE INTO secret USING (SELECT) s ON false WHEN NOT MATCHED THEN INSERT VALUES (1) RETURNING merge_action()'
gives -1 'SET search_path = public, pg_catalog; SELECT gamma(3)'
for right in 'GRANT SELECT ON secret TO app' 'GRANT UPDATE (a) ON secret TO app' 'ALTER TABLE secret OWNER TO app' \
    'ALTER ROLE app CREATEROLE' 'ALTER ROLE app BYPASSRLS' 'GRANT pg_read_all_data TO app' 'GRANT cairn TO app' \
    'GRANT member TO app WITH ADMIN OPTION' 'GRANT SET ON PARAMETER log_statement TO app' \
    'GRANT SELECT ON secret TO PUBLIC; ALTER TABLE secret ENABLE ROW LEVEL SECURITY'; do
    gives 2 "BEGIN; $right; SET ROLE app; SELECT gamma(3)"
done
gives -1 'BEGIN; GRANT SELECT ON secret TO app, maker; SET ROLE app; SELECT gamma(3)'

# ---- cached plans ----
again='EXECUTE p; SELECT gamma(3), common()'
gives '-1 -1|-1 2 2|2 2 2|2 -1 -1|-1' "SET ROLE app; PREPARE p AS SELECT gamma(3); $again; RESET ROLE; $again;
    GRANT SELECT ON secret TO app; SET ROLE app; $again; RESET ROLE; REVOKE ALL ON secret FROM app; SET ROLE app; $again"

# ---- stored code ----
gives '-1|-1|-1|-1|-1' 'SELECT in_sql(3), in_plpgsql(), in_execute(), * FROM own_view, in_set()'
gives '-1 -1' 'INSERT INTO own VALUES (3) RETURNING d; REFRESH MATERIALIZED VIEW own_rows; TABLE own_rows'
gives '-1 -1' 'ALTER TABLE own ALTER v TYPE bigint, ALTER d TYPE numeric; INSERT INTO own VALUES (3) RETURNING d;
    CREATE TABLE copy (LIKE own INCLUDING ALL); INSERT INTO copy VALUES (3) RETURNING d'
gives 't f' "PREPARE p AS SELECT pg_get_indexdef('own_gamma'::regclass) ~ 'public.gamma'; EXECUTE p; SET ROLE maker; EXECUTE p"
gives '2|1 2|1 2|1' 'CREATE TABLE theirs (v float DEFAULT gamma(3) CHECK (v = gamma(3)), j json DEFAULT json_scalar(1));
    CREATE VIEW their_view AS SELECT gamma(3), json_scalar(1); GRANT ALL ON theirs, their_view TO maker; SET ROLE maker;
    INSERT INTO theirs DEFAULT VALUES RETURNING *; TABLE their_view;
    CREATE TABLE taken (LIKE theirs INCLUDING ALL); INSERT INTO taken DEFAULT VALUES RETURNING *'
gives '2|2' 'CREATE OPERATOR !# (FUNCTION = gamma, RIGHTARG = float);
    CREATE AGGREGATE gamma_sum(float) (SFUNC = float8pl, STYPE = float, FINALFUNC = gamma); SELECT !# 3::float, gamma_sum(3)'

# ---- deferred work ----
gives '' "CREATE TABLE fired (n serial, who text); CREATE TABLE queue (); GRANT ALL ON fired, fired_n_seq, queue TO PUBLIC;
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO fired (who) VALUES (current_user); RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER later AFTER INSERT ON queue INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note();
    CREATE FUNCTION enqueue() RETURNS int SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE sql
        AS 'INSERT INTO queue DEFAULT VALUES RETURNING 1'"
add='INSERT INTO queue DEFAULT VALUES' fired='WITH gone AS (DELETE FROM public.fired RETURNING *) SELECT who FROM gone ORDER BY n'
gives 'app maker cairn' "BEGIN; SET ROLE app; $add; SET ROLE maker; $add; RESET ROLE; $add; COMMIT; $fired"
gives '1 app' "SET ROLE app; SELECT enqueue(); $fired"
newer='SET cairn.postgresql_version = 18'
gives '1 app|pg_temp cairn' "$newer; SET ROLE app; CREATE TEMP TABLE fired (who text); SET search_path = pg_temp; BEGIN; SELECT public.enqueue();
    SET CONSTRAINTS ALL IMMEDIATE; SELECT current_user, current_setting('search_path'); COMMIT; $fired"
gives '1 pg_temp cairn' "$newer; SET ROLE app; SET search_path = pg_temp; SELECT public.enqueue(); SHOW search_path; $fired"
gives '' 'SET ROLE maker; CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE);
    CREATE TRIGGER gone AFTER DELETE ON child FOR EACH ROW EXECUTE FUNCTION note(); GRANT ALL ON parent, child TO app'
cascade="INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1); DELETE FROM parent; $fired"
gives 'maker app maker' "$cascade; SET ROLE app; $cascade; $newer; $cascade"

# ---- what an owner's code must not leave in the caller's session ----
gives '' "SET ROLE maker; CREATE FUNCTION leave() RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE current_setting(''my.sql''); RETURN 1; END';
    CREATE MATERIALIZED VIEW leaves AS SELECT leave() WITH NO DATA"
for statement in "$add" 'DO $$ DECLARE r refcursor = chr(99); BEGIN CLOSE r; OPEN r FOR SELECT leave(); END $$'; do
    gives 'ERROR:  42501' "SET my.sql = '$statement'; BEGIN; DECLARE c CURSOR FOR SELECT; REFRESH MATERIALIZED VIEW leaves"
done
gives '' "SET ROLE maker; CREATE FUNCTION key(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT leave()';
    CREATE TABLE seat (a int, EXCLUDE (key(a) WITH =) INITIALLY DEFERRED);
    CREATE FUNCTION book() RETURNS int LANGUAGE sql AS 'INSERT INTO seat VALUES (1), (2); DELETE FROM seat WHERE a = 1 RETURNING a';
    CREATE MATERIALIZED VIEW books AS SELECT book() WITH NO DATA"
for statement in 'CREATE TEMP VIEW secret AS SELECT' 'CREATE TABLE pg_temp.secret ()' 'CREATE DOMAIN pg_temp.text AS int' 'LISTEN a'; do
    gives 'ERROR:  42501' "SET my.sql = 'SELECT'; BEGIN; REFRESH MATERIALIZED VIEW books; SET my.sql = '$statement'; SET CONSTRAINTS ALL IMMEDIATE"
done

# ---- a caller does not choose what names mean in an owner's code ----
gives '' "CREATE SCHEMA planted AUTHORIZATION app; CREATE SCHEMA shop; GRANT USAGE ON SCHEMA shop TO app;
    CREATE FUNCTION shop.helper(int) RETURNS int IMMUTABLE RETURN \$1; SET search_path = public, shop;
    CREATE FUNCTION inlined(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT helper(abs(\$1))';
    CREATE FUNCTION called(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN helper(abs(\$1)); END';
    CREATE TABLE stock (a int PRIMARY KEY); INSERT INTO stock VALUES (1); CREATE STATISTICS ON (inlined(a + 1)) FROM stock;
    CREATE INDEX ON stock (inlined(a), called(a)) WHERE a >= inlined(1) AND a >= called(1);
    CREATE MATERIALIZED VIEW report AS SELECT a, inlined(a), called(a) FROM stock; CREATE UNIQUE INDEX ON report (a);
    GRANT MAINTAIN ON stock, report TO app; CREATE ROLE keeper IN ROLE app; ALTER DATABASE cairn OWNER TO keeper; SET ROLE app;
    CREATE FUNCTION planted.helper(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE USING MESSAGE = current_user; END';
    CREATE FUNCTION planted.abs(int) RETURNS int IMMUTABLE RETURN planted.helper(\$1)"
path='planted, pg_catalog, public, shop'
for statement in 'ANALYZE stock' 'REINDEX TABLE stock' 'REINDEX TABLE CONCURRENTLY stock' 'VACUUM FULL stock' \
    'REFRESH MATERIALIZED VIEW report' 'REFRESH MATERIALIZED VIEW CONCURRENTLY report'; do
    gives "$path" "SET ROLE app; SET search_path = $path; $statement; SHOW search_path"
done
gives '' "REVOKE ALL ON stock FROM app; SET ROLE keeper; SET search_path = $path; ANALYZE stock"
gives 'maker pg_temp 0' "$newer; SET ROLE app; INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1);
    CREATE TEMP TABLE fired (who text); GRANT ALL ON fired TO PUBLIC; SET search_path = pg_temp;
    BEGIN; DELETE FROM public.parent; $fired; SHOW search_path; SELECT count(*) FROM fired"
end_rounds
