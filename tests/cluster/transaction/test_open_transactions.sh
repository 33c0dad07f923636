#!/bin/sh
# A snapshot survives while a distant leader checks many open transactions (transactions.md, L8 and
# R27). One request for each of them would delay the leader's read reports beyond their lifetime.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export REGIONS=fra,ams,iad DELAYS=100 NODES=3 FIXED_LEADERS=1 SETTINGS='rebalance_delay = 100'
start_cluster "$1"
has_holders() { [ "$(q "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'UPDATE cart%' AND state LIKE 'idle in%'")" = 64 ]; }
has_leaders() { [ "$(q "SELECT count(DISTINCT leader) FROM cairn_tablets WHERE relation = 'counter'::regclass")" -gt 1 ]; }

sql "$(node_url 1)" -c 'CREATE TABLE cart (id int PRIMARY KEY, n int); INSERT INTO cart SELECT generate_series(0, 99), 0' \
    -c 'CREATE TABLE counter (id int PRIMARY KEY, n int) WITH (tablets = 3)' \
    -c 'INSERT INTO counter SELECT generate_series(1, 12), 0' || exit 1
eventually has_leaders
leader=$(leader_of cart)
other=$((leader % 3 + 1))

feed 8 sql "$(node_url "$leader")" -v ON_ERROR_STOP=0 >"$DIR/answers" 2>&1
report=$!
echo 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(n) FROM counter;' >&8
eventually test -s "$DIR/answers"

printf '%s\n' 'BEGIN;' 'UPDATE cart SET n = 1 WHERE id = :client_id;' '\sleep 600 s' >"$DIR/holder.sql"
pgbench -n -c 64 -j 16 -t 1 -f "$DIR/holder.sql" "$(node_url "$other")" >"$DIR/holders" 2>&1 8>&- &
holders=$!
eventually has_holders

# Each round lasts longer than a second, and a late report would end the snapshot after 15.
for _ in $(seq 30); do
    sql "$(node_url "$other")" -c 'UPDATE counter SET n = n + 1' -c 'SELECT pg_sleep(1)' >/dev/null
    echo 'SELECT sum(n) FROM counter;' >&8
done
exec 8>&-
wait $report
check 'the report keeps its snapshot' '31 0' "$(uniq -c "$DIR/answers" | xargs)"
check 'the transactions keep their locks' 36 \
    "$(q 'SELECT count(*) FROM (SELECT FROM cart FOR UPDATE SKIP LOCKED) free')"
kill $holders
end_rounds
