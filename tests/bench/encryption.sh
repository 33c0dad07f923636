#!/bin/sh
# encryption.sh BUILD_DIR measures the cost of --store-key on three nodes for a bulk load, TPC-B,
# and a scan with a cold cache. Encrypted and unencrypted clusters alternate. It takes less than two
# minutes. Defaults: SCALE=5 RUN_S=8 ROUNDS=2
. "$(dirname "$0")/../cluster/support/common.sh"
PATH=$PATH:/usr/lib/postgresql/15/bin
figures=$(mktemp)
restart_all() {
    for n in 1 2 3; do stop_node "$n"; done
    for n in 1 2 3; do start_node "$n" "$@"; done
    wait_healthy || exit 1
}
# Connect to the leader, because an extra network hop would cost more than the encryption.
at_leader() { node_url "$(leader_of pgbench_accounts)"; }
per_second() { # COMMAND...: prints its rate in runs per second
    began=$(date +%s%N)
    "$@" >/dev/null 2>&1 || exit 1
    echo "$began $(date +%s%N)" | awk '{ print 1e9 / ($2 - $1) }'
}
measure() { # BUILD_DIR KIND
    kind=$2
    start_cluster "$1"
    od -An -tx1 -N32 /dev/urandom | tr -d ' \n' >"$DIR/key"
    set --
    [ "$kind" = plain ] || set -- --store-key "file:$DIR/key"
    restart_all "$@"
    echo "load $kind $(per_second pgbench -i -q -s "${SCALE:-5}" "$(node_url 1)")"
    pgbench -n -M prepared -c 8 -T "${RUN_S:-8}" "$(at_leader)" | awk -v kind="$kind" '/^tps/ { print "tpcb", kind, $3 }'
    restart_all "$@"
    echo "cold_scan $kind $(per_second sql "$(at_leader)" -c 'SELECT sum(abalance), sum(aid), max(filler) FROM pgbench_accounts')"
    stop_cluster
    rm -rf "$DIR/nodes"
}
for _ in $(seq "${ROUNDS:-2}"); do
    measure "$1" plain
    measure "$1" encrypted
done >"$figures"
awk '{ sum[$1, $2] += $3; n[$1, $2]++; kinds[$1] }
    END {
        for (k in kinds)
            printf "%-10s %9.2f a second plain, %9.2f encrypted: %.2f x\n", k, sum[k, "plain"] / n[k, "plain"],
                sum[k, "encrypted"] / n[k, "encrypted"], sum[k, "encrypted"] / sum[k, "plain"]
    }' "$figures"
rm -f "$figures"
