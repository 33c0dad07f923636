#!/bin/sh
# On a node with little memory, statements that need too much (hungry.txt) fail, and other sessions
# continue. WHOLE=1 runs all statements of the file.
. "$(dirname "$0")/../support/common.sh"
NODES=1
SETTINGS='node_mem_limit = 64MB'
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE big (id int PRIMARY KEY, a int, t text)' \
    -c "INSERT INTO big SELECT i, i % 100, md5(i::text) FROM generate_series(1, 20000) i" || exit 1
if [ -n "${WHOLE:-}" ]; then
    cp tests/cluster/executor/hungry.txt "$DIR/asked"
else
    short_form tests/cluster/executor/hungry.txt >"$DIR/asked"
fi
"$1/tests/cluster/greedy" "$DIR/asked" "$(node_url 1)"
