#!/bin/sh
# Runs a subset of the expensive statements of greedy.sh. Each must end in time, and another session
# must stay responsive.
. "$(dirname "$0")/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE big (id int PRIMARY KEY, a int, t text)' \
    -c "INSERT INTO big SELECT i, i % 100, md5(i::text) FROM generate_series(1, 20000) i" || exit 1
short_form tests/cluster/greedy.txt >"$DIR/short"
"$1/tests/cluster/greedy" "$DIR/short" "$(node_url 1)"
