-- Indexes and constraints whose functions depend on the session, for test_restore_functions.sh.
CREATE ROLE tenant;
CREATE ROLE stranger;
CREATE DATABASE shop;
CREATE DATABASE doubtful;
CREATE SCHEMA app;
CREATE SCHEMA "Util s";
CREATE SCHEMA extensions;
CREATE EXTENSION pgcrypto SCHEMA extensions;
SET search_path = app, "Util s", extensions;

-- The search path, in every kind of stored expression.
CREATE FUNCTION fold(x text) RETURNS text LANGUAGE sql IMMUTABLE RETURN lower(x);
CREATE FUNCTION "Util s"."Trim it"(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT btrim(x)';
CREATE FUNCTION name_key(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT fold(x)';
CREATE FUNCTION long_key(x text) RETURNS bytea LANGUAGE plpgsql IMMUTABLE AS
    $$DECLARE v text; BEGIN EXECUTE 'SELECT "Trim it"(NAME_KEY($1))' INTO v USING x; RETURN digest(v, 'md5'); END$$;
CREATE DOMAIN word AS text CHECK (name_key(VALUE) <> '');
CREATE TABLE member (id int PRIMARY KEY, name text CHECK (long_key(name) <> ''), nick word,
    key text GENERATED ALWAYS AS (name_key(name)) STORED, EXCLUDE (long_key(nick) WITH =)) WITH (tablets = 3);
CREATE UNIQUE INDEX ON member (name_key(name));
CREATE INDEX ON member (id) WHERE long_key(name) <> '';
CREATE INDEX ON member ((name::word));
INSERT INTO member VALUES (1, 'A', 'x'), (2, 'B', 'y');
CREATE TABLE parted (name text) PARTITION BY LIST (name_key(name));
CREATE TABLE public.part PARTITION OF parted FOR VALUES IN ('a');
CREATE INDEX ON parted (long_key(name));
INSERT INTO parted VALUES ('A');
CREATE MATERIALIZED VIEW names AS SELECT name FROM member;
CREATE INDEX ON names (name_key(name));

-- The first search path fails only after many entries have been written.
CREATE FUNCTION public.late(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS
    $$BEGIN IF i = 9000 THEN PERFORM fold(''); END IF; RETURN i; END$$;
CREATE TABLE public.many AS SELECT generate_series(1, 9000) AS i;
CREATE UNIQUE INDEX ON public.many (public.late(i));

-- Other tables, which are restored before and after the indexed one.
CREATE TABLE visit (name text);
CREATE TABLE bonus (member int UNIQUE, points int);
INSERT INTO bonus VALUES (1, 10), (2, 20);
CREATE FUNCTION points_of(x text) RETURNS int LANGUAGE sql IMMUTABLE AS
    'SELECT points FROM app.member m JOIN app.bonus b ON b.member = m.id WHERE app.name_key(m.name) = x';
CREATE INDEX ON visit (points_of(name));
INSERT INTO visit VALUES ('a'), ('b');

-- A check must not call a closer match that was created after the constraint.
CREATE FUNCTION is_fine(anyelement) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT true';
CREATE TABLE rivaled (v varchar CHECK (is_fine(v))) PARTITION BY LIST (is_fine(v));
CREATE TABLE rivaled_part PARTITION OF rivaled FOR VALUES IN (true);
INSERT INTO rivaled VALUES ('a');
CREATE FUNCTION is_fine(varchar) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT false';

-- Stored settings decide, although the function's own schema has the name too.
ALTER DATABASE shop SET TimeZone = 'Asia/Tokyo';
ALTER ROLE tenant SET shop.salt = 'it''s';
ALTER ROLE tenant IN DATABASE shop SET search_path = "$user", app;
\connect shop
CREATE EXTENSION hstore;
CREATE TABLE built_in (at timestamptz CHECK (at::date = '2024-01-02'));
CREATE INDEX ON built_in ((hstore(ROW(at)) -> 'f1'));
INSERT INTO built_in VALUES ('2024-01-01 23:00Z');
CREATE SCHEMA AUTHORIZATION tenant;
CREATE SCHEMA app AUTHORIZATION tenant;
SET ROLE tenant;
SET shop.salt = 'it''s';
CREATE FUNCTION tenant.salt() RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT current_setting('shop.salt')$$;
CREATE FUNCTION app.salt() RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT 'wrong'$$;
CREATE FUNCTION app.day_of(t timestamptz) RETURNS text LANGUAGE sql IMMUTABLE AS
    $$SELECT concat_ws(' ', t::date, salt(), current_database())$$;
CREATE TABLE app.sale (at timestamptz CHECK (app.day_of(at) > '2024-01-02'));
CREATE INDEX ON app.sale (app.day_of(at));
INSERT INTO app.sale VALUES ('2024-01-01 23:00Z');

-- A restore cannot know the entries of these indexes.
\connect doubtful
CREATE SCHEMA app;
CREATE SCHEMA AUTHORIZATION stranger;
SET search_path = app, stranger;
SET app.secret = 's';
CREATE FUNCTION app.fold(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(x)';
CREATE FUNCTION public.fold(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT upper(x)';
CREATE FUNCTION stranger.lent(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT x';
ALTER FUNCTION lent OWNER TO stranger;
CREATE FUNCTION two_ways(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT fold(x)';
CREATE FUNCTION secret(x text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT x || current_setting('app.secret')$$;
CREATE FUNCTION borrows(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lent(x)';
CREATE FUNCTION changed(x text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT x';
CREATE TEXT SEARCH CONFIGURATION gone (COPY = english);
CREATE TABLE t (x text, language regconfig);
CREATE INDEX dropped ON t USING gin (to_tsvector(language, x));
CREATE INDEX ambiguous ON t (two_ways(x));
CREATE INDEX unset ON t (secret(x));
CREATE INDEX untrusted ON t (borrows(x));
CREATE UNIQUE INDEX duplicated ON t (changed(x));
INSERT INTO t VALUES ('Aa', 'english'), ('Bb', 'gone');
DROP TEXT SEARCH CONFIGURATION gone;
CREATE OR REPLACE FUNCTION changed(x text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT ''$$;
