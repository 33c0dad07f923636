-- Run by release 6ea44e6d on a new store. It stored these arrays with the element type of their source.
CREATE EXTENSION citext;
CREATE TABLE tagged (id int PRIMARY KEY, tags citext[] UNIQUE, codes bpchar[], plain text[], good varchar[]);
INSERT INTO tagged VALUES (1, ARRAY['Red', NULL, 'a,"b']::text[], ARRAY['x ']::text[], ARRAY['Up']::citext[], ARRAY['v']::text[]),
                          (2, '{Blue}', '{y}', '{Down}', '{w}'), (3, '{}'::text[], NULL, NULL, NULL);
CREATE TABLE keyed (k citext[] PRIMARY KEY, copy citext[] GENERATED ALWAYS AS (k) STORED);
INSERT INTO keyed VALUES (ARRAY['Key']::text[]);
CREATE MATERIALIZED VIEW kept AS SELECT ARRAY['Old']::text[]::citext[] AS names;
CREATE MATERIALIZED VIEW unfilled AS SELECT plain FROM tagged WITH NO DATA;
CREATE VIEW grouped AS SELECT row_to_json(s) AS j FROM keyed LEFT JOIN (SELECT id FROM tagged) s ON s.id = 1 GROUP BY s.id;
