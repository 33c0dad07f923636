#!/bin/sh
# tenant_move.sh BUILD_DIR moves a tenant's partition, and then its whole database, to another region
# of a nine-node cluster with round trips of 30, 70 and 100 ms. Clients in both regions write
# meanwhile. It prints the time of each move and the longest transaction, and fails on any error or
# lost write. ROWS is the size of the partition (default: 100000), and DURATION the seconds of
# writes for each move. RAM_DISK=1 keeps the stores in memory.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../cluster/support/common.sh"
[ -z "${RAM_DISK:-}" ] || use_ram_disk
: "${NODES:=9}" "${REGIONS:=fra,ams,iad}" "${DELAYS:=30,70,100}"
start_cluster "$1"
shop() { url=$(node_url "$1") && echo "${url%/*}/shop"; }
sql "$(node_url 1)" -c "CREATE TABLESPACE eu LOCATION '' WITH (regions = 'fra')" \
    -c "CREATE TABLESPACE us LOCATION '' WITH (regions = 'iad')" -c 'CREATE DATABASE shop TABLESPACE eu' || exit 1
sql "$(shop 1)" <<SQL || exit 1
CREATE TABLE account (tenant int, id int, balance bigint, note text, PRIMARY KEY (tenant, id)) PARTITION BY LIST (tenant);
CREATE TABLE account_1 PARTITION OF account FOR VALUES IN (1);
CREATE TABLE account_2 PARTITION OF account FOR VALUES IN (2);
CREATE INDEX ON account (balance);
CREATE TABLE entry (account int);
INSERT INTO account SELECT 1, i, 0, md5(i::text) FROM generate_series(1, ${ROWS:=100000}) i;
SQL
cat >"$DIR/write.sql" <<SQL
\\set id random(1, $ROWS)
BEGIN;
UPDATE account SET balance = balance + 1 WHERE tenant = 1 AND id = :id;
INSERT INTO entry VALUES (:id);
COMMIT;
SQL

total=0
move() { # STATEMENT
    rm -f "$DIR"/latency.*
    writers=
    for node in 2 "$NODES"; do
        pgbench -n -c 2 -T "${DURATION:-25}" -f "$DIR/write.sql" -l --log-prefix "$DIR/latency.$node" "$(shop "$node")" \
            >"$DIR/pgbench.$node" 2>&1 &
        writers="$writers $!"
    done
    sleep 2
    began=$(date +%s%3N)
    sql "$(shop 1)" -c "$1"
    check "$1" 0 $?
    took=$(($(date +%s%3N) - began))
    for writer in $writers; do
        check 'the writers outlast the move' 0 "$(kill -0 "$writer"; echo $?)"
    done
    for writer in $writers; do
        wait "$writer"
        check 'a writer' 0 $?
    done
    check 'errors' '' "$(cat "$DIR"/pgbench.* | grep -e error -e 'failed transactions: [1-9]')"
    count=$(cat "$DIR"/latency.* | wc -l)
    total=$((total + count))
    check 'the writes' "$total|$total" "$(sql "$(shop 4)" -c 'SELECT sum(balance), (SELECT count(*) FROM entry) FROM account')"
    echo "$1: $took ms; $count transactions, the longest $(cat "$DIR"/latency.* | awk '$3 > m { m = $3 } END { print int(m / 1000) }') ms"
    sql "$(shop 4)" -c 'SELECT relation, tablespace, leader_regions, regions, policy_met FROM cairn_table_placement'
}
move 'ALTER TABLE account_1 SET TABLESPACE us'
move 'ALTER DATABASE shop SET TABLESPACE us'
end_rounds
