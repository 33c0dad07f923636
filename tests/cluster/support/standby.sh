# shellcheck shell=sh
# standby.sh runs single-node clusters beside the cluster of start_cluster. Source it after
# common.sh. A site is named by its number, from 4 to 15.
#
#   start_site N [OPTION...]   creates or restarts the cluster, and waits until it serves
#   on N SQL [DATABASE]        runs SQL through node or site N, and prints errors too
#   at N STATUS TEXT ARG...    checks that cairnctl exits with STATUS and prints TEXT
#   dump_of N                  prints the roles, settings, objects and rows of all databases
#   await_applied N M          waits until standby N has the commits of its primary M
. tests/cluster/support/dump.sh

start_site() {
    site=$1
    shift
    grep -q "^node $site " "$DIR/demo.log" || machine "$site"
    sed -i "/^node $site /s/ rpc=/ own=/" "$DIR/demo.log" # start_node joins every rpc address.
    "$BUILD/cairnd" start --insecure --store "$(node_store "$site")" --sql "127.0.0.1:$(free_port "$site")" \
        --rpc "$(of_node "$site" own)" --http "$(node_http "$site")" --cores 1 --settings "$DIR/settings" "$@" \
        >>"$(node_store "$site").log" 2>&1 &
    STARTED="$STARTED $!"
    sed -i "s/^node $site pid=[0-9]*/node $site pid=$!/" "$DIR/demo.log"
    eventually sql "$(node_url "$site")" -c 'SELECT 1'
}
on() { sql "$(node_url "$1" | sed "s|/cairn\$|/${3:-cairn}|")" -c "$2" 2>&1; }
holds() { [ "$(on "$1" "$2")" = t ]; }
at() {
    site=$1 want=$2 text=$3
    shift 3
    "$BUILD/cairnctl" "$@" --url "$(node_http "$site")" >"$DIR/said" 2>&1
    check "cairnctl $*" "$want $text" "$? $(grep -o -m 1 -F -e "$text" "$DIR/said" || cat "$DIR/said")"
}
dump_of() {
    pg_dumpall -l cairn --exclude-database=template1 --exclude-database=postgres -d "$(node_url "$1")" 2>&1 | canonical_dump
    on "$1" "SELECT oid, relname FROM pg_class WHERE oid >= 16384 ORDER BY 1"
}
# same_dumps NAME N M checks that standby M has the contents of its primary N.
same_dumps() {
    dump_of "$2" >"$DIR/dump.a"
    dump_of "$3" >"$DIR/dump.b"
    check "$1" '' "$(dump_difference "$DIR/dump.a" "$DIR/dump.b" | head -n 20)"
}
has_applied() {
    on "$1" 'SELECT * FROM cairn_stat_standby'
    holds "$1" "SELECT applied >= '$2' FROM cairn_stat_standby"
}
# A file can end between the time in the row and its commit, so the row itself must arrive too.
has_tick() { has_applied "$1" "$2" && holds "$1" "SELECT at >= '$2' FROM ticks"; }
# The write makes the archive add a file at once.
await_applied() {
    eventually has_tick "$1" "$(on "$2" 'UPDATE ticks SET at = clock_timestamp() RETURNING at')"
}
