CREATE ROLE clerk LOGIN PASSWORD 'a word for this test';
CREATE TYPE span AS RANGE (subtype = float8);
CREATE TABLE letter (id int PRIMARY KEY, writer name, title text COLLATE "de-x-icu", body text, weight span, head xml);
CREATE INDEX ON letter (title);
INSERT INTO letter SELECT i, (ARRAY['clerk', 'cairn'])[1 + i % 2], (ARRAY['Zebra', 'Äpfel', 'birne'])[1 + i % 3],
    repeat('the same few words ', 5) || i, span(i, i + 1.5), xmlelement(name n, i) FROM generate_series(1, 3000) i;
CREATE TABLE parcel (grams int) INHERITS (letter);
CREATE TABLE sent (id int);
CREATE RULE note AS ON INSERT TO parcel DO ALSO INSERT INTO sent VALUES (NEW.id);
GRANT SELECT (id, title) ON letter TO clerk;
ALTER TABLE letter ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON letter USING (writer = current_user);
ALTER SYSTEM SET privileges = enforce;
ANALYZE letter;
