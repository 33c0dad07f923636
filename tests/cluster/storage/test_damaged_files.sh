#!/bin/sh
# Corrupts one byte in the table files of two of three nodes. Every row must be served from the
# healthy replica. Both corrupt replicas must be rebuilt from it and then work without it.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, s text)' \
    -c "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 200000) AS g" || exit 1
wanted=$(sql "$(node_url 1)" -c 'SELECT * FROM t ORDER BY id' | md5sum)
stop_cluster # Stopping the nodes flushes their rows to table files.
start_cluster "$1"
# Kill all nodes together so that none falls behind.
kill -KILL "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
stop_cluster
flip_byte() { # FILE OFFSET
    byte=$(od -An -tu1 -j "$2" -N 1 "$1")
    printf "\\$(printf '%03o' $((byte ^ 255)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
# Prints an offset within the first page of wide values (block type 7) in the second half of the file.
find_page() {
    half=$(($(stat -c %s "$1") / 16 * 8))
    od -Ad -v -tu8 -w8 -j "$half" "$1" | awk '$2 == 7 || $2 == 256 + 7 { print $1 + 100; exit }' | grep .
}
for n in 1 2; do
    # shellcheck disable=SC2012
    file=$(ls -S "$(node_store $n)"/sst/*.sst | head -n 1)
    at=$(find_page "$file") || { echo "$file has no page" && exit 1; }
    flip_byte "$file" "$at"
done
start_cluster "$1"
if [ "$(leader_of t)" = 3 ]; then # The leader must be one of the corrupt replicas.
    kill_node 3
    while [ "$(leader_of t)" = 3 ]; do sleep 0.1; done
    start_node 3
fi
wait_healthy || exit 1
for n in 1 2 3; do
    check "read through node $n" "$wanted" "$(sql "$(node_url $n)" -c 'SELECT * FROM t ORDER BY id' | md5sum)"
done
sql "$(node_url 1)" -c "UPDATE t SET s = 'x' WHERE id % 2 = 0" || failed=$((failed + 1))
wanted=$(sql "$(node_url 1)" -c 'SELECT * FROM t ORDER BY id' | md5sum)
# A node with a corrupt replica is unhealthy until the replica has been rebuilt.
wait_healthy || failed=$((failed + 1))
for event in damaged mended; do
    check "what was $event" 1 "$(cat "$DIR"/nodes/*.log | grep -c -m1 "event=tablet_$event")"
done
kill_node 3
check 'without the whole copy' "$wanted" "$(sql "$(node_url 1)" -c 'SELECT * FROM t ORDER BY id' | md5sum)"
end_rounds
