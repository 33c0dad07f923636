CREATE TABLE article (id int PRIMARY KEY, views int, title text, body text);
INSERT INTO article SELECT g, g % 7, 'the title of article ' || g, CASE WHEN g % 9 > 0 THEN repeat('word ', g % 40) || g END
    FROM generate_series(1, 8000) g;
UPDATE article SET body = repeat('long ', 1000) WHERE id = 77;
VACUUM FULL article;
