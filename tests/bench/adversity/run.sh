#!/bin/sh
# run.sh BUILD_DIR [OLD_BUILD_DIR] measures a cluster under load in seven operating conditions,
# called states. See README.md.
#
# The machines, network and disks exist only in private mount and network namespaces.
[ $# -ge 1 ] || { echo "usage: $0 BUILD_DIR [OLD_BUILD_DIR]" >&2; exit 2; }
[ -n "${INSIDE:-}" ] || INSIDE=1 exec unshare --mount --net sh "$0" "$@"
set -u
NEW=$(realpath "$1") OLD=$(realpath "${2:-$1}")
: "${STATE_S:=60}" "${CLIENTS:=32}" "${ACCOUNTS:=100000}" "${TABLETS:=1}" "${CORES:=1}"
: "${STATES:=work disks network restarts replace majority}"
DIR=$(mktemp -d)
ALIVE='1 2 3'
HELPERS=

note() { printf '%s %s\n' "$(date +%T.%3N)" "$*" >&2; }
fail() { note "failed: $*"; exit 1; }

# ---- machines: node n is 10.77.0.n to its peers (via `network`) and 10.78.0.n to clients ----

make_machine() {
    ip netns add "m$1" && ip -n "m$1" link set lo up && ip link set "wire$1" netns "m$1" &&
        ip -n "m$1" addr add "10.77.0.$1/24" dev "wire$1" && ip -n "m$1" link set "wire$1" mtu 9000 up &&
        ip link add "port$1" type veth peer name eth0 netns "m$1" && ip link set "port$1" master clients up &&
        ip -n "m$1" addr add "10.78.0.$1/24" dev eth0 && ip -n "m$1" link set eth0 up &&
        mkdir "$DIR/disk$1" && truncate -s 16G "$DIR/image$1" && mkfs.ext4 -q -E lazy_itable_init=0 "$DIR/image$1" &&
        mount -o loop "$DIR/image$1" "$DIR/disk$1"
}
# The path must be a mount point. Otherwise the command would freeze the enclosing file system.
freeze() { # --freeze | --unfreeze, N
    mountpoint -q "$DIR/disk$2" && fsfreeze "$1" "$DIR/disk$2"
}
url() { echo "postgresql://cairn@10.78.0.$1:7432/cairn?connect_timeout=2&sslmode=disable"; }
pid_of() { cat "$DIR/pid$1" 2>/dev/null; }
start() { # N [BUILD_DIR]
    ip netns exec "m$1" "${2:-$NEW}/cairnd" start --store "$DIR/disk$1/store" --sql "10.78.0.$1:7432" \
        --http "10.78.0.$1:7480" --rpc "10.77.0.$1:7500" --join 10.77.0.1:7500,10.77.0.2:7500,10.77.0.3:7500 \
        --cores "$CORES" --insecure >>"$DIR/node$1.log" 2>&1 8>&- 9>&- &
    echo $! >"$DIR/pid$1"
}
end() { # SIGNAL N
    [ -e "$DIR/pid$2" ] || return 0
    kill "-$1" "$(pid_of "$2")"
    wait "$(pid_of "$2")" 2>/dev/null
    rm "$DIR/pid$2"
}
finish() {
    status=$?
    for n in 1 2 3 4; do
        freeze --unfreeze $n 2>/dev/null
        end KILL $n
        umount "$DIR/disk$n" 2>/dev/null
    done
    for p in $HELPERS; do
        grep -qs "^PPid:[[:space:]]*$$\$" "/proc/$p/status" && kill -KILL "$p"
    done
    grep -a 'Assertion .* failed' "$DIR"/node*.log && status=1
    rm -rf "$DIR"/image? "$DIR/backup"
    if [ -n "${KEEP:-}" ] || [ "$status" -ne 0 ]; then note "logs are in $DIR"; else rm -rf "$DIR"; fi
    exit "$status"
}
trap finish EXIT
trap 'exit 1' INT TERM HUP PIPE

# ---- the operator ----

ctl() { "$NEW/cairnctl" "$@" --url "$(for n in $ALIVE; do echo "10.78.0.$n:7480"; done | paste -sd, -)"; }
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$(url "${ALIVE%% *}")" "$@"; }
await_health() { ctl status --wait --timeout 180 >"$DIR/status" 2>&1 || fail "$(cat "$DIR/status")"; }
# Sets LEADER to the node that leads the accounts table, and FOLLOWER to another node.
find_roles() {
    await_health
    LEADER=$(ctl tablet ls accounts --plain | awk -F '\t' 'NR == 1 { print $5 }')
    FOLLOWER=$(echo "$ALIVE" | tr ' ' '\n' | grep -vx "$LEADER" | head -n 1)
    [ -e "$DIR/pid$LEADER" ] || fail "the accounts have no leader"
}
upgrade_to() {
    for n in $ALIVE; do
        end TERM "$n"
        start "$n" "$1"
        await_health
    done
}

now_ms() { date +%s%3N; }
sleep_until() { sleep "$(awk -v ms=$(($1 - $(now_ms))) 'BEGIN { print (ms > 0 ? ms / 1000 : 0) }')"; }
mark() { note "$*"; echo "$*" >&8; }
# Starts a state, whose duration is divided among its steps. A slow step extends the state.
state() { # NAME STEPS
    sleep_until "${NEXT_MS:-0}"
    mark "state $1"
    STEP_MS=$((STATE_S * 1000 / $2))
}
step() { # TEXT, in which L and F are replaced by the current leader and follower
    sleep_until "${NEXT_MS:-0}"
    find_roles
    mark "step $(echo "$1" | sed "s/\bL\b/leader $LEADER/; s/\bF\b/follower $FOLLOWER/")"
    HALF_MS=$(($(now_ms) + STEP_MS / 2)) NEXT_MS=$(($(now_ms) + STEP_MS))
}

# ---- the states ----

run_calm() {
    state calm 1
    step 'nothing happens'
}
run_work() {
    state work 5
    step 'backup'
    ctl backup create "$DIR/backup" >&2 || fail backup
    step 'CREATE INDEX CONCURRENTLY'
    sql -c 'CREATE INDEX CONCURRENTLY ON ledger (giver)' || fail 'CREATE INDEX'
    # The index is dropped so that the later states remain comparable with the undisturbed one.
    sql -c 'DROP INDEX CONCURRENTLY ledger_giver_idx' || fail 'DROP INDEX'
    step 'ADD COLUMN'
    sql -c 'ALTER TABLE accounts ADD opened date DEFAULT current_date' || fail 'ADD COLUMN'
    step 'node by node to the old version'
    upgrade_to "$OLD"
    step 'and to the new one, finalised'
    upgrade_to "$NEW"
    ctl upgrade finalize --wait >&2 || fail finalize
}
stall() { # N SECONDS
    freeze --freeze "$1" || fail "freezing disk $1"
    sleep "$2"
    freeze --unfreeze "$1"
}
run_disks() {
    state disks 4
    for seconds in 1 6; do
        step "the disk of L stands for $seconds s"
        stall "$LEADER" $seconds
        step "the disk of F stands for $seconds s"
        stall "$FOLLOWER" $seconds
    done
}
disturb() { # COMMAND...: sent to `network`, and in effect for half of the step
    printf '%s\n' "$@" >&9
    sleep_until "$HALF_MS"
    echo mend >&9
}
run_network() {
    state network 5
    step '1 % of the packets are lost'
    disturb 'loss 10'
    step 'a round trip takes 1 ms more'
    disturb 'delay 500'
    step 'L is heard by nobody'
    disturb "cut $LEADER 0"
    step 'L is cut off'
    disturb "cut $LEADER 0" "cut 0 $LEADER"
    step 'F is cut off'
    disturb "cut $FOLLOWER 0" "cut 0 $FOLLOWER"
}
restart() { # SIGNAL N
    end "$1" "$2"
    sleep_until "$HALF_MS"
    start "$2"
}
run_restarts() {
    state restarts 4
    for signal in KILL TERM; do
        step "SIG$signal to L"
        restart $signal "$LEADER"
        step "SIG$signal to F"
        restart $signal "$FOLLOWER"
    done
}
order_replacement() { ctl node replace "$1" --dry-run >"$DIR/status" 2>&1; }
run_replace() {
    state replace 1
    step 'L is lost, and replaced by node 4'
    end KILL "$LEADER"
    ALIVE="$(echo "$ALIVE" | sed "s/$LEADER//" | xargs) 4"
    start 4
    for _ in $(seq 100); do # Wait until the other nodes report the node as down.
        order_replacement "$LEADER" && break
        sleep 0.1
    done
    ctl node replace "$LEADER" --wait --timeout 300 >&2 || fail replace
    await_health
}
run_majority() {
    state majority 2
    step 'L and F are killed'
    end KILL "$LEADER"
    end KILL "$FOLLOWER"
    sleep_until "$HALF_MS"
    mark "majority node $FOLLOWER starts again"
    start "$FOLLOWER"
    sleep_until "$NEXT_MS"
    mark "step node $LEADER starts again"
    NEXT_MS=$(($(now_ms) + STEP_MS))
    start "$LEADER"
    await_health
}

# ---- the run ----

if ! { mount --make-rprivate / && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns &&
    ip link add clients type bridge && ip addr add 10.78.0.254/24 dev clients && ip link set clients up &&
    mkfifo "$DIR/orders" "$DIR/said" "$DIR/marks"; }; then
    fail 'the namespaces cannot be furnished'
fi
"$NEW/tests/bench/adversity/network" 4 <"$DIR/orders" >"$DIR/said" &
HELPERS=$!
exec 9>"$DIR/orders"
read -r _ <"$DIR/said" || fail 'no network'
for n in 1 2 3 4; do
    make_machine $n || fail "machine $n"
done
for n in $ALIVE; do
    start "$n" "$OLD"
done
await_health
sql -c "CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL, owner text) WITH (tablets = $TABLETS)" \
    -c 'CREATE TABLE ledger (id bigint PRIMARY KEY, giver int, taker int, amount int)' \
    -c "INSERT INTO accounts SELECT i, 0, md5(i::text) FROM generate_series(1, $ACCOUNTS) i" || fail loading
[ "$OLD" = "$NEW" ] || upgrade_to "$NEW"

"$NEW/tests/bench/adversity/bank" "$CLIENTS" "$ACCOUNTS" "$(url 1)" "$(url 2)" "$(url 3)" "$(url 4)" <"$DIR/marks" 9>&- &
bank=$!
HELPERS="$HELPERS $bank"
exec 8>"$DIR/marks"
sleep $((1 + STATE_S / 10)) # Let the caches warm up.
for name in calm $STATES; do
    "run_$name" || fail "state $name"
done
sleep_until "$NEXT_MS"
exec 8>&-
wait "$bank"
