CREATE DATABASE shop LOCALE 'en_US.UTF-8' TEMPLATE template0;
ALTER DATABASE shop SET postgresql_version = 18;
\c shop
CREATE TABLE word (name text PRIMARY KEY);
INSERT INTO word VALUES ('C'), ('b'), ('Äpfel');
CREATE EXTENSION greeting;

CREATE TABLE stay (room int4range, during daterange, guests int CHECK (guests > 9) NOT ENFORCED,
    towels int GENERATED ALWAYS AS (guests * 2) VIRTUAL, id uuid DEFAULT uuidv7(),
    notice interval DEFAULT 'infinity', extras jsonb DEFAULT '[5]',
    CONSTRAINT guests_needed NOT NULL guests, PRIMARY KEY (room, during WITHOUT OVERLAPS));
INSERT INTO stay VALUES ('[1,1]', '[2026-01-01,2026-01-10)', 2);
CREATE VIEW summary AS SELECT uuid_extract_version(id), towels, notice, extra
    FROM stay, JSON_TABLE(extras, '$[*]' COLUMNS (extra int PATH '$'));

CREATE EXTENSION vector;
CREATE TABLE place (id int PRIMARY KEY, at vector(3));
INSERT INTO place SELECT g, ARRAY[g % 50, g / 50, 0] FROM generate_series(1, 2000) g;
CREATE INDEX ON place USING hnsw (at vector_l2_ops);

CREATE TABLE event (tag text);
CREATE FUNCTION record_event() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO event VALUES (tg_tag); END';
CREATE EVENT TRIGGER record_event ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA') EXECUTE FUNCTION record_event();
