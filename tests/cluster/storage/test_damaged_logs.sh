#!/bin/sh
# Corrupts one byte at different places in the WALs of two of three nodes. Intact copies exist, so
# the cluster must start without loss. The next start must not report the repaired corruption again.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, s text)' -c "INSERT INTO t VALUES (1, 'marker-one')" \
    -c "INSERT INTO t VALUES (2, 'marker-two')" -c "INSERT INTO t VALUES (3, 'marker-three')" || exit 1
# An idle WAL records how far it is durable, which distinguishes corruption from a torn write.
sleep 0.5
kill -KILL "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
stop_cluster
flip_text() { # NODE TEXT: corrupts one byte of TEXT wherever it occurs in the node's WAL
    for file in "$(node_store "$1")"/log/*.log; do
        for at in $(grep -abo "$2" "$file" | cut -d: -f1); do
            printf '#' | dd of="$file" bs=1 seek=$((at + 3)) conv=notrunc status=none
        done
    done
}
flip_text 2 marker-one
flip_text 3 marker-two
start_cluster "$1"
wait_healthy || failed=$((failed + 1))
for n in 1 2 3; do
    check "node $n" 3 "$(sql "$(node_url $n)" -c 'SELECT count(*) FROM t' 2>&1)"
done
check 'set aside' 2 "$(cat "$DIR"/nodes/*.log | grep -c 'event=group_quarantined')"
check 'refilled' 2 "$(cat "$DIR"/nodes/*.log | grep -c 'event=group_refilled')"
check 'writes' 4 "$(sql "$(node_url 2)" -c "INSERT INTO t VALUES (4, 'x') RETURNING id" 2>&1)"
kill -KILL "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
stop_cluster
start_cluster "$1"
wait_healthy || failed=$((failed + 1))
check 'again' 4 "$(sql "$(node_url 3)" -c 'SELECT count(*) FROM t' 2>&1)"
check 'not judged again' 2 "$(cat "$DIR"/nodes/*.log | grep -c 'event=group_quarantined')"
end_rounds
