#!/bin/sh
# A node that was away receives at most 1.5 times what it missed. It is the leader when it is killed.
# Meanwhile leadership changes and both other nodes restart. `make bench-absence` runs a long form.
#
#   DATA_MB=12       the size of the table, which lies in one Raft group
#   MISSED_MB=3      how much is written during the absence
#   AWAY_SECONDS=0   the time over which those writes are spread
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
: "${DATA_MB:=12}" "${MISSED_MB:=3}" "${AWAY_SECONDS:=0}"
FIXED_LEADERS=1 SETTINGS='tablet_size_max = 0
node_mem_limit = 128MB' start_cluster "$1"

# Writes one megabyte, which is too random to be compressed, over the given part of the table.
# Each write changes the values, because unchanged ones would not be logged.
write_megabyte() { # NODE NUMBER
    sql_across_elections "$(node_url "$1")" -c "INSERT INTO t SELECT $2 % $DATA_MB * 128 + id, v FROM noise
        ON CONFLICT (id) DO UPDATE SET v = t.v || 'x'" || exit 1
}
write_third() { # NODE THIRD
    while [ "$written" -lt $((MISSED_MB * $2 / 3)) ]; do
        write_megabyte "$1" "$written"
        written=$((written + 1))
        while [ $(($(date +%s) - left)) -lt $((AWAY_SECONDS * written / MISSED_MB)) ]; do sleep 0.2; done
    done
}
restart() {
    stop_node "$1"
    start_node "$1"
    eventually sql "$(node_url "$1")" -c 'SELECT FROM t WHERE id = 0'
}

sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, v bytea) WITH (tablets = 1)' \
    -c "CREATE TABLE noise AS SELECT i / 128 AS id, string_agg(sha512(i::text::bytea), '') AS v
        FROM generate_series(0, 16383) i GROUP BY 1" || exit 1
for megabyte in $(seq "$DATA_MB"); do write_megabyte 1 "$megabyte"; done
wait_healthy
away=$(leader_of t)
second=$((away % 3 + 1)) third=$(((away + 1) % 3 + 1))
kill_node "$away"
left=$(date +%s) written=0
write_third $second 1
restart $second
write_third $second 2
restart $third
write_third $third 3
echo "node $away was away for $(($(date +%s) - left)) s; the WAL of node $third has $(($(metric_sum $third log_bytes) >> 20)) MB"

start_node "$away"
eventually sql "$(node_url "$away")" -c 'SELECT 1'
eventually status status
echo "its peak memory was $(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$(node_pid "$away")/status") MB"
"$BUILD/cairnctl" check t --quiet --url "$(node_http $third)"
round_is 'the replicas are equal' $?
received=$(metric_sum "$away" rpc_bytes_received)
percent=$((100 * received / (MISSED_MB << 20)))
[ "$percent" -ge 100 ] && [ "$percent" -le 150 ]
round_is "it missed $MISSED_MB MB of rows and received $percent % of that (at most 150 %)" $?
check 'Raft snapshots' 0 "$(grep -ac event=snapshot_installed "$(node_store "$away").log")"
end_rounds
