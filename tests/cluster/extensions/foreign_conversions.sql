-- Compares queries of a foreign table with those of a local copy of its rows, and computed
-- assignments with those that are made row by row. It prints each difference.
CREATE TEMP TABLE copied AS SELECT * FROM unlike;
CREATE TEMP TABLE few AS SELECT * FROM unlike WHERE id = 1;
ANALYZE few;

CREATE FUNCTION pg_temp.answer(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    result text;
BEGIN
    EXECUTE format('WITH q AS MATERIALIZED (%s) SELECT array_agg(q::text ORDER BY q::text)::text FROM q', query) INTO result;
    RAISE sqlstate 'UNDO0';
EXCEPTION
    WHEN sqlstate 'UNDO0' THEN RETURN result;
    WHEN others THEN RETURN 'ERROR ' || sqlstate || ' ' || sqlerrm;
END $$;

CREATE TEMP TABLE columns AS
SELECT attname::text AS name, typcategory::text AS category FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
WHERE attrelid = 'unlike'::regclass AND attnum > 1;

-- In these queries, @ stands for the column and # for the table.
CREATE TEMP TABLE queries (categories text, query text);
INSERT INTO queries VALUES
    ('SNBDAU', 'SELECT @, count(*), count(@) FROM # GROUP BY 1'),
    ('SNBDAU', 'SELECT count(DISTINCT @) FROM #'),
    ('SNBDAU', 'SELECT l.id, r.id, r.@ FROM # l LEFT JOIN # r USING (@)'),
    ('SNBDAU', 'SELECT l.id FROM # l WHERE EXISTS (SELECT FROM # r WHERE r.@ = l.@ AND r.id <> l.id)'),
    ('SNBDAU', 'SELECT r.id FROM few JOIN # r USING (@)'),
    ('SNBDAU', 'SELECT (SELECT sum(id) FROM # r WHERE r.@ = few.@) FROM few'),
    ('SNBDAU', 'SELECT id FROM # WHERE @ = (SELECT @ FROM few) OR abs(id) = 9'),
    ('SNBDAU', 'SELECT id FROM # WHERE @ IS NULL OR abs(id) = 9'),
    ('SNBDAU', 'SELECT id FROM # WHERE CASE WHEN id < 9 THEN @ END = (SELECT @ FROM few)'),
    ('S', 'SELECT id FROM # WHERE lower(@) = (SELECT lower(@) FROM few)'),
    ('S', 'SELECT id FROM # WHERE upper(@) = (SELECT upper(@) FROM few)'),
    ('S', 'SELECT id FROM # WHERE length(@) = (SELECT length(@) FROM few)'),
    ('S', 'SELECT id FROM # WHERE @ || plain = (SELECT @ || plain FROM few)'),
    ('S', $$SELECT id FROM # WHERE @ ~ '^(t|é|a  |sad)$'$$),
    ('S', $$SELECT id FROM # WHERE @ ILIKE 'é%'$$),
    ('S', $$SELECT id FROM # WHERE @ LIKE '%t' OR abs(id) = 9$$),
    ('S', $$SELECT id FROM # WHERE @ IN ('t', 'é', 'a', '{no} label') OR abs(id) = 9$$),
    ('S', $$SELECT id FROM # WHERE @ <> 't' OR abs(id) = 9$$),
    ('S', $$SELECT id FROM # WHERE coalesce(@, 't') = 't'$$),
    ('S', $$SELECT id FROM # WHERE @ <= 't'$$),
    ('S', 'SELECT id FROM # WHERE @ < posix'),
    ('S', 'SELECT id FROM # WHERE lower(@) = lower(posix)'),
    ('S', 'SELECT l.id, r.id FROM # l JOIN # r ON l.@ = r.posix'),
    ('S', 'SELECT id FROM # ORDER BY @, id LIMIT 1'),
    ('S', 'SELECT l.id FROM # l JOIN # r USING (id) ORDER BY r.@, id LIMIT 1'),
    ('N', 'SELECT id FROM # WHERE abs(@) / 2 = (SELECT abs(@) / 2 FROM few)'),
    ('N', 'SELECT sum(@), avg(@), max(@) FROM #'),
    ('D', 'SELECT min(@), max(@) FROM #'),
    ('A', $$SELECT id FROM # WHERE cardinality(@ || 'x'::text) = 3$$),
    ('A', $$SELECT id FROM # WHERE 'sad' = ANY (@) OR abs(id) = 9$$);

CREATE TEMP TABLE results AS
SELECT query, pg_temp.answer(replace(query, '#', 'copied')) AS expected, pg_temp.answer(replace(query, '#', 'unlike')) AS actual
FROM (SELECT replace(query, '@', name) AS query FROM columns JOIN queries ON strpos(categories, category) > 0) q;

-- The call of random() keeps an UPDATE from being sent whole.
INSERT INTO results
SELECT change, pg_temp.answer(format('%s WHERE random() < 2 RETURNING id, %s', change, name)),
    pg_temp.answer(format('%s RETURNING id, %s', change, name))
FROM (SELECT name, replace('UPDATE unlike SET @ = ' || value, '@', name) AS change
      FROM columns JOIN (VALUES ('SNBDAU', 'CASE WHEN id < 3 THEN @ END'), ('SNBDAU', 'coalesce(@, (SELECT @ FROM few))'),
          ('S', $$@ || ''$$), ('S', 'lower(@)'), ('N', 'abs(@)')) v (categories, value) ON strpos(categories, category) > 0) c;

SELECT * FROM results WHERE expected IS DISTINCT FROM actual OR expected LIKE 'ERROR%';
SELECT count(*) FROM results;
