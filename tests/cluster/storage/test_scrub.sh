#!/bin/sh
# The weekly scrub must find a corrupt table file that no query reads. The test advances the clock
# by more than a week.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, s text)' \
    -c "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 10000) AS g" || exit 1
stop_cluster # Stopping the nodes flushes their rows to table files.
# shellcheck disable=SC2012
file=$(ls -S "$(node_store 1)"/sst/*.sst | head -n 1)
printf '\377\000' | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none
head -c 8 /dev/zero >"$DIR/shift"
CLOCK_SHIFT=$DIR/shift LD_PRELOAD=$(realpath "$BUILD/tests/cluster/clock.so") start_node 1
wait_healthy || exit 1
printf '\000\214\012\000' | dd of="$DIR/shift" conv=notrunc status=none # 8 days
i=0
until grep -q 'event=tablet_damaged' "$(node_store 1).log" || [ "$i" -gt 300 ]; do
    i=$((i + 1))
    sleep 0.1
done
check 'it is found' 1 "$(grep -c "event=tablet_damaged .*file=$file" "$(node_store 1).log")"
check 'and counted' 1 "$(status status --json | grep -c '"scrub":{[^}]*"damaged":1}')"
check 'status names the table' 1 "$(status status | grep -c 'rows of "t" cannot be read on this node')"
end_rounds
