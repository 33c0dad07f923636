#!/bin/sh
# Concurrent index builds are right under writers, and go on after every kind of interruption.
#
#   ROWS     the rows of the table (default 8000). From 100000 on, requests and checkpoints have
#            their usual sizes.
#   PAD      the bytes of a further column (default 0), as a multiple of 32
#   FORMS    how many of the five forms of indexes are built under writers (default 5)
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
ROWS=${ROWS:-8000}
small=job_checkpoint_ms=1,backfill_request_bytes=4096,backfill_round_rows=4096,index_build_run_bytes=65536
[ "$ROWS" -lt 100000 ] || small=
OPTIMIZATIONS=${OPTIMIZATIONS:-$small} start_cluster "$1"

indexes() { q "SELECT count(*) FILTER (WHERE indisvalid), count(*) FROM pg_index WHERE indrelid = 't'::regclass"; }
verify() { check "$1" 0 "$(status check t >"$DIR/check" 2>&1 && echo 0 || cat "$DIR/check")"; }

q 'CREATE TABLE t (id int PRIMARY KEY, n int, u int, tags int[], pad text) WITH (tablets = 6)' || exit 1
for first in $(seq 1 50000 "$ROWS"); do
    q "INSERT INTO t SELECT g, hashint4(g) % 1000, g, ARRAY[g % 7, g % 100],
           (SELECT string_agg(md5(g || '/' || p), '') FROM generate_series(1, ${PAD:-0} / 32) p)
       FROM generate_series($first, least($first + 49999, $ROWS)) g" || exit 1
done

# Each client has its own rows. A unique value moves between the rows k and -k.
cat >"$DIR/writer.sql" <<END
\\set k random(0, $ROWS / 4 - 1) * 4 + :client_id + 1
\\set kind random(1, 6)
BEGIN;
\\if :kind <= 2
UPDATE t SET n = n + 1, u = u * (2 * :kind - 3), tags = ARRAY[n, 1] WHERE id IN (:k, -:k, :k + 4, :k + 8);
\\else
DELETE FROM t WHERE id IN (:k, -:k);
\\endif
\\if :kind >= 4
INSERT INTO t VALUES (:k * (:kind % 2 * 2 - 1), :kind, :k, '{3}');
\\endif
\\if :kind = 6
ROLLBACK;
\\else
COMMIT;
\\endif
END
pgbench -n -c 4 -T 100000 -f "$DIR/writer.sql" -l --log-prefix "$DIR/latency" "$(node_url 2)" >"$DIR/writers" 2>&1 &
LOAD_PID=$!
head -n "${FORMS:-5}" >"$DIR/builds" <<'END'
CREATE INDEX CONCURRENTLY t_n ON t (n)
CREATE UNIQUE INDEX CONCURRENTLY t_u ON t (u) INCLUDE (n)
CREATE INDEX CONCURRENTLY t_tags ON t USING gin (tags)
CREATE UNIQUE INDEX CONCURRENTLY t_text ON t ((u::text) DESC) WHERE n % 2 = 0
REINDEX INDEX CONCURRENTLY t_u
END
while read -r statement; do
    check_silent "$statement" q "$statement"
    [ "$ROWS" -ge 100000 ] || verify 'the indexes match beside the writers'
done <"$DIR/builds"
kill -ALRM "$LOAD_PID" # This ends pgbench as its time limit would.
wait "$LOAD_PID"
check 'no writer got an error' '0 1' "$? $(grep -c 'failed transactions: 0 ' "$DIR/writers")$(grep ERROR "$DIR/writers")"
LOAD_PID=
awk '$3 > most { most = $3 } END { printf "%d transactions, the longest took %d ms\n", NR, most / 1000 }' "$DIR"/latency.*
verify 'the indexes match after the writers'
q 'DROP INDEX IF EXISTS t_n, t_u, t_tags, t_text' >/dev/null

change_rows() { # DIVISOR: changes rows on both sides of a held job's position
    job_sql "UPDATE t SET n = n + 1, u = -u WHERE id % ($ROWS / 100 + $1) = 0; DELETE FROM t WHERE id % ($ROWS / 100 + $1) = 1"
}
finishes() { # INTERRUPTION VALID_INDEXES
    job_await_state "$JOB" succeeded
    repeated=$(job_repeated_work "$JOB")
    echo "after $1, the work of $repeated of $ROWS rows was repeated"
    [ "$ROWS" -ge 100000 ] || check "little is repeated after $1" 1 $((repeated < ROWS / 4))
    check "the index is valid after $1" "$2|$2" "$(indexes)"
    verify "the indexes match after $1"
}

job_start 3 'CREATE UNIQUE INDEX CONCURRENTLY t_u ON t (u)' 40
change_rows 1
job_kill_runner "$JOB"
job_await_state "$JOB" succeeded
start_node "$JOB_NODE"
wait_healthy
finishes 'the loss of the runner' 2

oid=$(q "SELECT 't_u'::regclass::oid")
job_start 2 'REINDEX TABLE CONCURRENTLY t' 80
change_rows 2
job_restart_all
finishes 'a restart of all nodes' 2
check 'a rebuilt index keeps its OID' "$oid" "$(q "SELECT 't_u'::regclass::oid")"

job_start 1 'CREATE INDEX CONCURRENTLY t_n ON t (n)' 40
q "SELECT cairn_job_pause($JOB)" >/dev/null
job_await_state "$JOB" paused
change_rows 3
[ "$ROWS" -ge 100000 ] || q 'VACUUM FULL t'
q "SELECT cairn_job_resume($JOB)" >/dev/null
finishes 'a pause' 3

for statement in 'REINDEX INDEX CONCURRENTLY t_n' 'CREATE INDEX CONCURRENTLY t_left ON t (n)'; do
    job_start 1 "$statement" 10
    q "SELECT cairn_job_cancel($JOB)" >/dev/null
    job_await_state "$JOB" canceled
done
check 'only a canceled CREATE INDEX leaves an invalid index' '3|4' "$(indexes)"
end_rounds
