-- Writes to vector indexes in every way. test_vector_index.sh then compares them with their tables.
CREATE EXTENSION vector;
CREATE FUNCTION point_of(i int) RETURNS vector IMMUTABLE LANGUAGE sql
    RETURN ARRAY[sin(i), cos(i * 3), sin(i * 7), i % 5]::vector;

CREATE TABLE plain (id int PRIMARY KEY, u int UNIQUE, v vector(4));
INSERT INTO plain SELECT i, i, point_of(i) FROM generate_series(1, 300) i;
CREATE INDEX ON plain USING hnsw (v vector_l2_ops);
CREATE INDEX ON plain USING ivfflat ((v::halfvec(4)) halfvec_cosine_ops) WHERE u % 2 = 0;
CREATE INDEX CONCURRENTLY ON plain USING hnsw ((binary_quantize(v)::bit(4)) bit_hamming_ops);
CREATE INDEX ON plain USING hnsw (v vector_l1_ops);
CREATE INDEX CONCURRENTLY ON plain USING hnsw ((v::sparsevec(4)) sparsevec_ip_ops);
CREATE INDEX ON plain USING hnsw ((binary_quantize(v)::bit(4)) bit_jaccard_ops);
INSERT INTO plain VALUES (301, 301, NULL), (302, 302, '[0,0,0,0]');
COPY plain FROM STDIN;
303	303	[1,2,3,4]
\.
UPDATE plain SET v = point_of(-id) WHERE id % 3 = 1;
UPDATE plain SET id = id + 1000 WHERE id % 7 = 0;
UPDATE plain SET u = u + 1001 WHERE id % 5 = 0;
UPDATE plain SET v = NULL WHERE id = 2;
DELETE FROM plain WHERE id % 11 = 0;
INSERT INTO plain SELECT i, -i, point_of(2 * i) FROM generate_series(280, 320) i
    ON CONFLICT (id) DO UPDATE SET v = excluded.v;
INSERT INTO plain VALUES (400, 1, '[1,1,1,1]'), (400, 400, '[2,2,2,2]'), (401, 401, '[3,3,3,3]'),
    (1, 402, '[4,4,4,4]') ON CONFLICT DO NOTHING;
MERGE INTO plain USING generate_series(1, 30) i ON id = i
    WHEN MATCHED AND i < 5 THEN DELETE WHEN MATCHED THEN UPDATE SET v = point_of(5 * i)
    WHEN NOT MATCHED THEN INSERT VALUES (i, -i, point_of(i));
BEGIN ISOLATION LEVEL SERIALIZABLE;
UPDATE plain SET v = point_of(id + 1) WHERE id < 50;
SAVEPOINT s;
DELETE FROM plain WHERE id < 70;
ROLLBACK TO s;
UPDATE plain SET v = point_of(id + 2) WHERE id < 90;
COMMIT;
BEGIN;
UPDATE plain SET v = point_of(id + 3) WHERE id < 20;
PREPARE TRANSACTION 'p';
COMMIT PREPARED 'p';

BEGIN;
CREATE TABLE loaded (id int, v vector(4));
CREATE INDEX ON loaded USING hnsw (v vector_ip_ops);
INSERT INTO loaded SELECT i, point_of(i) FROM generate_series(1, 1100) i;
CREATE INDEX ON loaded USING hnsw (v vector_l2_ops);
DELETE FROM loaded WHERE id > 200;
INSERT INTO loaded SELECT i, '[1,1,1,1]' FROM generate_series(201, 300) i;
COMMIT;

CREATE TABLE parted (id int, v vector(4)) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (100);
CREATE INDEX ON parted USING hnsw (v vector_l2_ops);
CREATE TABLE high PARTITION OF parted DEFAULT;
INSERT INTO parted SELECT i, point_of(i) FROM generate_series(1, 200) i;
TRUNCATE high;
UPDATE parted SET id = id + 50;

CREATE TABLE tenants (tenant text, id int, v vector(4), PRIMARY KEY (tenant, id))
    WITH (tablets = 3, distribute_by = tenant);
INSERT INTO tenants SELECT 'tenant ' || i % 7, i, point_of(i) FROM generate_series(1, 200) i;
CREATE INDEX ON tenants USING hnsw (v vector_l2_ops);
REINDEX INDEX CONCURRENTLY tenants_v_idx;
ALTER TABLE tenants SET (tablets = 2);

CREATE TABLE altered AS SELECT i AS id, point_of(i)::vector(4) AS v FROM generate_series(1, 200) i;
CREATE INDEX ON altered USING hnsw (v vector_l2_ops);
REINDEX TABLE altered;
BEGIN;
ALTER TABLE altered ADD PRIMARY KEY (id);
ALTER TABLE altered ALTER v TYPE vector(2) USING subvector(v, 1, 2);
COMMIT;
ALTER TABLE altered ALTER id TYPE bigint, ALTER v TYPE vector(4) USING v || v;
ALTER TABLE altered SET (tablets = 3);

CREATE MATERIALIZED VIEW copied AS SELECT id, v FROM plain;
CREATE UNIQUE INDEX ON copied (id);
CREATE INDEX ON copied USING hnsw (v vector_l2_ops);
REFRESH MATERIALIZED VIEW copied;
UPDATE plain SET v = point_of(id + 4) WHERE id < 20;
REFRESH MATERIALIZED VIEW CONCURRENTLY copied;

-- Maintenance has to find the search path that this function needs.
CREATE SCHEMA app;
SET search_path = app, public;
CREATE FUNCTION shifted(i int) RETURNS int IMMUTABLE LANGUAGE sql RETURN i + 1;
CREATE FUNCTION embed(i int) RETURNS vector IMMUTABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN point_of(shifted(i)); END';
CREATE TABLE computed (id int PRIMARY KEY);
CREATE INDEX computed_idx ON computed USING hnsw ((embed(id)::vector(4)) vector_l2_ops);
INSERT INTO computed SELECT generate_series(1, 100);
