-- The tables of test_subscription.sh. The variable `publisher` says which side this is.
CREATE TYPE mood AS ENUM ('fine', 'sad');
CREATE TABLE plain (id int PRIMARY KEY, u int UNIQUE, big text, m mood, d date, c char(3), b bit(2), a text[],
    twice int GENERATED ALWAYS AS (id * 2) STORED);
CREATE TABLE keyless (a int, j jsonb);
CREATE TABLE "Odd ""one" ("it's" text PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, v int);
CREATE TABLE filtered (id int PRIMARY KEY, shown text, hidden text);
CREATE TABLE parted (id int, v text) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10);
CREATE TABLE high PARTITION OF parted DEFAULT;
CREATE TABLE watched (id int PRIMARY KEY, v int);
CREATE TABLE child (id int PRIMARY KEY REFERENCES watched);
CREATE TABLE late (n int);
CREATE TABLE mark (n int PRIMARY KEY);
CREATE TABLE nothing ();
CREATE TABLE guarded (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v int);
CREATE TABLE narrow (k text PRIMARY KEY, v text);
\if :publisher
CREATE TABLE divided (id int, zone int, v text, PRIMARY KEY (id, zone));
INSERT INTO divided SELECT i / 2, i % 2 FROM generate_series(0, 7) i;
ALTER TABLE plain ALTER big SET STORAGE EXTERNAL;
ALTER TABLE filtered ALTER shown SET STORAGE EXTERNAL;
ALTER TABLE keyless REPLICA IDENTITY FULL;
ALTER TABLE parted REPLICA IDENTITY FULL;
ALTER TABLE low REPLICA IDENTITY FULL;
ALTER TABLE high REPLICA IDENTITY FULL;
CREATE PUBLICATION main FOR TABLE plain, keyless, "Odd ""one", parted, watched, child, mark, nothing, guarded, narrow,
    divided, filtered (id, shown) WHERE (id < 3) WITH (publish_via_partition_root);
CREATE PUBLICATION "o'ther" FOR TABLE filtered (id, shown) WHERE (id > 8);
CREATE PUBLICATION late FOR TABLE late;
INSERT INTO plain SELECT i, i, repeat(E'é"\\\'\n', 900), 'fine', '2020-03-04', 'ab', '10', '{NULL,"a,b"}' FROM generate_series(1, 9) i;
INSERT INTO keyless VALUES (1, '{}'), (1, '{}'), (1, '{}'), (NULL, NULL);
INSERT INTO "Odd ""one" VALUES ('a'), ('b');
INSERT INTO filtered SELECT i, 's', 'h' FROM generate_series(1, 10) i;
UPDATE filtered SET shown = repeat('s', 3000) WHERE id = 6;
INSERT INTO guarded (v) VALUES (1);
INSERT INTO narrow VALUES ('ééé', 'a');
INSERT INTO parted VALUES (1, 'a'), (2, 'b'), (11, 'c');
INSERT INTO watched VALUES (1, 1);
INSERT INTO nothing DEFAULT VALUES;
\else
CREATE TABLE divided (id int, zone int, v text) PARTITION BY LIST (zone);
CREATE TABLE east PARTITION OF divided (PRIMARY KEY (id)) FOR VALUES IN (0);
CREATE TABLE west (v text, zone int, id int PRIMARY KEY);
ALTER TABLE divided ATTACH PARTITION west FOR VALUES IN (1);
ALTER TABLE plain ADD own text DEFAULT 'default';
ALTER TABLE "Odd ""one" ADD own text DEFAULT 'default';
CREATE DOMAIN short varchar(3);
CREATE DOMAIN code short;
ALTER TABLE filtered ALTER shown TYPE code;
ALTER TABLE narrow ALTER k TYPE varchar(3);
CREATE FUNCTION guess(text) RETURNS mood RETURN 'fine'::mood;
CREATE CAST (text AS mood) WITH FUNCTION guess;
CREATE TABLE fired (n serial, what text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO public.fired (what) VALUES (concat_ws(' ', TG_NAME, TG_OP, OLD, NEW));
    RETURN NULL;
END $$;
CREATE TRIGGER ordinary AFTER INSERT ON watched FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER each_row AFTER INSERT OR UPDATE OR DELETE ON watched FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER whole AFTER INSERT OR UPDATE OR TRUNCATE ON watched EXECUTE FUNCTION note();
ALTER TABLE watched ENABLE REPLICA TRIGGER each_row, ENABLE ALWAYS TRIGGER whole;
CREATE TRIGGER refuse BEFORE UPDATE ON guarded FOR EACH ROW EXECUTE FUNCTION note();
CREATE CONSTRAINT TRIGGER at_once AFTER INSERT ON guarded DEFERRABLE FOR EACH ROW WHEN (NEW.v > 1) EXECUTE FUNCTION note();
ALTER TABLE guarded ENABLE REPLICA TRIGGER refuse, ENABLE REPLICA TRIGGER at_once;
\endif
