#!/bin/sh
# standby_cpu.sh BUILD_DIR compares the CPU time of a standby with that of its primary, and times the
# promotion. Each cluster has one node, and its time includes its cairnctl process. SCALE is that of
# pgbench, and DURATION is the length of its run in seconds.
. "$(dirname "$0")/../cluster/support/common.sh"
. "$(dirname "$0")/../cluster/support/standby.sh"
: "${SCALE:=10}" "${DURATION:=20}"
export NODES=1
start_cluster "$1"
start_site 4
cpu_ticks() {
    for pid in "$(node_pid "$1")" $(cat "/proc/$(node_pid "$1")"/task/*/children); do
        cat "/proc/$pid/stat"
    done | awk '{ ticks += $14 + $15 + $16 + $17 } END { print ticks }'
}
measure() { # NAME COMMAND...
    name=$1 primary=$(cpu_ticks 4) standby=$(cpu_ticks 1)
    shift
    "$@" >"$DIR/output" 2>&1 || { cat "$DIR/output" && exit 1; }
    ended=$(date +%s.%N)
    await_applied 1 4
    echo "$(($(cpu_ticks 4) - primary)) $(($(cpu_ticks 1) - standby)) $(getconf CLK_TCK) $ended $(date +%s.%N)" |
        awk -v name="$name" '{ printf "%-12s primary %6.2f s, standby %6.2f s (%d%%), applied after %.1f s\n",
                                      name, $1 / $3, $2 / $3, 100 * $2 / $1, $5 - $4 }'
}

on 4 'CREATE TABLE ticks AS SELECT now() AS at'
at 4 0 'continuous=on' backup schedule "$DIR/archive" --continuous --with-indexes --wait
at 1 0 'applied up to' standby follow "$DIR/archive" --wait
measure load pgbench -i -s "$SCALE" -I dtpG "$(node_url 4)"
measure pgbench pgbench -n -c 4 -T "$DURATION" "$(node_url 4)"
measure update on 4 'UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid % 3 = 0'
measure index on 4 'CREATE INDEX ON pgbench_accounts (abalance)'
measure reshard on 4 'ALTER TABLE pgbench_accounts SET (tablets = 4)'
TOTALS='SELECT count(*), sum(abalance::bigint * aid) FROM pgbench_accounts'
check 'the accounts' "$(on 4 "$TOTALS")" "$(on 1 "$TOTALS")"
stop_node 4
began=$(date +%s.%N)
at 1 0 promoted standby promote
echo "$began $(date +%s.%N)" | awk '{ printf "promotion    %.1f s\n", $2 - $1 }'
end_rounds
