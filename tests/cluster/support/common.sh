# common.sh runs a temporary cluster of real processes. The tests in tests/cluster source it.
#
#   start_cluster BUILD_DIR    starts three nodes on free ports; a second call reuses their data
#   node_pid N, node_url N     print what `cairnd demo` reported for node N, as do node_http N
#                              and node_store N
#   kill_node N                sends SIGKILL
#   stop_node N                sends SIGTERM and waits until the node has exited
#   start_node N [OPTION...]   restarts a node with the command that a user would type
#   status ARG...              runs cairnctl against nodes 1 to 3
#   ctl ARG...                 runs cairnctl, and prints its exit status and last line
#   leader_of TABLE            prints the node that leads the table's first tablet
#   catalog_leader             prints the node that leads the system group
#   wait_healthy               waits until every node is alive and every replica has caught up
#   eventually COMMAND...      retries the command; the script fails after a few minutes
#   start_load, stop_load      control clients that write continuously (load.c) and record the
#                              outcomes in $BOOK
#   check_load [ALLOWED]       verifies the recorded outcomes through each node
#   check NAME WANTED GOT      counts a comparison as passed or failed
#   check_absent NAME PATTERN COMMAND...   checks that the command succeeds and prints no such line
#   check_silent NAME COMMAND...           checks that the command succeeds and prints nothing
#   sql, q, feed               run SQL, and keep a session open (sessions.sh)
#   round_is WHAT STATUS       counts a round; `end_rounds` prints the totals and exits
#   skip REASON                ends a script that cannot run, or cannot go on, on this machine
#   note_leaders, may_retry WHAT   allow a retry only if a node has logged a change of leader
#   use_ram_disk               keeps the stores in memory; for tests that need no durability
#
# start_cluster reads these variables:
#
#   NODES, CORES    the number of nodes, and the number of cores of each
#   ZONES           a comma-separated list of zones, which the nodes get in turn
#   REGIONS, DELAYS the values of the options --regions and --delays of `cairnd demo`
#   STALL_MS        a node aborts with a backtrace if a core computes longer without yielding
#   SETTINGS        lines for the nodes' settings file
#   OPTIMIZATIONS   the value of debug_optimizations
#   FIXED_PLANS     1 turns the budgets of plans off, so that the machine's speed cannot change a
#                   plan. OPTIMIZATIONS overrides it.
#   FIXED_LEADERS   1 turns leader_follows_workload off, for a script that relies on a leader
#                   staying where it is, or that means to test requests between nodes
#
# All nodes stop when the script exits. The script fails if an assertion failed in a node, even
# during shutdown. BUILD_DIR may be build/asan or build/tsan, and a sanitizer report fails it too.
set -u
. tests/cluster/support/sessions.sh
export TSAN_OPTIONS="suppressions=$PWD/tests/tsan.supp ${TSAN_OPTIONS:-}"
# Some scripts preload clock.so, which AddressSanitizer refuses by default.
export ASAN_OPTIONS="verify_asan_link_order=0 ${ASAN_OPTIONS:-}"
# Debian's psql and pg_dump are a Perl script that takes five times as long to start as the programs
# that it selects, and the tests start thousands of them.
for postgres_programs in /usr/lib/postgresql/*/bin; do
    [ ! -d "$postgres_programs" ] || PATH=$postgres_programs:$PATH
done
DIR=
DEMO_PID=
LOAD_PID=
STARTED= # The process ids of the nodes that this script started directly.
passed=0
failed=0

stop_cluster() {
    # The process id of a node that has exited may have been reused by another process.
    for p in $DEMO_PID $STARTED; do
        grep -qs "^PPid:[[:space:]]*$$\$" "/proc/$p/status" && kill -TERM "$p" 2>/dev/null
    done
    for p in $DEMO_PID $STARTED; do
        wait "$p" 2>/dev/null
    done
    DEMO_PID=
    STARTED=
}

# Prints the node logs from the first failed assertion, fatal stall or sanitizer report on.
fault_reports() {
    [ -n "$DIR" ] || return 1
    for log in "$DIR"/demo.err "$DIR"/*/*.log; do
        grep -aE -A 40 '(ERROR|WARNING): [A-Za-z]*Sanitizer: |: runtime error: |: Assertion .* failed|event=core_stall_abort ' "$log" 2>/dev/null
    done | head -n 200 | grep .
}

