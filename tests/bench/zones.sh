#!/bin/sh
# zones.sh runs TPC-C on nine nodes in three zones, and injects faults. With three replicas, each
# zone in turn is killed and restarted, and then partitioned and healed. With five replicas, the
# same happens to pairs of nodes. The first pair is the leader of the catalog's group and another of
# its replicas. The clients use three of the nodes that stay up.
#
#   tests/bench/zones.sh BUILD_DIR [short]     "short" injects four faults instead of twelve
#
# For each fault, it prints the longest time without a commit. It fails if that exceeds LIMIT_MS, if
# an acknowledged order or payment is missing, or if a consistency condition of TPC-C is violated.
# RATE is the number of transactions a second through each of the three nodes.
#
# Each node has a network namespace of its own, so the script needs root. The namespaces are private
# and disappear when it ends. A partition moves nodes to another bridge, which drops packets silently.
: "${1:?usage: tests/bench/zones.sh BUILD_DIR [short]}" "${LIMIT_MS:=2000}" "${RATE:=10}"
if [ -z "${INSIDE:-}" ]; then
    INSIDE=1 exec unshare --mount --net sh "$0" "$@"
fi
. "$(dirname "$0")/../cluster/support/common.sh"
BUILD=$(realpath "$1")
FORM=${2:-long}
DIR=$(mktemp -d)
ALL='1 2 3 4 5 6 7 8 9'
TPCC=$(dirname "$0")/tpcc
export WAREHOUSES=3 ITEMS=200 CUSTOMERS=12
. "$TPCC/lib.sh"
orders=0 payments=0 unknown=0

address() { echo "10.78.0.$1"; }
url() { echo "postgresql://cairn@$(address "$1"):7432/cairn"; }
status() { "$BUILD/cairnctl" "$@" --url "$(address 1):7480"; }
survives() { status status | grep -qx "the cluster survives the loss of $1"; }
zone_nodes() { seq $((3 * $1 - 2)) $((3 * $1)) | xargs; }

# The switch has a fixed MAC address. Otherwise it would take that of one of its ports, and moving
# that port would cut the clients off from all nodes.
make_network() {
    mount --make-rprivate / && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns &&
        ip link set lo up && ip link add switch address 02:00:00:00:00:fe type bridge && ip link set switch up &&
        ip link add island type bridge && ip link set island up &&
        ip addr add 10.78.0.254/24 dev switch || return
    for n in $ALL; do
        ip netns add "n$n" && ip link add "port$n" type veth peer name eth0 netns "n$n" &&
            ip link set "port$n" master switch up && ip -n "n$n" addr add "$(address "$n")/24" dev eth0 &&
            ip -n "n$n" link set eth0 up && ip -n "n$n" link set lo up || return
    done
}

launch() { # NODE
    ip netns exec "n$1" "$BUILD/cairnd" start --store "$DIR/nodes/n$1" --zone "zone$((($1 + 2) / 3))" \
        --sql "$(address "$1"):7432" --rpc "$(address "$1"):7500" --http "$(address "$1"):7480" \
        --join "$(seq -s, -f '10.78.0.%g:7500' 9)" --cores 1 --settings "$DIR/settings" --insecure \
        >>"$DIR/nodes/n$1.log" 2>&1 &
    echo $! >"$DIR/pid$1"
    STARTED="$STARTED $!"
}

begin_killed() { kill -KILL "$(cat "$DIR/pid$1")"; }
end_killed() { launch "$1"; }
begin_partitioned() { ip link set "port$1" master island; }
end_partitioned() { ip link set "port$1" master switch; }

# Prints the end of each acknowledged new order (script 0) or payment (script 1) in milliseconds.
commits() { cat "$DIR"/round/log* | awk '$3 ~ /^[0-9]+$/ && $4 <= 1 { printf "%.0f %d\n", $5 * 1000 + $6 / 1000, $4 }'; }

