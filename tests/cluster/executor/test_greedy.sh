#!/bin/sh
# Runs a subset of the expensive statements of greedy.sh. Each must end in time, and another session
# must stay responsive.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE big (id int PRIMARY KEY, a int, t text)' \
    -c "INSERT INTO big SELECT i, i % 100, md5(i::text) FROM generate_series(1, 20000) i" || exit 1

# A cast through text yields within a batch, after at most 160 kB.
switches() { curl -s "http://$(node_http 1)/metrics" | awk '/^cairn_core_switches_total/ { print $2 }'; }
before=$(switches)
sql "$(node_url 1)" -c "SELECT max(ROW(i, repeat('x', 2000))::text) FROM generate_series(1, 40000) i" >/dev/null || exit 1
count=$(($(switches) - before))
[ "$count" -ge 450 ] || { echo "the casts yielded only $count times"; exit 1; }

short_form tests/cluster/executor/greedy.txt >"$DIR/short"
"$1/tests/cluster/greedy" "$DIR/short" "$(node_url 1)"
