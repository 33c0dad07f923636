-- Generates shapes, and defines compare(), which runs a query with and without indexes.
CREATE EXTENSION postgis;
CREATE EXTENSION btree_gist;
SELECT setseed(:seed) \gset

-- Places gather at the origin, at cell borders, at the poles and on the antimeridian.
CREATE FUNCTION place(OUT x float8, OUT y float8, OUT size float8) LANGUAGE plpgsql AS $$
DECLARE at int := 1 + floor(random() * 8); spread float8 := 10 ^ (floor(random() * 9) - 7);
BEGIN
    x := (ARRAY[0, 180, -180, 0, 90, 16, 13.4, -90])[at] + spread * round(random() * 40 - 20) / 4;
    y := (ARRAY[0, 0, 64, 90, -90, 32, 52.5, 0])[at] + spread * round(random() * 40 - 20) / 4;
    size := spread * ceil(random() * 8) / 4;
END $$;
CREATE FUNCTION vertex(x float8, y float8) RETURNS text RETURN
    CASE WHEN abs(x) > 180 THEN x - sign(x) * 360 ELSE x END || ' ' || least(greatest(y, -90), 90);
CREATE FUNCTION shape() RETURNS text LANGUAGE plpgsql AS $$
DECLARE p record := place(); q record := place(); pick float8 := random();
    a text := vertex(p.x, p.y); b text := vertex(p.x + p.size, p.y + p.size / 2);
    ring float8 := (90 - p.size) * CASE WHEN p.y < 0 THEN -1 ELSE 1 END;
BEGIN
    RETURN CASE WHEN pick < 0.02 THEN NULL
        WHEN pick < 0.04 THEN 'POLYGON EMPTY'
        WHEN pick < 0.55 THEN format('POINT(%s)', a)
        WHEN pick < 0.70 THEN format('LINESTRING(%s,%s)', a, b)
        WHEN pick < 0.75 THEN format('MULTIPOINT(%s,%s)', a, vertex(q.x, q.y))
        WHEN pick < 0.78 THEN format('POLYGON((-170 %1$s,-50 %1$s,70 %2$s,-170 %1$s))', ring, ring * 0.99)
        WHEN abs(p.y) + p.size >= 90 THEN format('POINT(%s)', a)
        ELSE format('POLYGON((%s,%s,%s,%1$s))', a, b, vertex(p.x, p.y + p.size)) END;
END $$;

CREATE TABLE plain (id int PRIMARY KEY, kind int, g geometry, h geography, b box);
INSERT INTO plain SELECT id, id % 5, s::geometry, s::geography
    FROM (SELECT id, 'SRID=4326;' || shape() s FROM generate_series(1, :rows) id OFFSET 0) t;
INSERT INTO plain SELECT -id, 0, ST_SetSRID(ST_MakePoint(x, 1), 4326)
    FROM unnest('{3e9, -3e9, 2147483648, -2147483648, 1e30, -1e39, 1e-50}'::float8[]) WITH ORDINALITY t(x, id);
UPDATE plain SET b = box(point(ST_XMin(g), ST_YMin(g)), point(ST_XMax(g), ST_YMax(g)));
CREATE TABLE probe AS SELECT id, 10 ^ (id % 9 - 7) * abs(id % 4) d, g, h, b FROM plain WHERE id <= :probes;

CREATE TABLE indexed (LIKE plain INCLUDING ALL) WITH (tablets = 3);
CREATE INDEX ON indexed USING gist (kind, g);
CREATE INDEX ON indexed USING gist (b);
INSERT INTO indexed SELECT id, kind, ST_Reverse(ST_Expand(g, 1)), h, b FROM plain;
CREATE INDEX ON indexed USING spgist (h);
UPDATE indexed i SET g = p.g FROM plain p WHERE p.id = i.id;
ANALYZE;

-- Returns a complaint, or null. In `query`, @@ stands for the table. The plan must mention `node`.
CREATE FUNCTION compare(query text, node text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE digest text := 'SELECT count(*) || '' '' || md5(string_agg(t::text, '','' ORDER BY t::text)) FROM (%s) t';
    fast text := format(digest, replace(query, '@@', 'indexed')); plan text; expected text; actual text;
BEGIN
    EXECUTE format(digest, replace(replace(replace(query, '@@', 'plain'), '/*(*/', '(('), '/*)*/', ')::int = 1)')) INTO expected;
    EXECUTE fast INTO actual;
    EXECUTE 'EXPLAIN (FORMAT JSON) ' || fast INTO plan;
    RETURN CASE WHEN expected IS NULL THEN 'no rows: ' || query
        WHEN actual IS DISTINCT FROM expected THEN format('%s instead of %s: %s', actual, expected, query)
        WHEN plan NOT LIKE '%' || node || '%' THEN format('no %s: %s', node, query) END;
END $$;

CREATE TABLE condition AS
    SELECT format('ST_%s(%s)', name, arguments) test
        FROM unnest('{Intersects,Contains,Within,Covers,CoveredBy,Equals,Touches,Crosses,Overlaps,ContainsProperly}'::text[]) WITH ORDINALITY n(name, i),
            LATERAL (SELECT CASE i % 2 WHEN 0 THEN 't.g, p.g' ELSE 'p.g, t.g' END) a(arguments)
    UNION ALL SELECT format('t.g %s p.g', unnest('{&&,~,@,~=,&&&}'::text[]))
    UNION ALL VALUES ('ST_DWithin(t.g, p.g, p.d)'), ('ST_3DDWithin(p.g, t.g, 0.001)'), ('t.h && p.h'),
        ('ST_Intersects(t.h, p.h)'), ('ST_Covers(p.h, t.h)'), ('ST_DWithin(p.h, t.h, p.d * 1e5)'),
        ('ST_DWithin(t.h, p.h, 10, false)');
