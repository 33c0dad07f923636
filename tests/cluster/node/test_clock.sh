#!/bin/sh
# One of three nodes has a clock that is an hour ahead (clock.c). It must report that and refuse to
# serve. Once the clock is corrected, the node works normally and has lost no data, even after a
# restart.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"

set_clock() { # Writes the clock offset in seconds as 8 little-endian bytes. 3600 is \020\016.
    printf "$1"'\000\000\000\000\000\000' | dd of="$DIR/shift" conv=notrunc status=none
}
start_shifted() {
    CLOCK_SHIFT=$DIR/shift LD_PRELOAD=$(realpath "$BUILD/tests/cluster/clock.so") start_node 2
}
insert() { sql "$(node_url "$1")" -c "INSERT INTO t VALUES ($2) RETURNING a" 2>&1; }

sql "$(node_url 1)" -c 'CREATE TABLE t (a int)' -c 'INSERT INTO t VALUES (1)' || exit 1
stop_node 2
set_clock '\020\016'
start_shifted
i=0
until status status --plain | grep -q 'in trouble' || [ "$i" -gt 200 ]; do
    i=$((i + 1))
    sleep 0.1
done
check 'it says so' 1 "$(status status | grep -c 'node 2: the clock of this machine is 3[56].* ms ahead')"
check 'the others' 2 "$(insert 1 2)"
set_clock '\000\000'
wait_healthy || failed=$((failed + 1))
check 'put right' 3 "$(insert 2 3)"
stop_node 2
start_shifted
wait_healthy || failed=$((failed + 1))
check 'after a restart' 4 "$(insert 2 4)"
check 'every row' '4|10' "$(sql "$(node_url 3)" -c 'SELECT count(*), sum(a) FROM t')"
end_rounds
