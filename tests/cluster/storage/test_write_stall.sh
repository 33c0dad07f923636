#!/bin/sh
# A replica whose compactions fall behind slows writers down, also those on other nodes, and no
# write fails. The stall and an old snapshot are reported. One follower has tiny memtables.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
use_ram_disk
start_cluster "$1"
metric() { curl -s --noproxy '*' "http://$(node_http "$1")/metrics" | awk -v name="cairn_$2" '$1 == name { print int($2) }'; }
exceeds() { [ "$(metric "$1" "$2")" -gt "$3" ]; }
is_zero() { [ "$(metric "$1" "$2")" -eq 0 ]; }

sql "$(node_url 1)" -c 'CREATE TABLE t (id uuid PRIMARY KEY, body text) WITH (tablets = 1)'
# The tablets of the indexes compete for the node's one compaction slot.
yes 'CREATE INDEX ON t (id, body);' | head -n 12 | sql "$(node_url 1)"
wait_healthy
slow=$(($(leader_of t) % 3 + 1))
gateway=$((slow % 3 + 1))
url=$(node_url $gateway)
stop_node $slow
echo "debug_optimizations = 'memtable_bytes=eager,write_stall_runs=eager'" >>"$DIR/settings"
start_node $slow
wait_healthy

{
    echo 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t;'
    while [ -d "$DIR" ] && [ ! -e "$DIR/stop" ]; do sleep 0.1; done
} | sql "$url" >/dev/null &
reader=$!
(
    while [ ! -e "$DIR/stop" ]; do
        yes "INSERT INTO t SELECT gen_random_uuid(), repeat(md5(g::text), 4) FROM generate_series(1, 200) g;" |
            head -n 5 | sql "$url" || exit 1
        echo >>"$DIR/batches"
    done
) &
LOAD_PID=$!

is_waiting() { sql "$url" -c "SELECT wait_event_type FROM pg_stat_activity WHERE wait_event = 'WriteStall'" | grep -q IO; }
is_reported() { status status | grep -q "node $slow: writes are slowed down"; }
eventually is_waiting
eventually is_reported
eventually exceeds $slow compaction_debt_bytes 0
eventually exceeds $slow oldest_snapshot_age_seconds 1
touch "$DIR/stop"
wait $LOAD_PID
round_is 'no write fails' $?
LOAD_PID=
wait $reader
exceeds $gateway write_stall_us_total 0
round_is 'the time of the stall is counted' $?
exceeds $slow write_amplification 1
round_is 'compactions count as write amplification' $?
eventually is_zero $slow 'trouble{kind="write_stall"}'
eventually is_zero $slow compaction_debt_bytes
eventually is_zero $slow oldest_snapshot_age_seconds
check 'rows' $(($(wc -l <"$DIR/batches") * 1000)) "$(sql "$url" -c 'SELECT count(*) FROM t')"
end_rounds
