-- Creates a table with one column for each sample value, and lists calls of all built-in functions,
-- operators and casts over these columns. test_function_placement.sh runs the calls.
SELECT format('CREATE EXTENSION IF NOT EXISTS %I', name) FROM pg_available_extensions
WHERE installed_version IS NULL AND name <> 'pg_cron' \gexec
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE mixed AS (m mood, ms mood[], r regclass, rs regclass[], f float8, i interval, b bytea, t timestamptz);
CREATE TYPE styled AS (r regclass, f float8, i interval, b bytea, t timestamptz);
CREATE TYPE span AS RANGE (subtype = interval);
CREATE TEXT SEARCH DICTIONARY own_words (TEMPLATE = simple);
CREATE TEXT SEARCH CONFIGURATION own_language (COPY = english);

CREATE TABLE literal (n serial PRIMARY KEY, type regtype, value text);
INSERT INTO literal (type, value) VALUES
    ('mood', 'glad'), ('mixed', '(sad,{glad},pg_class,{pg_type},0.123456789012345,1 day,ab,2024-02-03 04:05Z)'),
    ('styled', '(pg_class,0.123456789012345,1 day,ab,2024-02-03 04:05Z)'),
    ('span', '[1 day,2 days)'), ('span_multirange', '{[1 day,2 days)}'),
    ('bool', 't'), ('"char"', 'r'), ('name', 'cairn'), ('name', 'UTF8'), ('bpchar', 'é'), ('varchar', 'é'),
    ('text', 'the cafés'), ('text', 'day'), ('text', 'Asia/Tokyo'), ('text', 'i'), ('text', '1'), ('bytea', 'ab'),
    ('int2', '2'), ('int4', '1'), ('int8', '3'), ('oid', '1259'), ('numeric', '1.50'), ('money', '1.5'),
    ('float4', '0.1234567'), ('float8', '0.123456789012345'), ('bit', '1'), ('varbit', '101'),
    ('date', '2024-02-03'), ('time', '04:05'), ('timetz', '04:05+02'), ('interval', '-1 day -02:00'),
    ('timestamp', '2024-02-03 04:05'), ('timestamptz', '2024-02-03 23:05Z'),
    ('point', '(0.123456789,1)'), ('lseg', '(0.123456789,1),(2,3)'), ('box', '(0.123456789,1),(2,3)'),
    ('line', '{0.123456789,1,2}'), ('path', '((0.123456789,1),(2,3),(4,0))'), ('circle', '<(0.123456789,1),2>'),
    ('polygon', '((0.123456789,1),(2,3),(4,0))'), ('inet', '192.0.2.1/24'), ('cidr', '192.0.2.0/24'),
    ('macaddr', '08:00:2b:01:02:03'), ('macaddr8', '08:00:2b:ff:fe:03:04:05'), ('xml', '<i>é</i>'),
    ('uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'), ('tid', '(1,2)'), ('xid', '5'), ('xid8', '5'), ('cid', '1'),
    ('pg_lsn', '1/2'), ('int2vector', '1 2'), ('oidvector', '23 25'), ('aclitem', 'cairn=r/cairn'),
    ('json', '{"m": "sad", "r": "pg_class", "i": "-1 2:00"}'), ('json', '["é"]'),
    ('jsonb', '{"m": "sad", "r": "pg_class", "t": "2024-02-03 04:05:00"}'), ('jsonb', '["é"]'), ('jsonb', '1.5'),
    ('jsonpath', '$.t.datetime()'), ('tsvector', 'café:1 day:2'), ('tsquery', 'café | day'),
    ('regclass', 'pg_am'), ('regtype', 'mood'), ('regproc', 'now'), ('regprocedure', 'abs(int)'),
    ('regoper', '||/'), ('regoperator', '+(int,int)'), ('regrole', 'cairn'), ('regnamespace', 'public'),
    ('regcollation', '"C"'), ('regconfig', 'own_language'), ('regconfig', 'english'), ('regdictionary', 'own_words'),
    ('int4range', '[1,3)'), ('int8range', '[1,3)'), ('numrange', '[1,3)'), ('daterange', '[2024-02-03,)'),
    ('tsrange', '[2024-02-03,)'), ('tstzrange', '[2024-02-03,)'), ('tstzmultirange', '{[2024-02-03,)}'),
    ('hstore', 'm=>sad, r=>pg_class'), ('citext', 'É'), ('ltree', 'a.b'), ('lquery', 'a.*'),
    ('vector', '[0.123456789,2]'), ('halfvec', '[0.123456789,2]'), ('sparsevec', '{1:0.123456789}/2'),
    ('cube', '(0.123456789,1),(2,3)'), ('earth', '(6378168,0,0)'), ('query_int', '1&!2'), ('lo', '1'),
    ('ean13', '9780393040029'), ('isbn', '039304002X'), ('isbn13', '039304002X!'), ('ismn', 'M345246805'),
    ('ismn13', 'M345246805'), ('issn', '1436-4522'), ('issn13', '1436-4522'), ('upc', '220356483481'),
    ('geometry', 'SRID=4326;POINT(0.123456789 1)'), ('geometry', 'SRID=4326;POLYGON((0 0,2 0,2 2.123456789,0 0))'),
    ('geography', 'POINT(0.123456789 1)'), ('box2d', 'BOX(0.123456789 1,2 3)'), ('box3d', 'BOX3D(0.123456789 1 0,2 3 0)'),
    ('spheroid', 'SPHEROID["WGS 84",6378137,298.257223563]');

