#!/bin/sh
# A replica on a disk that another program keeps full catches up by freeing its own space. It drops
# a table ahead of an ingest that waits for space, and it discards its stale files for a snapshot. A
# snapshot that cannot fit is refused before it is sent.
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)
small=$DIR/nodes/n1
mkdir -p "$small"
if ! mount -t tmpfs -o size=240m,mode=700 tmpfs "$small" 2>"$DIR/why"; then
    skip "a small file system cannot be mounted here: $(tail -n 1 "$DIR/why")"
fi
status=0
trap 'status=$?; kill -CONT "$(node_pid 1)" 2>/dev/null; stop_cluster; umount -l "$small"; (exit $status); finish' EXIT

fill() { dd if=/dev/zero bs=64k >>"$small/filler" 2>/dev/null; }
logged() { grep -aq "$1" "$DIR"/nodes/n[123].log; }
insert() { # TABLE FIRST LAST: inserts incompressible 3 kB rows, and is safe to retry
    eventually sql "$(node_url 2)" -c "INSERT INTO $1 SELECT i, (SELECT string_agg(sha256(k::text::bytea), '')
        FROM generate_series(1, 100) k) FROM generate_series($2, $3) i ON CONFLICT DO NOTHING"
}
restart() {
    stop_node "$1"
    start_node "$1"
    eventually sql "$(node_url "$1")" -c 'SELECT 1'
}

OPTIMIZATIONS=${OPTIMIZATIONS:+$OPTIMIZATIONS,}retained_log_lost=retry SETTINGS='rebalance_delay = -1
tablet_size_max = 0' start_cluster "$1"
sql "$(node_url 2)" -c 'CREATE TABLE old (id int PRIMARY KEY, v bytea)' -c 'CREATE TABLE t (LIKE old INCLUDING ALL)' || exit 1
insert old 1 4000
wait_healthy
restart 1 # After the restart, node 1 leads no group.

fill
insert t 1 2000
eventually logged 'event=adoption_waits_for_room'
sql "$(node_url 2)" -c 'DROP TABLE old'
eventually logged 'event=tablets_dropped_early'
rm "$small/filler"
wait_healthy
round_is 'an ingest on a full disk' $?

# With retained_log_lost, the other nodes truncate their Raft logs when they stop. Node 1
# therefore needs a snapshot afterwards.
fall_behind() { # FIRST LAST [STATEMENT to run before the insert]
    pause_node 1
    # The restart closes their connections to node 1, which would otherwise buffer the new entries.
    for n in 2 3; do stop_node $n; done
    for n in 2 3; do start_node $n; done
    [ $# = 2 ] || eventually sql "$(node_url 2)" -c "$3"
    insert t "$1" "$2"
    for n in 2 3; do stop_node $n; done
    fill
    for n in 2 3; do start_node $n; done
    kill -CONT "$(node_pid 1)"
}
count() { grep -ac "event=$1 group=2 " "$small.log"; }
has_installed() { [ "$(count snapshot_installed)" -gt "$1" ]; }

installed=$(count snapshot_installed)
fall_behind 2001 2100
truncate -s -4M "$small/filler"
eventually has_installed "$installed"
wait_healthy
round_is 'a snapshot beside a large WAL' $?

# The snapshot is refused once the files of the replica are all that can be freed. The node may
# still have spare WAL segments to give up, and then the step is repeated with the space they took.
was_refused() { logged 'event=snapshot_failed.*node 1 does not have enough disk space for a snapshot of group 2'; }
is_answered() { was_refused || has_installed "$installed"; }
rows=2100
for _ in 1 2 3 4 5; do
    installed=$(count snapshot_installed) discarded=$(count stale_replica_discarded)
    fall_behind 1 $((rows + 400)) 'TRUNCATE t' # The snapshot then reuses no file of the replica.
    rows=$((rows + 400))
    eventually is_answered
    was_refused && break
    echo "the snapshot fitted: $(df -k "$small" | awk 'NR == 2 { print $4 }') kB are free"
done
eventually was_refused
check 'a replica is kept if discarding it would not help' "$discarded" "$(count stale_replica_discarded)"
truncate -s -4M "$small/filler"
eventually has_installed "$installed"
check 'the stale replica made room' $((discarded + 1)) "$(count stale_replica_discarded)"
rm "$small/filler"
wait_healthy

# Node 1 now has to vote and to store the next commit.
kill_node 3
insert t $((rows + 1)) $((rows + 1))
check 'all rows' $((rows + 1)) "$(sql "$(node_url 1)" -c 'SELECT count(v) FROM t')"
end_rounds