inject() { # killed|partitioned NODE...
    fault=$1
    shift
    rm -rf "$DIR/round" && mkdir "$DIR/round"
    clients=
    for n in $(echo "$ALL" | tr -d "$(echo "$*" | tr -d ' ')" | awk '{ print $1, $3, $NF }'); do
        tpcc_pgbench -c 2 -R "$RATE" -T 10 -l --log-prefix "$DIR/round/log$n" "$(url "$n")" \
            >"$DIR/round/out$n" 2>&1 &
        clients="$clients $!"
    done
    sleep 2
    began=$(date +%s%3N)
    for n in "$@"; do "begin_$fault" "$n"; done
    sleep 5
    for n in "$@"; do "end_$fault" "$n"; done
    # shellcheck disable=SC2086 # there are several process ids
    wait $clients
    # The last line counts the time from the last commit to the planned end of the load.
    gap=$({ commits; echo $((began + 7500)); } | sort -n |
        awk -v last="$began" '$1 > last { if ($1 - last > gap) gap = $1 - last; last = $1 } END { print gap + 0 }')
    aborted=$(cat "$DIR"/round/out* | grep -c 'client [0-9]* .*aborted')
    orders=$((orders + $(commits | grep -c ' 0$')))
    payments=$((payments + $(commits | grep -c ' 1$')))
    unknown=$((unknown + aborted))
    echo "nodes $* $fault: at most $gap ms without a commit, $(commits | wc -l) commits, $aborted clients failed"
    # The cluster waits longer for a silent node that was short of CPU (docs/operate/nodes.md).
    starved=$(grep -l 'event=cpu_starved' "$DIR"/nodes/*.log | wc -l)
    [ "$gap" -le "$LIMIT_MS" ] || echo "$starved nodes have been starved of CPU"
    grep -h 'aborted' "$DIR"/round/out* | head -n 3
    check "commits resume within $LIMIT_MS ms" 1 $((gap <= LIMIT_MS))
    eventually status status
}

# A client that failed may have committed one transaction without an acknowledgment.
check_count() { # TABLE INITIAL ACKNOWLEDGED
    extra=$(($(sql "$(url 1)" -c "SELECT count(*) FROM $1") - $2 - $3))
    echo "$1: $3 rows acknowledged, $extra more present, $unknown with an unknown outcome"
    check "the acknowledged rows of $1" 1 $((extra >= 0 && extra <= unknown))
}

catalog_pair() {
    status status | awk -F ' *[|] *' '/Groups/ { seen = 1 }
        seen && $1 + 0 == 1 { split($3, holders, " "); print $2, holders[holders[1] == $2 ? 2 : 1]; exit }'
}

make_network || exit 1
mkdir "$DIR/nodes"
echo 'rebalance_delay = 500ms' >"$DIR/settings"
for n in $ALL; do launch "$n"; done
eventually status rebalance status
eventually survives 'any one node, or of any one zone'
tpcc_load "$(url 1)" && sql "$(url 1)" -v tablets=3 -f "$TPCC/colocate.sql" || exit 1
tpcc_write_scripts "$DIR"
# No order is rolled back on purpose, so that the orders can be counted.
sed -i 's/^\\set unknown_line .*/\\set unknown_line 0/' "$DIR/new_order.sql"
initial=$((WAREHOUSES * 10 * CUSTOMERS))

if [ "$FORM" = short ]; then
    inject killed 1 2 3
    inject partitioned 4 5 6
else
    for zone in 1 2 3; do
        # shellcheck disable=SC2046 # there are several nodes
        for kind in killed partitioned; do inject $kind $(zone_nodes $zone); done
    done
fi

ends 0 'every data group has 5 replicas' replication set 5 --wait
eventually survives 'any 2 nodes, or of any one zone'
for kind in killed partitioned; do
    # shellcheck disable=SC2046 # there are two nodes
    inject $kind $(catalog_pair)
    [ "$FORM" = short ] || { inject $kind 2 5; inject $kind 6 9; }
done

check_count orders $initial $orders
check_count history $initial $payments
check "the consistency conditions" '' "$(tpcc_violations "$(url 9)")"
end_rounds
