#!/bin/sh
# Each seed of SEEDS=A..B draws a cluster, a moment and a failure (survival_work.h). Whatever the
# status has promised must work afterwards, including the archive and a standby that follows it.
. "$(dirname "$0")/../support/common.sh"
BUILD=$1
: "${SEEDS:=1..3}"
use_ram_disk
[ -n "$DIR" ] || DIR=$(mktemp -d)
: >"$DIR/settings"
STANDBY=10

at() {
    url=$(node_http "$1")
    shift
    "$BUILD/cairnctl" "$@" --url "$url"
}
has_replayed() { [ "$(sql "$standby_url" -c 'TABLE after_loss')" = 1 ]; }
describe() { at "$1" status | grep -A 100 ' nodes up'; }

start_sites() {
    rm -rf "$DIR/nodes" "$DIR/archive"
    mkdir "$DIR/nodes"
    : >"$DIR/demo.log"
    machine $STANDBY
    start_node $STANDBY
    standby_url=$(node_url $STANDBY) standby_http=$(node_http $STANDBY)
    # start_node reads demo.log in the background, so the file must stay until the node is up.
    eventually sql "$standby_url" -c 'SELECT 1'

    : >"$DIR/demo.log"
    "$BUILD/tests/cluster/survival" "$seed" >"$DIR/layout"
    nodes=$(seq "$(wc -l <"$DIR/layout")")
    for n in $nodes; do machine "$n"; done
    n=0 addresses=
    while read -r region zone; do
        n=$((n + 1))
        start_node $n --region "$region" --zone "$zone"
        addresses="$addresses $(free_port $n):$(node_pid $n)"
    done <"$DIR/layout"
    for n in $nodes; do eventually sql "$(node_url "$n")" -c 'SELECT 1'; done

    eventually sql "$(node_url 1)" -c 'CREATE TABLE IF NOT EXISTS after_loss (id int PRIMARY KEY)'
    eventually at 1 backup schedule "$DIR/archive" --continuous --with-indexes --wait
    eventually "$BUILD/cairnctl" standby follow "$DIR/archive" --wait --url "$standby_http"
}

for seed in $(seq "${SEEDS%..*}" "${SEEDS#*..}"); do
    start_sites
    # shellcheck disable=SC2086 # There is one argument for each node.
    outcome=$("$BUILD/tests/cluster/survival" "$seed" $addresses)
    round_is "$outcome" $?

    for survivor in $nodes; do
        sql "$(node_url "$survivor")" -c 'SELECT 1' >/dev/null 2>&1 && break
    done
    check_absent 'a serving cluster needs no recovery' '--recover' describe "$survivor"
    case $outcome in *', backups'*)
        eventually sql "$(node_url "$survivor")" -c 'INSERT INTO after_loss VALUES (1) ON CONFLICT DO NOTHING'
        eventually has_replayed
        ;;
    esac

    stop_cluster
    ! fault_reports || exit 1
done
end_rounds
