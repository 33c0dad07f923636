#!/bin/sh
# Runs the isolation tests, and the scenes that stop no node, through nodes that lead no data. The
# tables have five tablets and scattered updates (tests/sql/iso_spread.c). Nodes 1 and 2 lead all
# data groups, and the sessions alternate between nodes 3 and 4. FILES selects other transcripts.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export NODES=4 ZONES=a,a,b,c FIXED_LEADERS=1
SETTINGS="preferred_leader_zone = 'a'
rebalance_delay = 100" start_cluster "$1"
has_remote_leaders() {
    status rebalance status >"$DIR/balance" &&
        [ "$(awk '$1 == 3 || $1 == 4 { print $3 }' "$DIR/balance" | xargs)" = '0 0' ]
}
eventually has_remote_leaders

: "${FILES:=$(isolation_files | xargs grep -L '^!'; grep -L '^!' tests/cluster/transaction/scenes/*.iso)}"
# shellcheck disable=SC2086 # there are several files
"$1/tests/sql/iso" --tablets 5 --url "$(node_url 3),$(node_url 4)" $FILES >"$DIR/out"
check 'the exit status of the transcripts' 0 $?
sed '$d' "$DIR/out"
steps=$(sed -n '$s/ passed, .*//p' "$DIR/out")
passed=$((passed + ${steps:-0}))
check 'rows were updated' 1 "$(grep -c '^scattered updates: [1-9]' "$DIR/out")"
eventually has_remote_leaders
end_rounds