finish() {
    status=$?
    [ -n "$LOAD_PID" ] && kill -KILL "$LOAD_PID" 2>/dev/null
    stop_cluster
    print_retries
    fault_reports && status=1
    if [ -n "${KEEP:-}" ]; then
        echo "kept: $DIR"
    elif [ -n "$DIR" ]; then
        rm -rf "$DIR"
    fi
    exit "$status"
}
trap finish EXIT
trap 'exit 1' INT TERM

# reserve_ports FIRST_BLOCK sets FIRST_PORT to the start of a block of ports that no other script has.
# A block consists of 25 ports, and of those 100 and 200 above them. The 160 blocks lie between 20000
# and 31999, below the ports that the kernel assigns. The reservation is a lock on descriptor 7. The
# nodes inherit it, so it lasts until the script and all of its nodes have ended. The search
# begins at PORT_BLOCK if that is set.
reserve_ports() {
    locks=/tmp/cairn-test-ports # not in TMPDIR, because all users of the machine share the ports
    mkdir -m 1777 "$locks" 2>/dev/null
    for attempt in $(seq 0 159); do
        block=$((($1 + attempt) % 160))
        FIRST_PORT=$((20000 + (block - block % 4) * 75 + block % 4 * 25))
        mkdir -m 755 "$locks/$FIRST_PORT" 2>/dev/null
        exec 7<"$locks/$FIRST_PORT"
        flock -n 7 && block_is_unused "$FIRST_PORT" && return
    done
    echo "could not reserve a block of ports between 20000 and 31999 in $locks"
    exit 1
}

# Succeeds if no socket, such as one of an unrelated program, has a port of the block.
block_is_unused() {
    cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v first="$1" '
        BEGIN { for (i = 0; i < 225; i++) if (i % 100 < 25) block[sprintf("%04X", first + i)] }
        { split($2, address, ":"); if (address[2] in block) exit 1 }'
}
reserve_ports "${PORT_BLOCK:-$$}"

# free_port prints the SQL port of the first node of a cluster of up to 10 nodes. `free_port N`, with N
# from 1 to 15, prints that of one further node. The RPC and HTTP ports are 100 and 200 above it.
free_port() {
    case ${1:-} in
    '') echo "$FIRST_PORT" ;;
    [1-9] | 1[0-5]) echo $((FIRST_PORT + 9 + $1)) ;;
    *) echo "free_port: the argument must be between 1 and 15, not $1" >&2 && kill $$ ;;
    esac
}

# A RAM disk saves the time of the syncs, and the writes of other tests cannot delay it. It is used
# only if it has 2 GB free.
use_ram_disk() {
    if [ "$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print ($4 > 2000000) }')" = 1 ]; then
        DIR=$(mktemp -d -p /dev/shm)
    fi
}

