#!/bin/sh
# ALTER TABLE rewrites a table while clients write it, and survives the loss of nodes. Each client
# makes the same changes to the table and to a mirror that is never altered.
#
# ROWS and WIDTH set the size of the table, and RATE the transactions per second. FORMS=1 runs only
# the change of the key from int to bigint. The script prints the longest wait of a writer.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${ROWS:=4000}" "${WIDTH:=32}" "${RATE:=100}" "${FORMS:=all}" "${TABLETS:=4}"
[ "$ROWS" -gt 50000 ] || : "${OPTIMIZATIONS:=online_rewrite_bytes=0,rewrite_step_rows=256}"
start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1"; }

q "CREATE TABLE t (id int PRIMARY KEY, u int NOT NULL UNIQUE, n int, pad text) WITH (tablets = $TABLETS);
    CREATE INDEX ON t (n); CREATE SEQUENCE ids START $((ROWS + 1));
    CREATE TABLE mirror (id int, u int PRIMARY KEY, n int, pad text) WITH (tablets = $TABLETS);
    CREATE TABLE child (id int REFERENCES t ON UPDATE CASCADE ON DELETE CASCADE);
    CREATE INDEX ON child (id)" || exit 1
for first in $(seq 1 50000 "$ROWS"); do
    sql_across_elections "$(node_url 1)" -c "WITH new AS (INSERT INTO t SELECT i, i, 0,
            (SELECT string_agg(md5(i || '.' || k), '') FROM generate_series(1, $WIDTH / 32) k)
            FROM generate_series($first, least($first + 49999, $ROWS)) i RETURNING *)
        INSERT INTO mirror SELECT id, u, n, md5(pad) FROM new" || exit 1
done

# A transaction updates a row, or moves its unique value to another primary key in one of two ways.
cat >"$DIR/writer.sql" <<EOF
\\set u 1 + 2 * random(0, $ROWS / 2 - 1) + :client_id
\\set kind random(1, 3)
BEGIN;
\\if :kind = 1
UPDATE t SET n = n + 1 WHERE u = :u;
UPDATE mirror SET n = n + 1 WHERE u = :u;
\\elif :kind = 2
UPDATE t SET id = -id WHERE u = :u;
UPDATE mirror SET id = -id WHERE u = :u;
\\else
DELETE FROM t WHERE u = :u;
INSERT INTO t (id, u, n, pad) VALUES (nextval('ids'), :u, 0, 'new');
INSERT INTO child VALUES (currval('ids'));
UPDATE mirror SET id = currval('ids'), n = 0, pad = md5('new') WHERE u = :u;
\\endif
COMMIT;
EOF
write() { exec pgbench -n -M prepared -c 2 -f "$DIR/writer.sql" "$@" "$(node_url 3)" >"$DIR/writers" 2>&1; }
checksum() { q "SELECT count(*), sum(hashtext(concat_ws(' ', id, u, n, $2))) FROM $1"; }
verify() {
    check "$1: checksum" "$(checksum mirror pad)" "$(checksum t 'md5(pad)')"
    check "$1: job" succeeded "$(q "SELECT state FROM cairn_jobs WHERE description LIKE '%$1%'")"
    check "$1: indexes" "$ROWS|$ROWS" "$(q "SELECT (SELECT count(*) FROM (SELECT u FROM t ORDER BY u LIMIT 2 * $ROWS) u),
        (SELECT count(*) FROM (SELECT n FROM t ORDER BY n LIMIT 2 * $ROWS) n)")"
}
has_advanced() { [ "$(q 'SELECT last_value FROM ids')" -gt "$1" ] || ! kill -0 "$LOAD_PID"; }
await_writes() { eventually has_advanced $(($(q 'SELECT last_value FROM ids') + 2)); }

under_writes() {
    rm -f "$DIR"/latency.*
    write -T 86400 -R "$RATE" -l --log-prefix "$DIR/latency" &
    LOAD_PID=$!
    await_writes
    began=$(date +%s)
    check "$1" '' "$(sql "$(node_url 2)" -c "ALTER TABLE t $1" 2>&1)"
    took=$(($(date +%s) - began))
    await_writes
    kill -ALRM "$LOAD_PID" # pgbench ends as if its time were over.
    wait "$LOAD_PID"
    check "$1: errors of writers" '0 ' "$? $(grep -E 'error|failed transactions: [1-9]' "$DIR/writers")"
    LOAD_PID=
    awk -v what="$1: $took s" '$3 - $7 > most { most = $3 - $7 }
        END { printf "%s, %d transactions, the longest took %d ms\n", what, NR, most / 1000 }' "$DIR"/latency.*
    verify "$1"
}

under_writes 'ALTER id TYPE bigint'
[ "$FORMS" = all ] || end_rounds
under_writes 'ALTER id TYPE numeric USING id + 0, ADD g int GENERATED ALWAYS AS (u * 2) STORED'
q 'ALTER TABLE child DROP CONSTRAINT child_id_fkey'
under_writes 'DROP CONSTRAINT t_pkey'
under_writes 'ADD r uuid DEFAULT gen_random_uuid() UNIQUE'

# interrupted COMMANDS FAULT holds the job halfway, changes rows, and lets FAULT stop its runner.
interrupted() {
    sql "$(node_url 2)" -c 'SET debug_job_hold_percent = 40' -c "ALTER TABLE t $1" >/dev/null 2>&1 &
    job_await_held
    (write -t 20)
    q 'UPDATE t SET id = -id WHERE u <= 1000; UPDATE mirror SET id = -id WHERE u <= 1000'
    $2 "$JOB"
    job_await_state "$JOB" succeeded
    echo "$1: $2 repeated $(job_repeated_work "$JOB") rows"
    verify "$1"
}
restart_all() { job_restart_all; }
interrupted 'ADD k bigserial PRIMARY KEY' restart_all
check 'the new sequence continues' t "$(q "SELECT nextval('t_k_seq') > max(k) FROM t")"
interrupted 'DROP k, ADD PRIMARY KEY (id)' job_kill_runner
end_rounds
