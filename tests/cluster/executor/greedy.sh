#!/bin/sh
# Runs statements that would compute for minutes or use all memory (greedy.txt) while another
# session sends queries. Each statement must end in time, and every node must survive. With
# STALL_MS=100, no core may compute for more than 100 ms without yielding.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE big (id int PRIMARY KEY, a int, t text)' \
    -c "INSERT INTO big SELECT i, i % 100, md5(i::text) FROM generate_series(1, 20000) i" || exit 1
"$1/tests/cluster/greedy" tests/cluster/executor/greedy.txt "$(node_url 1)"
status=$?
for n in 1 2 3; do
    sql "$(node_url $n)" -c 'SELECT count(*) FROM big' | grep -qx 20000 && continue
    status=1
    tail -n 60 "$(node_store $n).log"
done
[ "$status" -eq 0 ]