start_cluster() {
    BUILD=$1
    [ -n "$DIR" ] || DIR=$(mktemp -d)
    BOOK=$DIR/book
    : "${PORT:=$(free_port)}"
    : >"$DIR/demo.log"
    # STALL_MS limits the CPU time between yields. A sanitizer multiplies that time, so only the plain
    # build is held to the limit.
    case ${BUILD%/} in */asan | */tsan) STALL_MS=0 ;; esac
    echo "core_stall_abort_ms = ${STALL_MS:-0}" >"$DIR/settings"
    [ -z "${FIXED_LEADERS:-}" ] || echo 'leader_follows_workload = off' >>"$DIR/settings"
    printf '%s\n' "${SETTINGS:-}" >>"$DIR/settings"
    [ -z "${FIXED_PLANS:-}" ] || [ -n "${OPTIMIZATIONS:-}" ] ||
        echo "debug_optimizations = 'plan_budget_us=off'" >>"$DIR/settings"
    [ -z "${OPTIMIZATIONS:-}" ] || echo "debug_optimizations = '$OPTIMIZATIONS'" >>"$DIR/settings"
    "$BUILD/cairnd" demo --nodes "${NODES:-3}" --cores "${CORES:-1}" --dir "$DIR/nodes" --sql-port "$PORT" --no-shell \
        --settings "$DIR/settings" ${ZONES:+--zones "$ZONES"} ${REGIONS:+--regions "$REGIONS" --delays "${DELAYS:-0}"} \
        >"$DIR/demo.log" 2>"$DIR/demo.err" &
    DEMO_PID=$!
    i=0
    while ! grep -q '^ready' "$DIR/demo.log"; do
        i=$((i + 1))
        if [ "$i" -gt 600 ] || ! kill -0 "$DEMO_PID" 2>/dev/null; then
            echo "the cluster did not become ready:"
            cat "$DIR/demo.log" "$DIR/demo.err"
            exit 1
        fi
        sleep 0.1
    done
    URLS=$(sed -n 's/.*sql=\([^ ]*\).*/\1/p' "$DIR/demo.log" | paste -sd, -)
}

of_node() { sed -n "s/^node $1 .*$2=\([^ ]*\).*/\1/p" "$DIR/demo.log"; }
node_pid() { of_node "$1" pid; }
node_url() { of_node "$1" sql; }
node_http() { of_node "$1" http; }
node_store() { of_node "$1" store; }

kill_node() { kill -KILL "$(node_pid "$1")"; }
# A process can still answer after kill has returned, until one of its threads handles the signal.
pause_node() {
    paused_pid=$(node_pid "$1")
    kill -STOP "$paused_pid" || return
    while cat "/proc/$paused_pid"/task/*/status 2>/dev/null | grep -q '^State:[[:space:]]*[RSD]'; do
        sleep 0.01
    done
}
stop_node() {
    pid=$(node_pid "$1")
    kill -TERM "$pid"
    # Wait until the process is gone or a zombie. `cairnd demo` reaps its children only at exit.
    # The ports stay open until the last thread has ended, which need not be the main thread.
    while cat "/proc/$pid"/task/*/status 2>/dev/null | grep -q '^State:[[:space:]]*[^ZX[:space:]]'; do
        sleep 0.05
    done
}
# machine N reserves ports and a store for another node, and records them in the format of `cairnd
# demo`.
machine() {
    port=$(free_port "$1")
    echo "node $1 pid=0 sql=postgresql://cairn@127.0.0.1:$port/cairn rpc=127.0.0.1:$((port + 100))" \
        "http=127.0.0.1:$((port + 200)) store=$DIR/nodes/n$1" >>"$DIR/demo.log"
}
# A node that has certificates restarts as a secure node. Any other node has no join token, so it
# uses --insecure, which a demo cluster accepts from its own operating system user. INSECURE=1
# selects that option for all nodes.
start_node() {
    node=$1
    shift
    if [ -z "${INSECURE:-}" ] && [ -e "$(node_store "$node")/certs/demo" ]; then
        set -- --socket-dir "$(node_store "$node")" "$@"
    else
        set -- --insecure "$@"
    fi
    address=$(node_url "$node" | sed 's#.*@\([^/]*\)/.*#\1#')
    "$BUILD/cairnd" start --store "$(node_store "$node")" --sql "$address" --rpc "$(of_node "$node" rpc)" \
        --http "$(node_http "$node")" --join "$(sed -n 's/.*rpc=\([^ ]*\).*/\1/p' "$DIR/demo.log" |
            paste -sd, -)" --cores "${CORES:-1}" --settings "$DIR/settings" "$@" >>"$(node_store "$node").log" 2>&1 &
    STARTED="$STARTED $!"
    sed -i "s/^node $node pid=[0-9]*/node $node pid=$!/" "$DIR/demo.log"
}

