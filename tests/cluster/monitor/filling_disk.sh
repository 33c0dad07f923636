#!/bin/sh
# Fills a node's disk steadily, and waits for the insight that predicts when it will be full. It is
# run by hand, because it mounts a tmpfs and depends on timing. test_trend.c tests the rule itself.
#
#   tests/cluster/monitor/filling_disk.sh BUILD_DIR
[ -n "${INSIDE:-}" ] || INSIDE=1 exec unshare --mount sh "$0" "$@"
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)
mkdir "$DIR/nodes" && mount -t tmpfs -o size=400m tmpfs "$DIR/nodes" || exit 1
NODES=1 SETTINGS='history_interval = 1000' start_cluster "$1"

fill() {
    head -c 3000000 /dev/zero >>"$DIR/nodes/filler"
    sleep 0.2
    sql "$(node_url 1)" -c "SELECT summary, evidence FROM cairn_insights WHERE kind = 'disk_filling'" | grep .
}
eventually fill
round_is "$(cat "$DIR/said")" 0
stop_cluster
umount "$DIR/nodes"
end_rounds
