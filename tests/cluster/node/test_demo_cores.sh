#!/bin/sh
# Checks that a demo of one node chooses its cores as `cairnd start` does.
. tests/cluster/support/common.sh
DIR=$(mktemp -d)
: "${PORT:=$(free_port)}"
echo 'core_count = 3' >"$DIR/settings"
"$1/cairnd" demo --nodes 1 --dir "$DIR/nodes" --sql-port "$PORT" --no-shell --settings "$DIR/settings" \
    >"$DIR/demo.log" 2>"$DIR/demo.err" &
STARTED="$STARTED $!"
eventually grep -q '^ready' "$DIR/demo.log"
check 'the number of cores' '"cores":3' "$(curl -s --noproxy '*' "http://$(node_http 1)/status" | grep -o '"cores":[0-9]*')"
end_rounds
