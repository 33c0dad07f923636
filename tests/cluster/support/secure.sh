# shellcheck shell=sh
# secure.sh starts secure nodes individually, as a user does. Source it after common.sh.
#
#   node_up N OPTION...    starts node N in the background on PORT + N (and 100 and 200 above),
#                          with its log in $DIR/nN.log
#   node_down N            sends SIGTERM and waits until the node has exited
#   node_ends N OPTION...  runs a node that should refuse to start; prints its status and first line
#   said N PATTERN         waits until the node's log matches PATTERN
#   ask N SQL              runs SQL as the operating system user that runs the node
#   at N ARGUMENT...       runs cairnctl against the node
BUILD=$1
DIR=$(mktemp -d)
: "${PORT:=$(free_port)}"
export HOME="$DIR" # Ignore the real user's ~/.postgresql.
unset PGPASSWORD PGUSER PGSSLMODE PGSSLROOTCERT CAIRN_TOKEN

rpc_of() { echo "127.0.0.1:$((PORT + 99 + $1))"; }
http_of() { echo "127.0.0.1:$((PORT + 199 + $1))"; }
run_node() {
    n=$1
    shift
    case " $* " in *" --insecure "*) ;; *) set -- --socket-dir "$DIR" "$@" ;; esac
    exec "$BUILD/cairnd" start --store "$DIR/n$n" --sql "127.0.0.1:$((PORT + n - 1))" --rpc "$(rpc_of "$n")" \
        --http "$(http_of "$n")" --cores "${CORES:-1}" "$@"
}
node_up() {
    : >"$DIR/n$1.log"
    run_node "$@" >>"$DIR/n$1.log" 2>&1 &
    echo $! >"$DIR/n$1.pid"
    STARTED="$STARTED $!"
}
node_down() {
    for n; do kill -TERM "$(cat "$DIR/n$n.pid")"; done
    for n; do wait "$(cat "$DIR/n$n.pid")"; done
}
node_ends() {
    (run_node "$@") >"$DIR/ended" 2>&1
    echo "$? $(grep -m 1 '^cairnd:' "$DIR/ended")"
}
said() { eventually grep -aq -e "$2" "$DIR/n$1.log"; }
ask() { sql -w -h 127.0.0.1 -p "$((PORT + $1 - 1))" -U cairn cairn -c "$2" 2>&1; }
at() {
    n=$1
    shift
    "$BUILD/cairnctl" "$@" --url "$(http_of "$n")" 2>&1
}
# has WHAT TEXT GOT checks that GOT contains TEXT.
has() { case $3 in *"$2"*) check "$1" "$2" "$2" ;; *) check "$1" "... $2 ..." "$3" ;; esac }
