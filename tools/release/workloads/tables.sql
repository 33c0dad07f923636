-- The tables of the transactions in this folder. The file can run again after a failure.
DROP TABLE IF EXISTS branches, tellers, accounts, history, items, members, votes, posts, visits;

CREATE TABLE branches (id int PRIMARY KEY, balance int, filler char(88)) WITH (tablets = :tablets);
CREATE TABLE tellers (id int PRIMARY KEY, branch int, balance int, filler char(84)) WITH (tablets = :tablets);
CREATE TABLE accounts (id int PRIMARY KEY, branch int, balance int, filler char(84)) WITH (tablets = :tablets);
CREATE TABLE history (teller int, branch int, account int, delta int, at timestamp, filler char(22))
    WITH (tablets = :tablets);
INSERT INTO branches SELECT i, 0 FROM generate_series(1, 100) i;
INSERT INTO tellers SELECT i, i % 100, 0 FROM generate_series(1, 20000) i;
INSERT INTO accounts SELECT i, i / 200, 0, '' FROM generate_series(1, 20000) i;

CREATE TABLE items (id int PRIMARY KEY, k int NOT NULL, c char(120), pad char(60)) WITH (tablets = :tablets);
CREATE INDEX ON items (k);
INSERT INTO items SELECT i, i * 7919 % 20000, repeat(md5('c' || i), 3), md5('pad' || i)
    FROM generate_series(1, 20000) i;

-- These tables keep the default of one tablet.
CREATE TABLE members (id int PRIMARY KEY, name varchar(40) UNIQUE, credit numeric(12,2), is_active boolean);
CREATE TABLE posts (
    id bigserial PRIMARY KEY, author int NOT NULL REFERENCES members, body text,
    score float8 CHECK (score >= 0), created timestamptz DEFAULT now());
CREATE INDEX ON posts (author, created);
CREATE TABLE votes (post bigint, member int, weight smallint, PRIMARY KEY (post, member));
CREATE TABLE visits (member int, day date, n bigint, PRIMARY KEY (member, day));
INSERT INTO members SELECT i, 'member ' || i, i / 7.0, i % 9 > 0 FROM generate_series(1, 20000) i;
INSERT INTO posts (author, body, score) SELECT 1 + i % 2000, md5('body' || i), i % 13 FROM generate_series(1, 20000) i;

CREATE OR REPLACE FUNCTION count_visit(visitor int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    total bigint;
BEGIN
    INSERT INTO visits VALUES (visitor, current_date, 1)
        ON CONFLICT (member, day) DO UPDATE SET n = visits.n + 1 RETURNING n INTO total;
    IF total > 3 THEN
        total := total - 1;
    END IF;
    RETURN total;
END $$;

VACUUM ANALYZE branches, tellers, accounts, items, members, posts;
