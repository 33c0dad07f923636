#!/bin/sh
# A backup sends no request for each prepared transaction, and a restore prepares them all again.
# So does a promotion whose node is killed, before the command reports success.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
leader=$(catalog_leader)
gateway=$((leader % 3 + 1))
COUNT=400

sql "$(node_url "$leader")" -c 'CREATE TABLE entry (id int PRIMARY KEY)' || exit 1
for i in $(seq $COUNT); do
    echo "BEGIN; INSERT INTO entry VALUES ($i); PREPARE TRANSACTION '$i';"
done | sql "$(node_url "$leader")"

before=$(metric_sum "$gateway" rpc_requests_sent)
at "$gateway" 0 'whole as of' backup create "$DIR/manual" --pace 100
sent=$(($(metric_sum "$gateway" rpc_requests_sent) - before))
echo "the backup's node sent $sent requests"
check 'fewer requests than transactions' 1 $((sent < COUNT))

at "$gateway" 0 'with-indexes=on' backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait
stop_cluster
start_site 4
at 4 0 'restored as of' restore "$DIR/manual"
on 4 "SELECT format('COMMIT PREPARED %L;', gid) FROM pg_prepared_xacts" | sql "$(node_url 4)"
check 'each commits' "$COUNT|$((COUNT * (COUNT + 1) / 2))" "$(on 4 'SELECT count(*), sum(id) FROM entry')"
stop_node 4

start_site 5
at 5 0 'applied up to' standby follow "$DIR/archive" --wait
"$BUILD/cairnctl" standby promote --now --url "$(node_http 5)" >"$DIR/promoted" 2>&1 &
promoter=$!
tail -n +1 -s 0.01 --pid "$promoter" -f "$(node_store 5).log" | {
    grep -q 'event=cluster_role role=demoted'
    kill_node 5
    kill -STOP "$promoter"
    : >"$DIR/killed"
} &
eventually test -e "$DIR/killed"
start_site 5
kill -CONT "$promoter"
wait "$promoter"
check 'the promoted cluster accepts writes' "0 f|$COUNT" "$? $(on 5 'SELECT pg_is_in_recovery(), count(*) FROM pg_prepared_xacts')"
end_rounds
