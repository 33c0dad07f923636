#!/bin/sh
# A statement that crashes one node fails, and is not repeated on another. The logs have the statement
# and a stack trace. crash_on.c provides the bugs.
. "$(dirname "$0")/../support/common.sh"
export ASAN_OPTIONS="$ASAN_OPTIONS handle_segv=0" TSAN_OPTIONS="$TSAN_OPTIONS handle_segv=0"
export FIXED_LEADERS=1 CORES=2
use_ram_disk
[ -n "$DIR" ] || DIR=$(mktemp -d)
export IMMUNE_DIR="$DIR/immune"
mkdir "$IMMUNE_DIR"
bugs=$(realpath "$1/tests/cluster/crash_on.so")
# shellcheck disable=SC3045 # dash and bash both have this option.
ulimit -c 0

dead_nodes() {
    for n in $(seq "${NODES:-3}"); do grep -qs '(cairnd) [^Z]' "/proc/$(node_pid $n)/stat" || echo $n; done
}
has_dead_node() { [ -n "$(dead_nodes)" ]; }
last_event() { grep -a "event=$2 " "$(node_store "$1").log" | tail -n 1; }

# Runs statements through a node that does not lead the tables, and fails if they have crashed no node.
# That happens if a leader has just moved, so the client's node is immune.
provoke() {
    status status || return
    origin=$(($(leader_of t) % 3 + 1))
    rm -f "$IMMUNE_DIR"/*
    touch "$IMMUNE_DIR/$(node_pid "$origin")"
    psql -XAtq "$(node_url "$origin")" -c 'SELECT FROM t WHERE id = 1 FOR UPDATE' "$@" \
        -c "SELECT 'goes on'" >"$DIR/output" 2>&1
    grep -q crashed "$DIR/output" || has_dead_node
}

# crashes METHOD FRAME LOGGED_TEXT PSQL_ARGUMENT...
crashes() {
    method=$1 frame=$2 text=$3
    shift 3
    eventually provoke "$@"
    eventually has_dead_node
    check "$method: the statement fails" 'canceling statement because it has crashed another node' \
        "$(sed -n 's/^\(ERROR\|FATAL\):  //p' "$DIR/output" | tail -n 1)"
    check "$method: one node has ended" 1 "$(dead_nodes | wc -l)"
    [ "${failed:?}" = 0 ] || end_rounds

    victim=$(dead_nodes)
    check "$method: the session" 'goes on' "$(tail -n 1 "$DIR/output")"
    check "$method: the request" 1 \
        "$(last_event "$origin" request_crashed_node | grep -c "peer=$victim method=$method")"
    check "$method: the stack trace" 1 "$(last_event "$victim" node_crashed | grep -c "$frame")"
    check "$method: the statement" 1 "$(last_event "$origin" statement_crashed | grep -cF "$text")"
    LD_PRELOAD=$bugs start_node "$victim"
}

OPTIMIZATIONS=plan_budget_us=off,run_at_leader=eager LD_PRELOAD=$bugs start_cluster "$1"
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE TABLE t (id int PRIMARY KEY, x float8) WITH (tablets = 1);
INSERT INTO t SELECT i, i / 3000 * 1001 FROM generate_series(1, 3000) i;
CREATE TABLE word (w text COLLATE "C" PRIMARY KEY) WITH (tablets = 1);
CREATE PROCEDURE work(y float8) LANGUAGE plpgsql
    AS 'BEGIN FOR i IN 1..5 LOOP UPDATE t SET x = cbrt(y) WHERE id = i; END LOOP; END';
ANALYZE t;
SQL

crashes fragment kernel_dcbrt 'cbrt(x)' -c 'SELECT max(cbrt(x)) FROM t'
yes 'CALL work(0);' | head -n 10 >"$DIR/learn.sql"
crashes forward kernel_dcbrt 'CALL work' -f "$DIR/learn.sql" -c 'CALL work(1002);'
crashes txn_call crash_on.so 'FROM word' -c BEGIN -c "INSERT INTO word VALUES ('a poisonous value');
    SELECT FROM word WHERE w = 'a poisonous value' FOR UPDATE" -c ROLLBACK

# A job that has crashed its node is continued neither by another node nor after a restart.
last_job() { sql "$(node_url "$1")" -c 'SELECT state, error FROM cairn_jobs ORDER BY id DESC LIMIT 1'; }
has_job_failed() { last_job "$1" | grep -q '^failed|'; }
crash_in_job() {
    psql -XAtq "$(node_url "$1")" -c 'CREATE INDEX CONCURRENTLY ON t (cbrt(x))' >"$DIR/output" 2>&1
    eventually has_dead_node
}
rm "$IMMUNE_DIR"/*
for victim in 1 2 3; do
    eventually status status
    crash_in_job "$victim"
    eventually has_job_failed $((victim % 3 + 1))
    check "a job on node $victim ends only that node" "$victim" "$(dead_nodes)"
    LD_PRELOAD=$bugs start_node "$victim"
done

eventually status status
stop_cluster
rm -r "$DIR/nodes"
export NODES=1
LD_PRELOAD=$bugs start_cluster "$BUILD"
sql "$(node_url 1)" -c 'CREATE TABLE t AS SELECT 1001::float8 AS x' || exit 1
crash_in_job 1
LD_PRELOAD=$bugs start_node 1
eventually has_job_failed 1
check 'a job on a single node' 'failed|the job is not continued because it has crashed a node' "$(last_job 1)"
end_rounds
