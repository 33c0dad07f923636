#!/bin/sh
# A node that needs one Raft snapshot after another receives each file once. Its store is encrypted,
# and it re-encrypts the installed files with a new key in between.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"

# With retained_log_lost, a node truncates its Raft logs when it stops.
FIXED_LEADERS=1 OPTIMIZATIONS=retained_log_lost=retry SETTINGS='rebalance_delay = -1
tablet_size_max = 0' start_cluster "$1"
for n in 1 2 3; do od -An -tx1 -N32 /dev/urandom | tr -d ' \n' >"$DIR/key$n"; done
start_encrypted() { start_node "$1" --store-key "file:$DIR/key$1"; }
kilobytes() { echo $(($(metric_sum 3 "replica_$1_bytes") / 1024)); }

# Loads 4 MB into a table while node 3 is away. Node 1 then sends the snapshot, as node 2 is down.
refill() { # TABLE
    stop_node 3
    eventually sql "$(node_url 1)" -c "INSERT INTO $1 SELECT i / 128, string_agg(sha512(i::text::bytea), '')
        FROM generate_series(0, 65535) i GROUP BY 1 ON CONFLICT DO NOTHING"
    for n in 1 2; do stop_node $n; done
    for n in 1 3; do start_encrypted $n; done
    eventually sql "$(node_url 1)" -c "SELECT count(*) FROM $1"
    start_encrypted 2
    eventually status status

    received=$(kilobytes received)
    [ "$received" -ge 4096 ] && [ "$received" -le 4608 ]
    round_is "it missed 4096 kB and received $received kB" $?
}

sql "$(node_url 1)" -c 'CREATE TABLE a (id int PRIMARY KEY, v bytea)' -c 'CREATE TABLE b (LIKE a INCLUDING ALL)' || exit 1
refill a
ends 0 'encrypt new data with a new key' encryption rotate
ends 0 'have all data encrypted with their newest key' encryption rewrite --wait
refill b
[ "$(kilobytes reused)" -ge 4096 ]
round_is 'the installed files were reused' $?

stop_node 3
start_encrypted 3
eventually status status
for table in a b; do
    "$BUILD/cairnctl" check $table --quiet --url "$(node_http 1)"
    round_is "the replicas of $table are equal" $?
done
end_rounds
