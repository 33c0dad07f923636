#!/bin/sh
# Sessions call nextval through all nodes while each node in turn is killed. No value may be returned
# twice, and without CACHE the values of a session must rise. A clean restart must leave no gap.
. "$(dirname "$0")/../support/common.sh"
CORES=${CORES:-2}
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE SEQUENCE plain' -c 'CREATE SEQUENCE cached CACHE 7' || exit 1

# draw NAME NODE runs in the background and appends to the file NAME until $DIR/stop exists.
draw() {
    trap - EXIT
    while [ -d "$DIR" ] && [ ! -e "$DIR/stop" ]; do
        yes "SELECT nextval('plain'), nextval('cached');" | head -n 100 |
            sql "$(node_url "$2")" >>"$DIR/values.$1" 2>/dev/null || sleep 0.2
    done
}
count() { cat "$DIR"/values.* | wc -l; }
has_drawn() { [ "$(count)" -ge "$1" ]; }
repeated() { cut -d '|' -f "$1" "$DIR"/values.* | sort -n | uniq -d | head -n 5; }

sessions=
for node in 1 2 3; do
    for session in a b c; do
        : >"$DIR/values.$node$session"
        draw "$node$session" "$node" &
        sessions="$sessions $!"
    done
done
for victim in 1 2 3; do
    eventually has_drawn $(($(count) + 500))
    kill_node "$victim"
    eventually has_drawn $(($(count) + 500))
    start_node "$victim"
    eventually wait_healthy
done
touch "$DIR/stop"
for session in $sessions; do
    wait "$session"
done

check 'repeated values' '' "$(repeated 1)"
check 'repeated values with CACHE' '' "$(repeated 2)"
for file in "$DIR"/values.*; do
    check "the order in ${file##*/}" '' "$(cut -d '|' -f 1 "$file" | sort -n -c 2>&1)"
done
highest=$(cut -d '|' -f 1 "$DIR"/values.* | sort -n | tail -n 1)
eventually sql "$(node_url 1)" -c "SELECT nextval('plain')"
last=$(cat "$DIR/said")
[ "$last" -gt "$highest" ]
round_is "$(count) values up to $highest, then $last" $?

for victim in 1 2 3; do
    stop_node "$victim"
    start_node "$victim"
    eventually wait_healthy
    eventually sql "$(node_url "$victim")" -c "SELECT nextval('plain')"
    check "the value after a clean restart of node $victim" $((last + victim)) "$(cat "$DIR/said")"
done

# The leader of the system group stops last, when it no longer has a majority.
last=$(sql "$(node_url 1)" -c "SELECT nextval('plain') FROM generate_series(1, 3)" | tail -n 1)
leader=$(leader_of sequences)
for victim in $((leader % 3 + 1)) $(((leader + 1) % 3 + 1)) "$leader"; do
    stop_node "$victim"
done
for victim in 1 2 3; do
    start_node "$victim"
done
eventually wait_healthy
eventually sql "$(node_url 1)" -c "SELECT nextval('plain')"
check 'the value after a clean restart of the cluster' $((last + 1)) "$(cat "$DIR/said")"
end_rounds
