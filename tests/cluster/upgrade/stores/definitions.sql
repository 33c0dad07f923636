-- Every kind of stored definition, with names that later versions of SQL make keywords.
CREATE SCHEMA json_table;
CREATE ROLE reader;
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE COLLATION plain FROM "C";
CREATE SEQUENCE counter;
CREATE TEXT SEARCH DICTIONARY words (template = simple);
CREATE TEXT SEARCH CONFIGURATION prose (copy = english);
ALTER TEXT SEARCH CONFIGURATION prose ALTER MAPPING FOR asciiword WITH words;
CREATE FUNCTION json_value(system_user int DEFAULT 2 + 1) RETURNS int IMMUTABLE RETURN system_user * 2;
CREATE FUNCTION merge_action() RETURNS text IMMUTABLE BEGIN ATOMIC SELECT 'mine'; END;
CREATE FUNCTION system_user() RETURNS text IMMUTABLE RETURN merge_action() || json_value(1)::text;
CREATE FUNCTION json_table(int) RETURNS SETOF int BEGIN ATOMIC SELECT generate_series(1, $1); END;
CREATE FUNCTION score(mood) RETURNS int IMMUTABLE RETURN CASE WHEN $1 = 'sad' THEN 1 ELSE 2 END;
CREATE CAST (mood AS int) WITH FUNCTION score(mood);
CREATE OPERATOR json_table.<<< (leftarg = int, rightarg = int, function = int4lt);
CREATE DOMAIN json_value AS int DEFAULT json_value(4) CHECK (VALUE > 'glad'::mood::int);

CREATE TABLE json_table (
    id serial PRIMARY KEY,
    system_user int CONSTRAINT small CHECK (json_value(system_user) < 100),
    json_value json_value,
    merge_action text DEFAULT merge_action(),
    m mood DEFAULT 'glad',
    kind regtype DEFAULT 'mood',
    ticket int8 DEFAULT nextval('counter'),
    twice int GENERATED ALWAYS AS (json_value(system_user)) STORED);
CREATE UNIQUE INDEX once ON json_table (json_value(system_user), (merge_action COLLATE plain)) WHERE system_user > 0;
INSERT INTO json_table (system_user, m) VALUES (1, 'sad'), (2, 'glad');
ALTER TABLE json_table ENABLE ROW LEVEL SECURITY;
GRANT SELECT ON json_table TO reader;
CREATE POLICY visible ON json_table USING (m::text <> 'sad' AND m::int > 0 AND system_user IN (SELECT * FROM json_table(5)));
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.merge_action := ''stamped''; RETURN new; END';
CREATE TRIGGER stamp BEFORE INSERT ON json_table FOR EACH ROW WHEN (json_value(new.system_user) = 14) EXECUTE FUNCTION stamp();

CREATE TABLE merge_action (system_user int, json_value text);
CREATE RULE logged AS ON DELETE TO json_table WHERE old.system_user > 1
    DO INSERT INTO merge_action VALUES (old.system_user + old.m::int, old.m::text);
CREATE PROCEDURE raise_all(json_table int) BEGIN ATOMIC UPDATE merge_action SET system_user = system_user + json_table; END;
CREATE FUNCTION summary(json_table) RETURNS int RETURN $1.id * 10;

CREATE VIEW system_user AS
    WITH merge_action (system_user) AS (SELECT * FROM json_table(2) json_value)
    SELECT system_user, system_user() AS json_value, m::text AS label, m::int AS score, json_table.summary,
           to_tsvector('prose', 'cats'), json_value() AS merge_action
    FROM json_table JOIN merge_action USING (system_user)
    WHERE m::text = 'glad' AND kind = 'mood'::regtype AND id OPERATOR(json_table.<<<) 3;
CREATE MATERIALIZED VIEW totals AS SELECT sum(system_user.m::int), min(m::text) FROM json_table system_user;

CREATE TABLE parted (
    system_user int CONSTRAINT low CHECK (system_user OPERATOR(json_table.<<<) 9),
    kind regtype CHECK (kind <> 'public.mood'::regtype)) PARTITION BY LIST (json_value(system_user));
CREATE INDEX ON parted (system_user) WHERE kind = 'public.mood'::regtype;
CREATE TABLE parted_two PARTITION OF parted FOR VALUES IN (2);
