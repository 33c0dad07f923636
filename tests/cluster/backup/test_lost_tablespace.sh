#!/bin/sh
# The archive, the standby and slots go on while a tablespace without their data is lost, and miss
# nothing that is put there later. Node 1 is in fra, node 2 in ams, and nodes 3 to 5 are in iad.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=500}"
use_ram_disk
NODES=5 start_cluster "$1"
node=0
for region in fra ams iad iad iad; do
    node=$((node + 1))
    stop_node $node
    start_node $node --region $region
    eventually holds $node 'SELECT true'
done
start_site 7
run() { sql_across_elections "$(node_url 1)" -c "$1" || exit 1; }
take() {
    run "SELECT string_agg(substring(data FROM '\d+$'), ' ') FROM pg_logical_slot_get_changes('feed', NULL, NULL) WHERE data ~ 'INSERT'"
}
lose() {
    eventually holds 1 "SELECT cairn_status() ->> 'region_loss' !~ 'whole cluster|pg_default'"
    eventually holds 1 'SELECT bool_and(policy_met) FROM cairn_table_placement'
    eventually status status
    kill_node 4
    kill_node 5
    eventually holds 1 'UPDATE ticks SET at = now() RETURNING true'
}
recover() {
    start_node 4 --region iad
    start_node 5 --region iad
    eventually status status
}
is_stalled() { holds 1 "SELECT cairn_status() #>> '{backup,problem}' ~ 'stalled'"; }

run 'CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now()); CREATE TABLE item (id int)'
eventually sql "$(node_url 1)" -c "CREATE TABLESPACE us LOCATION '' WITH (regions = 'iad')"
run "SELECT pg_create_logical_replication_slot('feed', 'test_decoding')"
at 1 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
at 7 0 'applied up to' standby follow "$DIR/east" --wait

# ---- The tablespace is empty ----
lose
before=$(run 'SELECT pg_current_wal_lsn()')
run 'INSERT INTO item VALUES (1)'
check 'the LSN advances' t "$(run "SELECT pg_current_wal_lsn() > '$before'")"
check 'the slot continues' 1 "$(take)"
check 'a new slot' late "$(run "SELECT slot_name FROM pg_create_logical_replication_slot('late', 'pgoutput', true)")"
await_applied 7 1
recover

# ---- It has a table of a database without a slot, and a table that is not captured ----
run 'CREATE DATABASE shop TABLESPACE us'
on 1 'CREATE TABLE sale AS SELECT 7 AS id' shop
run 'CREATE UNLOGGED TABLE scratch (id int) TABLESPACE us'
run 'BEGIN; INSERT INTO scratch VALUES (0); UPDATE ticks SET at = now(); COMMIT'
lose
run 'INSERT INTO item VALUES (2)'
check 'the slot does not need those tables' 2 "$(take)"
eventually is_stalled
at 1 3 'is stalled, because group' backup status
recover

# ---- It gets tables of the slot's database ----
run 'CREATE TABLE fresh (id int) TABLESPACE us; INSERT INTO fresh VALUES (3)'
run 'ALTER TABLE item SET TABLESPACE us'
on 2 'INSERT INTO item VALUES (4)'
check 'the slot reads the groups that it had skipped' '3 4' "$(take)"
await_applied 7 1
check 'the standby has all rows' '1 2 3 4 7' "$(on 7 'TABLE item UNION ALL TABLE fresh ORDER BY 1' | xargs) $(on 7 'TABLE sale' shop)"
check 'the archive has no gap' 1 "$(status backup ls "$DIR"/east/2* --json | grep -o '"from"' | wc -l)"
end_rounds