status() {
    "$BUILD/cairnctl" "$@" --url "$(node_http 1),$(node_http 2),$(node_http 3)"
}
ctl() { status "$@" >"$DIR/said" 2>&1; echo "$? $(tail -n 1 "$DIR/said")"; }
leader_of() { status tablet ls "$1" --plain | awk -F '\t' 'NR == 1 { print $5 }'; }
catalog_leader() {
    status status 2>/dev/null | awk '/Groups/ { groups = 1 } groups && $1 == 1 && $2 == "|" { print $3; exit }'
}
wait_healthy() {
    i=0
    until status status >"$DIR/status" 2>&1; do
        i=$((i + 1))
        [ "$i" -lt 300 ] || { echo "not healthy after 30 s:"; cat "$DIR/status"; return 1; }
        sleep 0.1
    done
}
eventually() {
    for _ in $(seq 900); do
        "$@" >"$DIR/said" 2>&1 && return
        sleep 0.1
    done
    round_is "never: $*" 1
    cat "$DIR/said"
    end_rounds
}

# ---- Retries and skips, which tests/run.sh counts ----

# On a busy machine a leader can change although the script did not cause it, which aborts
# transactions. Call note_leaders before an attempt. After a failure, `may_retry WHAT` succeeds and
# records a retry if a node has become a leader since then. A script gets at most 12 retries.
count_elections() { cat "$DIR"/*.log "$DIR"/*/*.log 2>/dev/null | grep -ac 'group_leads'; }
note_leaders() { elections_before=$(count_elections); }
may_retry() {
    [ ! -e "$DIR/retries" ] || [ "$(wc -l <"$DIR/retries")" -lt 12 ] || return 1
    for _ in $(seq 50); do # The old leader can fail a request before the election has ended.
        if [ "$(count_elections)" -gt "$elections_before" ]; then
            record_retry "$1, after a change of leader"
            return
        fi
        sleep 0.1
    done
    return 1
}
# The lines go through a file, because the caller's output may be redirected.
record_retry() { echo "RETRIED: $1" >>"$DIR/retries"; }
print_retries() { [ ! -e "$DIR/retries" ] || { cat "$DIR/retries" && rm "$DIR/retries"; }; }
# sql_across_elections ARGUMENT... runs one transaction like `sql`, and repeats it if a change of
# leader has aborted it with serialization_failure (40001).
sql_across_elections() {
    until note_leaders; sql -v VERBOSITY=verbose "$@" 2>"$DIR/abort"; do
        grep -q 'ERROR:  40001' "$DIR/abort" && may_retry "$(head -n 1 "$DIR/abort")" && continue
        cat "$DIR/abort" >&2
        return 1
    done
}
skip() {
    echo "SKIPPED: $1"
    end_rounds
}

# ---- Load and checks ----

make_tables() {
    sql "$(node_url 1)" -c 'CREATE TABLE acked (id bigint PRIMARY KEY, writer int)' \
        -c 'CREATE TABLE spread (id bigint PRIMARY KEY, writer int) WITH (tablets = 3)' \
        -c 'CREATE TABLE tally (id int PRIMARY KEY, n bigint)' \
        -c 'INSERT INTO tally VALUES (0, 0), (1, 0)' || exit 1
}
start_load() {
    touch "$BOOK"
    "$BUILD/tests/cluster/load" write --url "$URLS" --book "$BOOK" --writers "${WRITERS:-8}" &
    LOAD_PID=$!
}
stop_load() {
    kill -TERM "$LOAD_PID"
    wait "$LOAD_PID"
    rc=$?
    LOAD_PID=
    return $rc
}
next_write() { "$BUILD/tests/cluster/load" next --book "$BOOK" --since "$1"; }
check_load() {
    "$BUILD/tests/cluster/load" check --url "$URLS" --book "$BOOK" ${1:+--allow "$1"}
}