-- These types stand in for polymorphic arguments, in this order.
CREATE TABLE element AS SELECT * FROM unnest('{interval, timestamptz, mood, mixed, styled, regclass, float8, bytea, point, aclitem}'::regtype[])
    WITH ORDINALITY AS e (type, rank);
INSERT INTO literal (type, value)
SELECT t.typarray, replace(ARRAY[value, value]::text, '","', format('"%s"', t.typdelim))
FROM literal l JOIN pg_type t ON t.oid = l.type
WHERE l.type IN (SELECT type FROM element) OR t.typarray IN (SELECT unnest(proargtypes) FROM pg_proc) ORDER BY n;

SELECT format('CREATE TABLE sample (id int PRIMARY KEY, %s) WITH (tablets = %s)',
              string_agg(format('c%s %s', n, type), ', ' ORDER BY n), :tablets),
       format('INSERT INTO sample SELECT generate_series(1, 2), %s', string_agg(format('%L::%s', value, type), ', ' ORDER BY n))
FROM literal \gexec

-- The columns that can be passed for each declared type.
CREATE TABLE argument AS
SELECT declared::oid, array_agg(format('c%s /* %s */', n, type) ORDER BY rank, n) AS columns
FROM (SELECT type, type, 0 FROM literal
      UNION SELECT unnest('{"\"any\"", anyelement, anynonarray, anycompatible}'::regtype[]), type, rank FROM element
      UNION SELECT unnest('{anyarray, anycompatiblearray}'::regtype[]), typarray::regtype, rank FROM element JOIN pg_type ON oid = type
      UNION VALUES ('anyenum'::regtype, 'mood'::regtype, 1), ('record', 'mixed', 1), ('record', 'styled', 2),
                   ('anyrange', 'span', 1), ('anyrange', 'tstzrange', 2),
                   ('anymultirange', 'span_multirange', 1), ('anymultirange', 'tstzmultirange', 2)
     ) AS choice (declared, type, rank) JOIN literal USING (type) GROUP BY 1;

-- Volatile functions never leave the session. The other excluded functions report on the moment,
-- the connection or the node, so their results cannot be compared.
CREATE TABLE signature AS
SELECT format(CASE prokind WHEN 'w' THEN '%I(%s) OVER (PARTITION BY id)' ELSE '%I(%s)' END, proname,
              rtrim(repeat('%s, ', pronargs), ', ')) AS pattern,
       CASE WHEN provariadic = 0 THEN string_to_array(proargtypes::text, ' ')::oid[]
            ELSE trim_array(string_to_array(proargtypes::text, ' ')::oid[], 1) || provariadic END AS types
FROM pg_proc WHERE provolatile <> 'v' AND prokind <> 'p'
    AND proname !~ '^(now|(statement|transaction)_timestamp|pg_backend_pid|inet_(client|server)_port|pg_.*_time)$'
    AND proname !~ '^(pg_stat_|txid_current|pg_current_|pg_show_all_settings)'
    AND prosrc <> 'xid_age'
UNION SELECT CASE oprleft WHEN 0 THEN '' ELSE '%s ' END || replace(oprname, '%', '%%') || ' %s',
             array_remove(ARRAY[oprleft, oprright], 0::oid) FROM pg_operator
UNION SELECT '%s::' || casttarget::regtype, ARRAY[castsource] FROM pg_cast
UNION SELECT unnest(ARRAY['%s::text', 'ARRAY[%s]::text[]', '%s || ''''::text', 'xmlelement(name x, %s)',
                          '(CASE WHEN %s IS NOT NULL THEN ' || quote_literal(value) || ' END)::' || type]),
             ARRAY[type::oid] FROM literal;

CREATE VIEW call AS
SELECT DISTINCT format(pattern, VARIADIC array_agg(columns[1 + variant % cardinality(columns)] ORDER BY position)) AS expression
FROM signature, generate_series(0, 9) AS variant, unnest(types) WITH ORDINALITY AS a (declared, position)
    JOIN argument USING (declared)
GROUP BY pattern, types, variant HAVING count(*) = cardinality(types)
UNION SELECT pattern FROM signature WHERE cardinality(types) = 0;

CREATE VIEW type_without_sample AS
SELECT typname FROM pg_type WHERE typtype <> 'p' AND oid IN (SELECT unnest(types) FROM signature)
    AND oid NOT IN (SELECT declared FROM argument)
    AND typname NOT IN ('pg_node_tree', '_cstring', 'txid_snapshot', 'pg_snapshot', 'cairn_collated'); -- No column has these types.
