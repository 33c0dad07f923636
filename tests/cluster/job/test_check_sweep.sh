#!/bin/sh
# A check job works on the tablets of one table in parallel, continues within each of them, and finds
# the same as a check in a transaction.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
export OPTIMIZATIONS=job_checkpoint_ms=1,check_sweep_bytes=0,check_divided_query_bytes=0
use_ram_disk
start_cluster "$1"
q() { sql "$(node_url 2)" -c "$1" 2>&1 | without_progress; }
inline() { q "BEGIN; SELECT cairn_check($1); COMMIT"; }
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE FUNCTION is_fine(int) RETURNS bool LANGUAGE sql IMMUTABLE RETURN true;
CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, EXCLUDE (id WITH =)) WITH (tablets = 2);
INSERT INTO parent SELECT i, i FROM generate_series(0, 9) i;
CREATE TABLE t (id int PRIMARY KEY CHECK (is_fine(id)), n int NOT NULL REFERENCES parent, tags text[]) WITH (tablets = 2);
INSERT INTO t SELECT i, i % 10, CASE WHEN i % 50 = 0 THEN ARRAY['a', i::text] END FROM generate_series(1, 20000) i;
CREATE INDEX ON t (n) WHERE n > 7;
CREATE INDEX ON t USING gin (tags);
CREATE TABLE part (k int, code int REFERENCES parent (code)) PARTITION BY RANGE (k);
CREATE TABLE low PARTITION OF part FOR VALUES FROM (0) TO (100);
INSERT INTO part SELECT i, i FROM generate_series(1, 9) i;
-- Dynamic SQL keeps a replacement of is_fine from rebuilding the index.
CREATE FUNCTION seems_fine(k int, OUT fine bool) LANGUAGE plpgsql IMMUTABLE
    AS $$BEGIN EXECUTE 'SELECT is_fine($1)' INTO fine USING k; END$$;
CREATE INDEX ON low (k) WHERE seems_fine(k);
CREATE MATERIALIZED VIEW m AS SELECT ARRAY['a'];
ANALYZE;
SQL
check 'a sound database' "$(inline '')" "$(q 'SELECT cairn_check()')"

pause_check() {
    job_start 1 "SELECT cairn_check('t')"
    check 'several workers share the table' t \
        "$(q "SELECT count(*) > 2 FROM pg_stat_activity WHERE query = 'check of table public.t'")"
    q "SELECT cairn_job_pause($JOB)" >/dev/null
    job_await_state "$JOB" paused
}
resume_check() { # WHAT RESULT MOST_IS_REPEATED
    q "SELECT cairn_job_resume($JOB)" >/dev/null
    job_await_state "$JOB" succeeded
    check "$1" "$2|$3" "$(job_field "$JOB" 'cairn_job_result(id), work_repeated > 8000')"
}
before=$(inline "'t'")
pause_check
q 'DELETE FROM t WHERE id % 7 = 0; UPDATE t SET n = 9 - n WHERE id % 11 = 0; GRANT SELECT ON t TO PUBLIC'
q 'VACUUM FULL ANALYZE t'
resume_check 'a check keeps its snapshot and its checkpoints' "$before" f
pause_check
q 'CREATE INDEX ON t (id) WHERE n = 0'
resume_check 'a new index restarts the table' "$(inline "'t'")" t

q 'CREATE OR REPLACE FUNCTION is_fine(k int) RETURNS bool LANGUAGE sql IMMUTABLE RETURN k NOT IN (7, 19998);
    SET session_replication_role = replica; DELETE FROM parent WHERE id = 3'
found=$(q 'SELECT cairn_check()')
check 'a database with faults' "$(inline '')" "$found"
check 'its findings' 'check foreign_key index foreign_key' "$(echo "$found" | grep -o '"kind":"[a-z_]*' | cut -c9- | xargs)"
q 'DROP TABLE t; CREATE TABLE a AS VALUES (1), (1)'
q 'CREATE UNIQUE INDEX CONCURRENTLY ON a (column1)' >/dev/null
check 'cairnctl prints table by table' 'skipped index foreign_key' \
    "$(status check --database cairn --plain --quiet | cut -f 1 | xargs)"
end_rounds
