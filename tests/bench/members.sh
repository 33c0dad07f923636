#!/bin/sh
# members.sh BUILD_DIR measures the effect on clients when nodes join, leave, lose their disk and
# are replaced.
#
# It runs pgbench -N at a fixed rate through node 1, which stays in the cluster. For each step, it
# prints the duration, the 99th percentile of the latency from a transaction's scheduled start to
# its commit, the numbers of retried (40001) and failed transactions, and the resulting imbalance of
# bytes and leaders. Defaults: SCALE=10 RATE=300 CALM_S=20
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../cluster/support/common.sh"
PATH=$PATH:/usr/lib/postgresql/15/bin
SETTINGS='rebalance_delay = 3s
tablet_size_max = 256kB' start_cluster "$1"
pgbench -i -q -s "${SCALE:-10}" "$(node_url 1)" 2>/dev/null || exit 1

skews() {
    status rebalance status --json | tr '{' '\n' | awk -F '[:,]' '
        /"copies"/ { n++; leads += $6; bytes += $8; if ($6 > most_leads) most_leads = $6; if ($8 > most_bytes) most_bytes = $8 }
        END { printf "%.2f %.2f\n", most_bytes * n / bytes, most_leads * n / leads }'
}
groups_of_accounts() { status tablet ls pgbench_accounts --plain | cut -f 4 | sort -u | wc -l; }
is_at_rest() { # NODES
    status status && status rebalance status && [ "$(groups_of_accounts)" -ge "$1" ]
}
await_rest() { eventually is_at_rest "$1"; }
step() { # NAME COMMAND...
    name=$1 began=$(date +%s)
    shift
    "$@" >&2 || exit 1
    echo "$name $began $(date +%s) $(skews)" >>"$DIR/steps"
}
join_two() {
    for n in 4 5; do
        machine $n
        start_node $n
    done
    await_rest 5
}
leave() { status node drain 5 --wait && status node decommission 5 --wait && await_rest 4; }
refill() {
    stop_node 3
    rm -r "$(node_store 3)"
    start_node 3
    eventually sql "$(node_url 3)" -c 'SELECT 1'
    await_rest 4
}
# The node's groups are unavailable until they elect leaders. tests/bench/adversity measures that.
die() { kill_node 4 && sleep 3; }
replace() {
    machine 6
    start_node 6
    eventually status node replace 4 --wait
    await_rest 4
}

await_rest 1
pgbench -n -N -M prepared -c 8 -R "${RATE:-300}" -T 3600 --max-tries 10 -l --log-prefix "$DIR/commits" "$(node_url 1)" &
LOAD_PID=$!
step calm sleep "${CALM_S:-20}"
step join join_two
step leave leave
step refill refill
step die die
step replace replace
kill -ALRM $LOAD_PID # SIGALRM makes pgbench finish normally.
wait $LOAD_PID || failed=1
LOAD_PID=

printf '%-8s %8s %8s %8s %8s %8s %8s\n' step seconds p99_ms retried failed bytes leaders
while read -r name began ended bytes leaders; do
    awk -v from="$began" -v to="$ended" '$5 >= from && $5 < to { print $3, $8 }' "$DIR"/commits.* | sort -n |
        awk -v name="$name" -v s=$((ended - began)) -v bytes="$bytes" -v leaders="$leaders" '
            $1 + 0 != $1 { failed++; next }
            { us[++n] = $1; retried += $2 > 0 }
            END { printf "%-8s %8d %8.1f %8d %8d %8s %8s\n", name, s, us[int(n * 0.99)] / 1000, retried, failed, bytes, leaders }'
done <"$DIR/steps"
[ "$failed" -eq 0 ]
