-- Views whose tables change afterwards.
CREATE TABLE whole (id int, a int);
INSERT INTO whole VALUES (1, 2);
CREATE TABLE left_one (k int, v int);
INSERT INTO left_one VALUES (1, 10), (2, 20);
CREATE TABLE right_one (k int, w int);
INSERT INTO right_one VALUES (1, 11), (3, 31);
CREATE VIEW stars AS SELECT (whole).*, a + 1 AS next FROM whole;
CREATE VIEW fields AS SELECT (whole).a, id FROM whole;
CREATE VIEW joined AS SELECT v, w FROM left_one NATURAL JOIN right_one;
CREATE VIEW using_k AS SELECT k, v, w FROM left_one FULL JOIN right_one USING (k);
CREATE VIEW grouped AS SELECT v AS z, count(*) AS n FROM left_one GROUP BY z;
CREATE VIEW pairs AS SELECT * FROM unnest((SELECT array_agg(v ORDER BY v) FROM left_one), ARRAY[5, 6, 7]) AS u(p, q);
CREATE VIEW ranges AS SELECT v, '2024-01-10' BETWEEN date '2024-01-01' AND date '2024-01-09' + v AS b FROM left_one;
