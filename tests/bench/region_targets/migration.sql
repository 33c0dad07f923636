-- A migration of 50 steps, each in a transaction of its own.
-- repeat 5
CREATE TABLE blog:n0:i (id bigserial PRIMARY KEY, name text NOT NULL);
CREATE TABLE post:n0:i (id bigserial PRIMARY KEY, blog_id bigint, title text);
ALTER TABLE post:n0:i ADD FOREIGN KEY (blog_id) REFERENCES blog:n0:i;
CREATE INDEX ON post:n0:i (blog_id);
ALTER TABLE post:n0:i ADD COLUMN score int DEFAULT 0;
CREATE UNIQUE INDEX ON blog:n0:i (name);
ALTER TABLE post:n0:i ALTER title SET NOT NULL;
ALTER TABLE post:n0:i RENAME title TO heading;
ALTER TABLE post:n0:i ADD CHECK (score >= 0);
INSERT INTO migrations VALUES (:n0:i);
-- end repeat
