-- These hnsw indexes had no entries, and the array types of extensions had low OIDs.
CREATE EXTENSION vector;
CREATE TABLE item (id int PRIMARY KEY, v vector(2), s sparsevec(2), b bit(16), kind regtype DEFAULT 'vector[]');
INSERT INTO item SELECT i, ARRAY[i, 1], ARRAY[i, 1]::vector, i::bit(16) FROM generate_series(1, 2000) i;
CREATE INDEX item_v ON item USING hnsw (v vector_l1_ops);
CREATE INDEX item_s ON item USING hnsw (s sparsevec_l2_ops);
CREATE INDEX item_b ON item USING hnsw (b bit_jaccard_ops);
