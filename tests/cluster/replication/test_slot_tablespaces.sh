#!/bin/sh
# A slot needs only the tablespaces of its own database, and misses nothing while tables move between
# them. Node 1 is in fra, node 2 in ams, and nodes 3 to 5 are in iad.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
NODES=5 start_cluster "$1"
stop_cluster
node=0
for region in fra ams iad iad iad; do
    node=$((node + 1))
    start_node $node --region $region
done
eventually holds 1 'SELECT true'
eventually status status

# Each database has a table `item` and a slot with its own name.
run() { sql_across_elections "$(database_url "$1")" -c "$2" || exit 1; }
changes() {
    run "$1" "SELECT string_agg($3, ' ') FROM pg_logical_slot_$2_changes('$1', NULL, NULL) WHERE data ~ 'INSERT'"
}
take() { changes "$1" get "substring(data FROM '\d+$')"; }
lsn() { run "$1" 'SELECT pg_current_wal_lsn()'; }
has_reached() { run cairn "SELECT confirmed_flush_lsn >= '$2' FROM pg_replication_slots WHERE slot_name = '$1'"; }
count_retired() { cat "$DIR"/nodes/*.log | grep -ac 'event=journal_group_retired'; }
has_retired_more_than() { [ "$(count_retired)" -gt "$1" ]; }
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

run cairn 'CREATE UNLOGGED TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now())'
eventually sql "$(node_url 1)" -c "CREATE TABLESPACE us LOCATION '' WITH (regions = 'iad')"
run cairn 'CREATE DATABASE shop TABLESPACE us'
run cairn 'CREATE DATABASE mover'
for database in cairn shop mover; do
    run $database 'CREATE TABLE item (id int PRIMARY KEY)'
    run $database "SELECT FROM pg_create_logical_replication_slot('$database', 'test_decoding')"
done

# ---- The LSNs of all databases can be compared ----
before=$(lsn cairn)
run shop 'INSERT INTO item SELECT generate_series(1, 3)'
after=$(lsn cairn)
run mover 'INSERT INTO item VALUES (1)'
check 'a change lies between the LSNs that another database reports' 'true true true' \
    "$(changes shop peek "(lsn > '$before' AND lsn <= '$after')::text")"
check 'a later change of a third database is above them' true "$(changes mover peek "(lsn > '$after')::text")"
check 'a slot in the tablespace' '1 2 3' "$(take shop)"
take cairn >/dev/null
check 'an idle slot reaches that LSN' t "$(has_reached cairn "$after")"

# ---- A table enters and leaves the tablespace twice, and the slot reads it all afterward ----
id=1
for tablespace in us pg_default us pg_default; do
    retired=$(count_retired)
    run mover "ALTER TABLE item SET TABLESPACE $tablespace"
    [ $tablespace = us ] || eventually has_retired_more_than "$retired"
    id=$((id + 1))
    run mover "INSERT INTO item VALUES ($id)"
    peeked=$(changes mover peek 'lsn::text')
done
run shop "BEGIN; INSERT INTO item VALUES (4); PREPARE TRANSACTION 'later'"
run shop 'INSERT INTO item VALUES (5)'
run shop "COMMIT PREPARED 'later'"
check 'a prepared transaction comes in the order of its commit' '5 4' "$(take shop)"
check 'the LSNs of the changes stay' "$peeked" "$(changes mover peek 'lsn::text')"
check 'the slot has followed the table' '1 2 3 4 5' "$(take mover)"

run shop 'INSERT INTO item VALUES (6)'
before=$(lsn shop)
lose

# ---- The tablespace is lost ----
run cairn 'INSERT INTO item VALUES (1)'
run mover 'INSERT INTO item VALUES (6)'
after=$(lsn cairn)
check 'the LSN still rises' t "$(run cairn "SELECT '$after'::pg_lsn > '$before'")"
check 'a database that has never used it' 1 "$(take cairn)"
check 'a database that has left it' 6 "$(take mover)"
check 'their slots reach the LSN' 't t' "$(has_reached cairn "$after") $(has_reached mover "$after")"
check 'a new slot' late "$(run mover "SELECT slot_name FROM pg_create_logical_replication_slot('late', 'pgoutput', true)")"
check 'a message' t "$(run cairn "SELECT pg_logical_emit_message(false, 'p', 'm') > '$after'")"
check 'its own slot does not skip ahead' 'has no leader' \
    "$(DB=shop q "SELECT pg_replication_slot_advance('shop', '$after')" | grep -o -m 1 'has no leader')"

run cairn 'INSERT INTO item VALUES (2)'
check 'a stream' 'table public.item: INSERT: id[integer]:2' \
    "$(pg_recvlogical -d "$(node_url 2)" -S cairn --start --no-loop --endpos "$(lsn cairn)" -f - | grep INSERT)"

run cairn 'CREATE PUBLICATION feed FOR TABLE item'
run cairn "CREATE ROLE reader LOGIN REPLICATION PASSWORD 'secret' IN ROLE pg_read_all_data"
run cairn 'CREATE DATABASE mirror'
run mirror 'CREATE TABLE item (id int PRIMARY KEY)'
run mirror "CREATE SUBSCRIPTION copier CONNECTION 'postgresql://reader:secret@127.0.0.1:$PORT/cairn' PUBLICATION feed"
run cairn 'INSERT INTO item VALUES (3)'
is_mirrored() { [ "$(run mirror 'SELECT sum(id) FROM item')" = 6 ]; }
eventually is_mirrored

# ---- It returns ----
recover
run shop 'INSERT INTO item VALUES (7)'
check 'the stalled slot has missed nothing' '6 7' "$(take shop)"
run mover 'ALTER TABLE item SET TABLESPACE us'
run mover 'INSERT INTO item VALUES (7)'
check 'a database that comes back' 7 "$(take mover)"

# ---- A stalled slot is lost like any that is too far behind, and the journal is trimmed ----
lose
run mirror 'DROP SUBSCRIPTION copier'
run cairn "SELECT pg_drop_replication_slot('mover')"
run cairn "ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'"
run cairn 'SELECT pg_reload_conf()' >/dev/null
run cairn 'ALTER TABLE item ADD body text'
for part in 1 2 3 4; do
    run cairn "INSERT INTO item SELECT $part * 1000 + i, repeat(md5(i::text), 32) FROM generate_series(1, 300) i"
    take cairn >/dev/null
done
eventually holds 1 "SELECT string_agg(slot_name, ' ') = 'shop' FROM pg_replication_slots WHERE wal_status = 'lost'"
has_journal() { curl -fsS --noproxy '*' "http://$(node_http 1)/status" | grep -c '"change journal"'; }
is_trimmed() { [ "$(has_journal)" = 0 ]; }
check 'node 1 has a part of the journal' 1 "$(has_journal)"
run cairn "SELECT pg_drop_replication_slot('cairn')"
eventually is_trimmed
end_rounds
