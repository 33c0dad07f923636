#!/bin/sh
# Leaders are moved, paused and killed under the workloads of workloads.sh. TPC-C must stay
# consistent, no sequence value may be returned twice, and the lists must show no anomaly. Odd rounds
# choose the leader of the data, and even rounds that of the system group, which holds the sequences.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/workloads.sh"

find_leader() { # GROUP
    for n in 1 2 3; do
        curl -s --noproxy '*' "http://$(node_http $n)/metrics" | grep -q "^cairn_group_leads{group=\"$1\"} 1" &&
            echo $n && return
    done
    return 1
}
has_moved() { leader=$(find_leader "$group") && [ "$leader" != "$victim" ]; }

move() {
    eventually sql "$(node_url "$victim")" -c "SELECT cairn_node_drain($victim)"
    eventually has_moved
    eventually sql "$(node_url "$victim")" -c "SELECT cairn_node_recommission($victim)"
}
pause() {
    paused=$(node_pid "$victim")
    kill -STOP "$paused"
    await_progress
    kill -CONT "$paused"
    paused=
}
crash() {
    kill_node "$victim"
    await_progress
    start_node "$victim"
}

# A paused node could not stop if the script ends early.
paused=
resume() {
    [ -z "$paused" ] || kill -CONT "$paused"
    return "$1"
}
trap 'resume $?; finish' EXIT

start_cluster "$1"
start_workloads
await_progress
for round in $(seq "${ROUNDS:-1}"); do
    group=$((1 + round % 2))
    for fault in move pause crash; do
        eventually find_leader $group
        victim=$(cat "$DIR/said")
        $fault
        eventually wait_healthy
        await_progress
        echo "round $round: $fault of node $victim, which led group $group"
    done
done
check_workloads
end_rounds