check() { # NAME WANTED GOT
    if [ "$2" = "$3" ]; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        printf '%s:\n    got      %s\n    expected %s\n' "$1" "$3" "$2"
    fi
}
check_absent() { # NAME EXTENDED_PATTERN COMMAND...
    absent_name=$1 absent_pattern=$2
    shift 2
    if "$@" >"$DIR/check_absent.out" 2>&1; then
        check "$absent_name" '' "$(grep -aE -e "$absent_pattern" "$DIR/check_absent.out")"
    else
        check "$absent_name" 'exit status 0' "exit status $?: $(tail -n 3 "$DIR/check_absent.out")"
    fi
}
check_silent() { # NAME COMMAND...
    check "$1" '' "$(shift; "$@" || echo "exit status $?")"
}
ends() { # STATUS TEXT ARGUMENT...: checks that cairnctl exits with STATUS and prints TEXT
    want=$1 text=$2
    shift 2
    while note_leaders; status "$@" >"$DIR/said" 2>&1; got=$?; do
        [ "$got" -eq 6 ] && [ "$want" != 6 ] && may_retry "cairnctl $*" || break
    done
    check "cairnctl $*" "$want $text" "$got $(grep -o -m 1 -F -e "$text" "$DIR/said" || cat "$DIR/said")"
}
round_is() {
    if [ "$2" -eq 0 ]; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        echo "FAILED: $1"
        for log in "$DIR"/nodes/*.log; do
            echo "==> $log"
            grep -av 'event=core_stall \|"audit":"login"' "$log" | tail -n 12
        done
    fi
    echo "$1"
}
end_rounds() {
    print_retries
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
    exit
}

# Prints the first two statements of each section of a file such as greedy.txt, for a quick run.
short_form() { awk '/^#/ { n = 2 } !/^#/ && NF && n-- > 0' "$1"; }

# These print the files of tests/sql/pg and tests/sql/isolation in the order of their names, whatever
# their folders are. SQL_FOLDER limits them to one subsystem, and PART=I/N to the Ith of N parts.
pg_files() { printf '%s\n' tests/sql/pg/${SQL_FOLDER:-*}/*.slt | by_file_name | one_part; }
isolation_files() { printf '%s\n' tests/sql/isolation/${SQL_FOLDER:-*}/*.iso | by_file_name | one_part; }
one_part() { awk -v part="${PART:-1/1}" 'BEGIN { split(part, p, "/") } NR % p[2] == p[1] - 1'; }
by_file_name() { LC_ALL=C sort -u -t / -k 5 -k 4; }

# Replaces the database cairn by an empty one, and drops the roles that a test has left.
renew_database() {
    sql "$(node_url 1 | sed 's|/cairn$|/postgres|')" <<'SQL'
DROP DATABASE cairn WITH (FORCE);
SELECT format('DROP ROLE %I', rolname) FROM pg_roles WHERE oid >= 16384 AND rolname <> current_user \gexec
CREATE DATABASE cairn;
SQL
}

# slt_everywhere BUILD_DIR FILE... runs SQL test files and sends consecutive statements to different
# nodes. It runs them with one and with three tablets per table, or with the counts in TABLETS.
# Each file has its own sessions, and with OWN_DATABASE=1 an empty database.
slt_everywhere() {
    slt=$1/tests/sql/slt
    shift
    total_ok=0
    total_bad=0
    case $URLS in # Some files need several sessions.
    *,*) sessions=$URLS ;;
    *) sessions=$URLS,$URLS,$URLS ;;
    esac
    for tablets in ${TABLETS:-1 3}; do
        for slt_file; do
            [ -z "${OWN_DATABASE:-}" ] || renew_database || total_bad=$((total_bad + 1))
            "$slt" --tablets "$tablets" ${OPTIMIZATIONS:+--mode "$OPTIMIZATIONS"} --url "$sessions" "$slt_file" \
                >"$DIR/out" 2>&1 || cat "$DIR/out"
            counts=$(sed -n '$s/^\([0-9]*\) passed, \([0-9]*\) failed$/\1 \2/p' "$DIR/out")
            : "${counts:=0 1}"
            total_ok=$((total_ok + ${counts% *}))
            total_bad=$((total_bad + ${counts#* }))
        done
    done
    echo "$total_ok passed, $total_bad failed"
    [ "$total_bad" -eq 0 ]
}
