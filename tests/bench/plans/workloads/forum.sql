-- A forum. Early members write most posts, posts with high scores get most votes, and members stay within their language.
SELECT setseed(0.2);
CREATE TABLE member (id int PRIMARY KEY, language int, reputation int, joined int, seen int, name text);
CREATE TABLE board (id int PRIMARY KEY, language int, topic int);
CREATE TABLE post (id int PRIMARY KEY, author int, board int, score int, created int, edited int, flags int);
CREATE TABLE vote (id int PRIMARY KEY, post int, voter int, kind int);
CREATE TABLE badge (member int, kind int, PRIMARY KEY (member, kind));
INSERT INTO member SELECT g, g % 25, 4000000 / (g + 40), g / 40, g / 40 + CASE WHEN g > 20000 THEN g % 5 ELSE 300 END, 'm' || g FROM generate_series(0, 39999) g;
INSERT INTO board SELECT g, g % 25, g / 25 FROM generate_series(0, 499) g;
INSERT INTO post SELECT g, a, a % 25 + 25 * floor(20 * random() ^ 2), CASE WHEN g % 50 = 0 THEN 100 + g / 50 % 100 ELSE g % 20 END, g / 150,
    g / 150 + CASE WHEN random() < 0.004 THEN g % 200 ELSE 0 END, floor(random() * 16)
    FROM (SELECT g, floor(40000 * random() ^ 5)::int AS a FROM generate_series(0, 150000 * :scale - 1) g) p;
INSERT INTO vote SELECT g, CASE WHEN g % 10 < 8 THEN 50 * floor(random() * 3000 * :scale) ELSE floor(random() * 150000 * :scale) END,
    floor(20050 * random() ^ 2), g % 10 FROM generate_series(0, 500000 * :scale - 1) g;
INSERT INTO badge SELECT m, k FROM generate_series(0, 29) k, generate_series(0, 9999) m WHERE m < 10000 / (k + 1);
CREATE INDEX ON post (author);
CREATE INDEX ON vote (post);
CREATE INDEX ON vote (voter);
ANALYZE;

-- template: top_posts
SELECT m.language, count(*) FROM post p JOIN vote v ON v.post = p.id JOIN member m ON m.id = v.voter WHERE p.score > {160..190} GROUP BY 1;
-- template: badge_holders
SELECT v.kind, count(*) FROM badge b JOIN post p ON p.author = b.member JOIN vote v ON v.post = p.id WHERE b.kind = {15..29} GROUP BY 1;
-- template: own_language
SELECT b.topic, count(*) FROM member m JOIN post p ON p.author = m.id JOIN board b ON b.id = p.board JOIN vote v ON v.post = p.id
WHERE m.language = {l=1..24} AND b.language = {l} AND v.kind < {5..9} GROUP BY 1;
-- template: late_edits
SELECT m.language, count(*) FROM post p JOIN vote v ON v.post = p.id JOIN member m ON m.id = v.voter WHERE p.edited > p.created + {10..90} GROUP BY 1;
-- template: passers_by
SELECT p.board, count(*) FROM member m JOIN vote v ON v.voter = m.id JOIN post p ON p.id = v.post WHERE m.seen - m.joined < {2..20} GROUP BY 1;
-- template: unedited
SELECT v.kind, max(m.reputation) FROM post p JOIN member m ON m.id = p.author JOIN vote v ON v.post = p.id
WHERE p.edited = p.created AND p.flags & {1|2|4|8} = 0 AND m.language < {5..20} GROUP BY 1;
-- template: experts
SELECT b.topic, count(*) FROM member m JOIN post p ON p.author = m.id JOIN board b ON b.id = p.board
WHERE m.reputation > {5000..20000} AND EXISTS (SELECT FROM vote v WHERE v.post = p.id AND v.kind = {0..7}) GROUP BY 1;
-- template: busy_posts
SELECT m.language, sum(t.votes) FROM (SELECT post, count(*) AS votes FROM vote WHERE kind < {3..6} GROUP BY 1 HAVING count(*) > {10..30}) t
JOIN post p ON p.id = t.post JOIN member m ON m.id = p.author GROUP BY 1;
-- held back: top_topics
SELECT b.topic, sum(v.kind) FROM board b JOIN post p ON p.board = b.id JOIN vote v ON v.post = p.id WHERE p.score > {160..190} GROUP BY 1;
-- held back: edited_by_experts
SELECT v.kind, count(*) FROM member m JOIN post p ON p.author = m.id JOIN vote v ON v.post = p.id
WHERE m.reputation > {5000..20000} AND p.edited > p.created + {10..90} GROUP BY 1;
-- held back: badge_topics
SELECT o.topic, count(*) FROM badge b JOIN post p ON p.author = b.member JOIN board o ON o.id = p.board WHERE b.kind = {15..29} GROUP BY 1;
