#!/bin/sh
# Simulates three Debian machines in network namespaces. As on Debian, each hosts file maps the
# machine's own name to 127.0.1.1. The nodes must form a cluster with the README's command, and must
# report why a node cannot reach the others.
#
# Everything runs in private mount and network namespaces, which disappear when the test ends.
if [ -z "${INSIDE:-}" ]; then
    if ! command -v ip >/dev/null || ! unshare --mount --net --uts true 2>/dev/null; then
        echo "SKIPPED: network namespaces cannot be created here"
        echo "0 passed, 0 failed"
        exit 0
    fi
    INSIDE=1 exec unshare --mount --net --uts sh "$0" "$@"
fi
. "$(dirname "$0")/../support/common.sh"
BUILD=$(realpath "$1")
DIR=$(mktemp -d)
JOIN=h1:7500,h2:7500,h3:7500

check() { # NAME WANTED_PATTERN FILE
    if grep -Eq "$2" "$3"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        printf '%s:\n    wanted %s, got\n' "$1" "$2"
        tail -n 20 "$3"
    fi
}

# Creates machine N, one of h1 to h4, which share one virtual switch.
make_machine() {
    {
        echo "127.0.0.1 localhost"
        echo "127.0.1.1 h$1"
        for other in 1 2 3 4; do
            [ "$other" = "$1" ] || echo "10.77.0.$other h$other"
        done
    } >"$DIR/hosts$1"
    ip netns add "h$1" && ip link add "port$1" type veth peer name eth0 netns "h$1" &&
        ip link set "port$1" master switch up && ip -n "h$1" addr add "10.77.0.$1/24" dev eth0 &&
        ip -n "h$1" link set eth0 up && ip -n "h$1" link set lo up
}
on_machine() { # N COMMAND...: execs the command, so call it in a subshell
    n=$1
    shift
    # shellcheck disable=SC2016
    exec ip netns exec "h$n" sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$DIR/hosts$n" "$@"
}
start_machine() { # N JOIN
    on_machine "$1" "$BUILD/cairnd" start --store "$DIR/n$1" --sql "h$1:7432" --rpc "h$1:7500" \
        --http "h$1:7480" --join "$2" --cores 1 --insecure >"$DIR/log$1" 2>&1 &
    eval "pid$1=$!"
    STARTED="$STARTED $!"
}
ctl() { "$BUILD/cairnctl" status --url "$1" >"$DIR/status" 2>&1; }
until_status() { # URL PATTERN: asks until the answer matches, at most 30 s
    i=0
    until ctl "$1"; grep -Eq "$2" "$DIR/status"; do
        i=$((i + 1))
        [ "$i" -lt 300 ] || break
        sleep 0.1
    done
}

mount --make-rprivate / && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns &&
    ip link set lo up && ip link add switch type bridge && ip link set switch up &&
    ip addr add 10.77.0.254/24 dev switch || exit 1
for n in 1 2 3 4; do
    make_machine "$n" || exit 1
    echo "10.77.0.$n h$n"
done >"$DIR/hosts"
mount --bind "$DIR/hosts" /etc/hosts

start_machine 1 "$JOIN"
until_status h1:7480 'waiting for h3:7500'
check 'who is missing' 'waiting for h2:7500 to form the cluster: .*(refused|route|timed out)' "$DIR/status"
start_machine 2 "$JOIN"
start_machine 3 "$JOIN"
until_status h2:7480 '^healthy'
check 'three machines' 'healthy: 3 of 3 nodes up' "$DIR/status"
psql -X -h h3 -p 7432 -U cairn cairn -Atc 'select 40 + 2' >"$DIR/answer" 2>&1
check 'a client from elsewhere' '^42$' "$DIR/answer"

start_machine 4 h2:7500
until_status h4:7480 '^healthy: 4'
check 'a fourth machine' 'healthy: 4 of 4 nodes up' "$DIR/status"

ip link set port3 down
until_status h1:7480 'node 3 is unreachable: .+'
check 'a cable that was pulled' 'node 3 is unreachable: .+' "$DIR/status"
check 'its log' 'event=node_unreachable peer=3 ' "$DIR/log1"
end_rounds
