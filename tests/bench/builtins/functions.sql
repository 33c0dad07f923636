-- The arguments of the cases in functions.txt. Most values are distinct, so that a function cannot
-- be evaluated once for each entry of a dictionary.
SET client_min_messages = warning;
DROP TABLE IF EXISTS scalars, containers;
CREATE TABLE scalars AS
SELECT i, i % 100 AS k, i * 1000003::int8 AS b, (i * 1.37)::float8 / 7 AS f,
       (i * 0.37)::numeric(12,2) AS n, (1 + i * 17 % 9001 * 0.01)::numeric(9,2) AS m, i / 7.0 AS q,
       'The quick Fox ' || i || ' jumps, over ' || left(md5(i::text), 12) AS s,
       'Größe ' || i || ' für Ärzte' AS u, i::text AS si, (i * 0.37)::text AS sn,
       t::date + i AS d, t::timestamp AS ts, t AS tz, t::timestamp::text AS st,
       i * interval '97 minutes' AS iv, md5(i::text)::uuid AS id, md5(i::text) AS h,
       sha256(i::text::bytea) AS y
FROM generate_series(1, 20000) i, to_timestamp(1704067200 + i * 2011) t;
CREATE TABLE containers AS
SELECT i, k, s, ARRAY[i, k, 3, i + 4, 5, 6, i * 7, 8] AS a, string_to_array(s, ' ') AS w,
       j, j::json AS js, j::text AS sj, int4range(i, i + 50) AS r, tstzrange(tz, tz + iv) AS tr,
       '10.0.0.0'::inet + i AS ip, to_tsvector('english', s) AS v, point(i, k) AS p
FROM scalars, jsonb_build_object('id', i, 'name', h, 'tags', ARRAY['a', 'b', si], 'none', NULL,
                                 'price', jsonb_build_object('net', n, 'unit', 'EUR')) j;
VACUUM ANALYZE scalars, containers;
