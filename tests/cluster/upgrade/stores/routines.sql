-- Stored data that depends on routines whose variables have no collations or domains.
CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE FUNCTION early(a text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN a < 'a'; END $$;
CREATE FUNCTION fold(a text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN lower(a); END $$;
CREATE FUNCTION inlined(a text, b text) RETURNS text IMMUTABLE LANGUAGE sql AS $$ SELECT a || lower(b) $$;
CREATE TABLE word (w text COLLATE "tr-x-icu" CHECK (early(w)), folded text GENERATED ALWAYS AS (fold(w)) STORED);
CREATE UNIQUE INDEX word_fold ON word (fold(w));
CREATE INDEX word_inlined ON word (inlined(w, 'I'));
INSERT INTO word VALUES ('I');
CREATE TABLE part (w text COLLATE "en-x-icu") PARTITION BY LIST (early(w));
CREATE TABLE part_early PARTITION OF part FOR VALUES IN (true);
CREATE TABLE part_late PARTITION OF part FOR VALUES IN (false);
INSERT INTO part VALUES ('Z');

CREATE DOMAIN score AS int;
CREATE FUNCTION other_sum(score, score) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT -1';
CREATE OPERATOR + (leftarg = score, rightarg = score, function = other_sum);
CREATE OPERATOR ### (leftarg = score, rightarg = score, function = other_sum);
CREATE FUNCTION abs(score) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT -2';
CREATE FUNCTION in_pl(a score) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ DECLARE n int; BEGIN
  EXECUTE 'SELECT $1::score + $1::score' INTO n USING a;
  RETURN concat(a + a, a::score + a::score, abs(a::score), n); END $$;
CREATE FUNCTION in_sql(a score) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT a::score + a::score';
CREATE TABLE game (s score CHECK (s + s > 0), twice int GENERATED ALWAYS AS (s + s) STORED);
CREATE INDEX game_all ON game ((s + s), abs(s), (s ### s), in_pl(s), in_sql(s));
CREATE VIEW sums AS SELECT s + s AS plus, abs(s), s ### s AS own, in_pl(s), in_sql(s) FROM game;
INSERT INTO game VALUES (1);

CREATE TABLE person (mail text COLLATE blind, note text);
CREATE FUNCTION annotate() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  new.note := concat(new.mail LIKE '%@%', new.mail = 'A@B'); RETURN new; END $$;
CREATE TRIGGER annotate BEFORE INSERT ON person FOR EACH ROW EXECUTE FUNCTION annotate();
