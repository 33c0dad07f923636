#!/bin/sh
# Vector indexes match their tables after every kind of write and copy, and maintenance follows the data.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},vector_partition_rows=16,vector_sample_bytes=eager,vector_bulk_router_partitions=16,idle_tablet_ms=off
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 CORES=2 start_cluster "$1"
status() { "$BUILD/cairnctl" "$@" --url "$(node_http 1)"; }
A=$(node_url 1)
V=${A%/*}/vectors
was_maintained() { grep -aE "vector_index_maintained index=$1" "$DIR"/nodes/n1.log; }

sql "$A" -c 'CREATE DATABASE vectors' -c 'CREATE DATABASE dumped' &&
    sql "$V" -f tests/cluster/extensions/vector_writes.sql
check 'the writes succeed' 0 $?
eventually was_maintained 'computed_idx splits=[1-9].* entries=100 '
eventually was_maintained 'loaded_v_idx1 .*merges=[1-9]'
eventually was_maintained 'loaded_v_idx splits=[1-9] .* entries=300 largest=1[0-9][0-9] '
check 'maintenance does not fail' '' "$(grep -a vector_index_maintenance_failed "$DIR"/nodes/n1.log)"

sql "$V" -c 'DROP TABLE app.computed' && sql "$A" -c 'CREATE DATABASE copied TEMPLATE vectors' &&
    pg_dump "$V" | sql "${A%/*}/dumped" >/dev/null
check 'the database is copied and dumped' 0 $?
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 'restored database' restore "$DIR/backup" --database vectors --as restored
INDEXES='SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indisvalid AND indexrelid >= 16384 ORDER BY 1'
for name in copied dumped restored; do
    check "the indexes of $name" "$(sql "$V" -c "$INDEXES")" "$(sql "${A%/*}/$name" -c "$INDEXES")"
done
ends 0 'findings: 0, skipped: 0' check

# The first commit cannot maintain the index, because the function needs another search path.
sql "$V" >"$DIR/temporary" 2>&1 <<'SQL'
CREATE FUNCTION fragile(i int) RETURNS vector IMMUTABLE LANGUAGE plpgsql AS
    $$ BEGIN RETURN ARRAY[i, sign_of(i)]; END $$;
CREATE FUNCTION sign_of(i int) RETURNS int RETURN sign(i);
CREATE TEMP TABLE own (i int);
CREATE INDEX ON own USING hnsw ((fragile(i)::vector(2)) vector_l2_ops);
BEGIN; INSERT INTO own SELECT generate_series(1, 1000); SET LOCAL search_path = ''; COMMIT;
BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY; INSERT INTO own SELECT generate_series(1001, 3000); COMMIT;
DELETE FROM own WHERE i BETWEEN 500 AND 1500;
SELECT ARRAY(SELECT i FROM own ORDER BY fragile(i)::vector(2) <-> '[999.9,0]' LIMIT 3);
EXPLAIN ANALYZE SELECT i FROM own ORDER BY fragile(i)::vector(2) <-> '[999.9,0]' LIMIT 3;
SQL
check 'the index of a temporary table is maintained' 3 \
    "$(grep -cE 'WARNING: +could not maintain|^.499,1501,498.$| entries=[0-9]{2,3} ' "$DIR/temporary")"

sql "$V" <<'SQL'
CREATE FUNCTION slow(i int) RETURNS vector IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
    PERFORM pg_sleep(1000) WHERE current_setting('application_name') <> 'psql'; RETURN ARRAY[i]; END $$;
CREATE TABLE busy (i int);
CREATE INDEX busy_codes ON busy USING hnsw ((slow(i)::vector(1)) vector_l2_ops);
INSERT INTO busy SELECT generate_series(1, 100);
SQL
is_busy() { sql "$V" -c "SELECT mode FROM pg_locks WHERE relation = 'busy'::regclass" | grep Lock; }
eventually is_busy
sql "$V" -c 'SET lock_timeout = 1; BEGIN; LOCK busy NOWAIT; RESET lock_timeout; DROP TABLE busy; COMMIT'
check 'maintenance gives way to a lock' 0 $?

sql "$V" -c 'CREATE TABLE built AS SELECT generate_series(1, 30000) AS i' -c 'CREATE INDEX built_keys ON built (i)'
is_flushed() { [ "$(sql "$V" -c "SELECT pg_relation_size('built_keys')")" -lt 1000000 ]; }
eventually is_flushed

# Dynamic SQL keeps the replacement from rebuilding the index.
sql "$V" -c 'CREATE TABLE wrong AS SELECT generate_series(1, 10) AS i' \
    -c "CREATE FUNCTION hidden(i int, OUT v vector) LANGUAGE plpgsql IMMUTABLE
        AS 'BEGIN EXECUTE format(''SELECT point_of(%s)'', i) INTO v; END'" \
    -c 'CREATE INDEX wrong_codes ON wrong USING hnsw ((hidden(i)::vector(4)) vector_l2_ops)' \
    -c 'CREATE OR REPLACE FUNCTION point_of(i int) RETURNS vector IMMUTABLE RETURN ARRAY[i, 0, 0, 0]::vector'
status check >"$DIR/found" 2>&1
grep -q wrong_codes "$DIR/found"
check 'wrong codes are found' 0 $?

sql "$V" <<'SQL'
CREATE TABLE padded (id int PRIMARY KEY, v vector(4), pad text) PARTITION BY HASH (id);
SELECT format('CREATE TABLE padded_%s PARTITION OF padded FOR VALUES WITH (MODULUS 32, REMAINDER %1$s)', i)
    FROM generate_series(0, 31) i \gexec
INSERT INTO padded SELECT i, point_of(i), repeat('x', 6000) FROM generate_series(1, 6400) i;
CREATE INDEX ON padded USING hnsw (v vector_l2_ops);
ANALYZE padded;
SQL
NEAREST="SELECT sum(length(pad)) FROM (SELECT pad FROM padded ORDER BY v <-> '[0,0,0,0]' LIMIT 40) s"
SMALL="SET enable_seqscan = off; SET statement_mem_limit = '8MB'"
check 'each partition is searched' 32 "$(sql "$V" -c "$SMALL; EXPLAIN $NEAREST" | grep -c 'Vector Scan')"
check 'a finished search frees its memory' 240000 "$(sql "$V" -c "$SMALL; $NEAREST" 2>&1)"
sql "$V" -c 'DROP TABLE padded'

# The predicate fails under any role but the owner, and blocks in maintenance.
sql "$V" <<'SQL'
CREATE ROLE sleeper;
GRANT CREATE ON SCHEMA public TO sleeper;
SET ROLE sleeper;
SET app.is_client = on;
CREATE FUNCTION stall(i int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
    ASSERT current_user = 'sleeper';
    IF current_setting('app.is_client', true) IS NULL THEN PERFORM pg_sleep(600); END IF;
    RETURN true; END $$;
CREATE TABLE stalled (id int, v vector(4));
CREATE INDEX ON stalled USING hnsw (v vector_l2_ops) WHERE stall(id);
CREATE INDEX ON stalled USING hnsw (v vector_ip_ops) WHERE stall(id);
INSERT INTO stalled SELECT i, point_of(i) FROM generate_series(1, 100) i;
SQL
is_stalled() { sql "$V" -c "SELECT query FROM pg_stat_activity WHERE wait_event = 'PgSleep'" | grep stalled_v_idx; }
eventually is_stalled
sql "$V" -c 'CREATE TABLE beside (v vector(4))' -c 'CREATE INDEX ON beside USING hnsw (v vector_l2_ops)' \
    -c 'INSERT INTO beside SELECT point_of(i) FROM generate_series(1, 100) i'
eventually was_maintained beside_v_idx
check "one role's expressions occupy one worker" 1 "$(is_stalled | wc -l)"
end_rounds
