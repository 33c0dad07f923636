#!/bin/sh
# demo.sh: `make demo`. Installs what is missing, builds, starts three nodes on loopback and loads a
# small sample (sample.sql). At a terminal it then opens a SQL shell, and the data is there again next
# time; without one it gives a short tour: the node that leads a table is killed under an open
# transaction, the transaction commits, the node comes back, all three agree.
#
#   deploy/demo.sh [BUILD_DIR]
#
#   CAIRN_DEMO_PORT   first SQL port (7432); rpc ports are 100 above, http ports 200 above
#   CAIRN_DEMO_DIR    where the data lives (build/demo; the tour: a new directory it removes)
set -eu
cd "$(dirname "$0")/.."
B=${1:-build}
PORT=${CAIRN_DEMO_PORT:-7432}
TOUR=
[ -t 0 ] && [ -t 1 ] || TOUR=yes
deploy/deps.sh build
tools/build.sh B="$B" all

mkdir -p build
DIR=${CAIRN_DEMO_DIR:-$([ "$TOUR" ] && mktemp -d build/tour.XXXXXX || echo build/demo)}
NODES=$(mktemp)      # what `cairnd demo` says: a line a node, then "ready"
DEMO=                # its process
RESTARTED=           # a node this script started itself

finish() {
    status=$?
    trap - EXIT
    for p in $DEMO $RESTARTED; do kill -TERM "$p" 2>/dev/null || true; done
    for p in $DEMO $RESTARTED; do wait "$p" 2>/dev/null || true; done
    rm -f "$NODES"
    case $DIR in build/tour.*) [ "$status" != 0 ] || rm -rf "$DIR" ;; esac
    exit "$status"
}
trap finish EXIT
trap 'exit 143' TERM HUP
trap 'exit 130' INT

# of 2 http: the http address of node 2
of() { sed -n "s/^node $1 .*$2=\([^ ]*\).*/\1/p" "$NODES"; }
sql() { # node, then what cairnsql takes
    url=$(of "$1" sql)
    shift
    "$B/cairnsql" "$url" "$@"
}
say() { printf '\n\033[1m%s\033[0m\n' "$*" | if [ "$TOUR" ]; then sed 's/\x1b\[[0-9]*m//g'; else cat; fi; }
fail() { echo "demo: $*; the logs are $DIR/*.log" >&2; exit 1; }
# soon WHAT COMMAND...: until the command succeeds, for half a minute at most
soon() {
    what=$1 tries=0
    shift
    until "$@" >/dev/null 2>&1; do
        tries=$((tries + 1))
        [ $tries -lt 300 ] || fail "$what took more than 30 s"
        sleep 0.1
    done
}

start_nodes() {
    # A session of its own: Ctrl-C in the SQL shell must not reach the nodes.
    setsid "$B/cairnd" demo --nodes 3 --dir "$DIR" --sql-port "$PORT" --no-shell >"$NODES" &
    DEMO=$!
    until grep -q '^ready' "$NODES"; do
        kill -0 "$DEMO" 2>/dev/null || fail "the nodes did not start (CAIRN_DEMO_PORT=8432 make demo takes \
other ports)"
        sleep 0.05
    done
    sql 1 -A -t -c "SELECT to_regclass('climbs')" | grep -q climbs || sql 1 -q -f deploy/sample.sql
}

greet() {
    say "Three nodes run on this machine. You can connect to any of them:"
    for n in 1 2 3; do echo "    psql $(of $n sql)      pid $(of $n pid)"; done
    say "The web console shows their health, statements and locks:"
    echo "    http://$(of 1 http)/      log in as cairn, without a password"
    say "Sample tables: peaks (12 mountains) and climbs (5000 ascents, spread over three tablets)"
    cat <<END
    SELECT name, height_m FROM peaks ORDER BY height_m DESC LIMIT 3;
    SELECT name, count(*), min(hours) FROM climbs JOIN peaks ON peaks.id = peak GROUP BY name;
END
    say "In another terminal"
    echo "    $B/cairnctl status --url http://$(of 1 http)      shows the nodes and leaders"
    echo "    kill -9 $(of 2 pid)      stops a node; this shell keeps working"
    say "\\q quits the shell and stops the nodes. The data remains in $DIR."
    echo
}

# ---- the tour ----

show() { # node, statement
    printf '\nnode %s> %s\n' "$1" "$2"
    sql "$1" -c "$2"
}
leader_of() { "$B/cairnctl" tablet ls "$1" --plain --url "$(of 1 http)" | head -n 1 | cut -f 5; }
SUM='SELECT count(*), sum(hours), max(day) FROM climbs'
same_answer() { [ "$(sql "$1" -A -t -c "$SUM")" = "$(sql "$2" -A -t -c "$SUM")" ]; }

tour() {
    cat "$NODES"
    echo "The web console is at http://$(of 1 http)/ while the demo runs."
    say "1. Any node can run any statement"
    show 2 'SELECT name, height_m FROM peaks ORDER BY height_m DESC LIMIT 3'
    show 3 "$SUM"

    victim=$(leader_of peaks)
    other=$((victim % 3 + 1)) third=$(((victim + 1) % 3 + 1))
    say "2. Node $victim leads the table peaks, and is killed during a transaction on node $other"
    transaction="BEGIN;
INSERT INTO peaks VALUES (13, 'Rigi', 'Switzerland', 1798);
\\! kill -9 $(of "$victim" pid)
INSERT INTO climbs VALUES (5001, 13, 'Ada', '2026-01-01', 2.5);
COMMIT;"
    printf '%s\n' "$transaction" | sed "s/^/node $other> /"
    printf '%s\n' "$transaction" | sql $other -v ON_ERROR_STOP=1 || fail "the transaction failed"

    say "3. The transaction has committed without a retry"
    show $third 'SELECT name, climber, hours FROM climbs JOIN peaks ON peaks.id = peak WHERE peak = 13'
    "$B/cairnctl" status --plain --url "$(of $other http)" || true # its status says "degraded"

    say "4. The node restarts with its original command"
    set -- "$B/cairnd" start --store "$(of "$victim" store)" --sql "127.0.0.1:$((PORT + victim - 1))" \
        --rpc "$(of "$victim" rpc)" --http "$(of "$victim" http)" \
        --join "$(of 1 rpc),$(of 2 rpc),$(of 3 rpc)"
    echo "$*"
    "$@" 2>>"$DIR/n$victim.log" &
    RESTARTED=$!
    soon "the return of node $victim" "$B/cairnctl" status --url "$(of "$victim" http)"
    "$B/cairnctl" status --plain --url "$(of "$victim" http)"

    say "5. All three nodes return the same result"
    for n in 1 2 3; do show $n "$SUM"; done
    same_answer 1 2 && same_answer 2 3 || fail "the nodes do not agree"
    say "The tour is over. In a terminal, \`make demo\` opens a SQL shell."
}

start_nodes
if [ "$TOUR" ]; then
    tour
else
    greet
    set -m # Ctrl-C is for the SQL shell alone; make, above this script, would take it for itself
    sql 1 || true
    set +m
    echo "Stopping the nodes."
fi
