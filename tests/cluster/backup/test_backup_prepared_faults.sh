#!/bin/sh
# Sessions prepare and finish transactions while the system group loses its leader. No backup has a
# transaction both as prepared and as committed. A node with too little memory for the prepared rows
# stays read-only until the operator gives up those that do not fit.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
start_cluster "$1"
on 1 'CREATE TABLE entry (id int PRIMARY KEY) WITH (tablets = 3)'
leader=$(catalog_leader)
gateway=$((leader % 3 + 1))
is_running() { [ ! -e "$DIR/stop" ] && [ -d "$DIR" ]; }
finish_all() {
    on "$gateway" "SELECT format('%s PREPARED %L;', CASE WHEN gid LIKE '%7' THEN 'ROLLBACK' ELSE 'COMMIT' END, gid)
        FROM pg_prepared_xacts" | psql -Xq "$(node_url "$gateway")" >/dev/null 2>&1
}

# The finishers race with each other, and with the PREPARE that is still storing its image.
for first in $(seq 1 10 100000); do
    is_running || break
    for i in $(seq "$first" $((first + 9))); do
        echo "BEGIN; INSERT INTO entry VALUES ($i), (-$i); PREPARE TRANSACTION '$i';"
    done | psql -Xq "$(node_url "$gateway")" >/dev/null 2>&1
done &
workers=$!
for _ in 1 2; do
    while is_running; do finish_all; done &
    workers="$workers $!"
done
await_progress() { eventually holds "$gateway" "SELECT count(*) > $(on "$gateway" 'SELECT count(*) + 40 FROM entry') FROM entry"; }
await_progress
kill_node "$leader"
await_progress
start_node "$leader"
at "$gateway" 0 'as of' backup create "$DIR/busy" --pace 100
touch "$DIR/stop"
for worker in $workers; do wait "$worker"; done

start_site 4
at 4 0 'restored as of' restore "$DIR/busy"
check 'none is applied twice, or in part' '0|0|0' "$(on 4 'SELECT count(*), (SELECT sum(id) FROM entry),
    (SELECT count(*) FROM entry WHERE id % 10 = 7) FROM pg_prepared_xacts JOIN entry ON gid = id::text')"
stop_node 4

has_none() { finish_all; holds "$gateway" 'SELECT count(*) = 0 FROM pg_prepared_xacts'; }
eventually has_none
on "$gateway" 'CREATE TABLE wide (id int PRIMARY KEY, pad text)'
for i in $(seq 14); do
    echo "BEGIN; INSERT INTO wide VALUES ($i, repeat('x', 1500000)); PREPARE TRANSACTION 'wide $i';"
done | sql "$(node_url "$gateway")"
at "$gateway" 0 'as of' backup create "$DIR/busy" --pace 100

echo "process_mem_limit = '200MB'" >>"$DIR/settings"
start_site 5
"$BUILD/cairnctl" restore "$DIR/busy" --url "$(node_http 5)" >"$DIR/refusal" 2>&1
check 'the command fails, and names the transaction' '1 1' \
    "$(($? != 0)) $(grep -c 'could not prepare transaction "wide .*out of memory' "$DIR/refusal")"
check 'the cluster refuses writes' 1 "$(on 5 'DELETE FROM wide' | grep -c 'read-only transaction')"
eventually grep -q 'event=prepared_recovery_failed' "$(node_store 5).log"
give_up() {
    for i in $(seq 3 14); do on 5 "ROLLBACK PREPARED 'wide $i'"; done
    holds 5 'SELECT NOT pg_is_in_recovery()'
}
eventually give_up
check 'only the others remain, and no finished one has returned' 'wide 1,wide 2' \
    "$(on 5 "SELECT string_agg(gid, ',' ORDER BY gid) FROM pg_prepared_xacts")"
end_rounds
