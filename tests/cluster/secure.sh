# shellcheck shell=sh
# secure.sh: secure nodes started by hand, as a user does; sourced after common.sh.
#
#   node_up N OPTION...    node N at PORT + N, + 100 and + 200, in the background; its log is $DIR/nN.log
#   node_down N            SIGTERM; returns when it has ended
#   node_ends N OPTION...  the same in the foreground, for a start that is refused: status and first line
#   said N PATTERN         until its log has that
#   ask N SQL              as the node's own user
#   at N ARGUMENT...       cairnctl
BUILD=$1
DIR=$(mktemp -d)
: "${PORT:=$(free_port)}"
export HOME="$DIR" # no ~/.postgresql of whoever runs this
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
# has WHAT TEXT GOT: GOT has TEXT in it
has() { case $3 in *"$2"*) check "$1" "$2" "$2" ;; *) check "$1" "... $2 ..." "$3" ;; esac }
