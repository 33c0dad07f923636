-- DuckDB wrote the Parquet files of this folder with these statements.
CREATE TABLE t AS SELECT i::int AS id, nullif(i % 3, 0)::text AS kind, 'n' || i AS name, (i / 4)::double AS part,
    (-i / 100)::decimal(25, 2) AS amount, date '1969-12-01' + i::int AS day, i % 2 = 0 AS even FROM range(100) r(i);
COPY t TO 'v1.parquet' (COMPRESSION snappy);
COPY t TO 'v2.parquet' (COMPRESSION gzip, PARQUET_VERSION v2);
COPY (FROM (VALUES (['a"b', NULL, 'NULL'], [[1, 2], [3, NULL]], {'n': 1, 'tags': ['x']}, MAP {'k': 1.5}),
    ([], [], {'n': NULL, 'tags': []}, MAP {}), (NULL, NULL, NULL, NULL)) v(list, matrix, item, pairs))
    TO 'nested.parquet' (COMPRESSION brotli);
COPY (SELECT i::int AS id, [i, 0.25, -1e-7]::float[3] AS embedding,
    [NULL, [], [NULL, i / 4]][1 + i % 3]::double[] AS list FROM range(30) r(i)) TO 'floats.parquet';
