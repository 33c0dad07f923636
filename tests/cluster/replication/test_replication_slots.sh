#!/bin/sh
# Replication connections and slots on three nodes: commands, snapshots, the wait for writers, one
# owner, timeouts, privileges, the limit on lag, and the databases of slots.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
on() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }
replicate() { sql "$(node_url 2)?replication=database" -v VERBOSITY=sqlstate "$@" 2>&1; }
shows() { [ "$(on 3 "$1")" = "$2" ]; }
slot_has() { shows "SELECT $2 FROM pg_replication_slots WHERE slot_name = '$1'" t; }
receive() { # NODE SLOT: prints the IDs of the rows up to the current position.
    pg_recvlogical -d "$(node_url "$1")" -S "$2" --start -n -f - -E "$(on 1 'SELECT pg_current_wal_lsn()')" 2>&1 |
        sed '/^BEGIN/d; /^COMMIT/d; s/.*id.integer.:\([0-9]*\).*/\1/' | paste -sd ' ' -
}
follow() { # Streams in the background.
    pg_recvlogical -d "$(node_url 2)" -S first --start -n -f "$DIR/stream" 2>"$DIR/ended" &
    follower=$!
    eventually shows 'SELECT state FROM pg_stat_replication' streaming
}
on 1 'CREATE TABLE t (id int PRIMARY KEY, v text) WITH (tablets = 3)'
before=$(on 1 'SELECT pg_current_wal_lsn()')

check IDENTIFY_SYSTEM "$(on 1 'SELECT system_identifier FROM pg_control_system()')|1|cairn" \
    "$(replicate -c IDENTIFY_SYSTEM | cut -d '|' -f 1,2,4)"
while read -r code command; do
    check "$command" "ERROR:  $code" "$(replicate -c "$command")"
done <<'END'
0A000 CREATE_REPLICATION_SLOT s PHYSICAL
0A000 START_REPLICATION 0/0
0A000 BASE_BACKUP
0A000 CREATE_REPLICATION_SLOT s LOGICAL pgoutput TWO_PHASE
0A000 SELECT pg_create_logical_replication_slot('s', 'pgoutput', false, true)
0A000 SELECT pg_create_physical_replication_slot('s')
22023 SELECT pg_replication_slot_advance('s', '0/0')
25000 CREATE_REPLICATION_SLOT s LOGICAL pgoutput USE_SNAPSHOT
42601 CREATE_REPLICATION_SLOT s LOGICAL pgoutput (SNAPSHOT 'use', SNAPSHOT 'use')
42601 CREATE_REPLICATION_SLOT "s
42601 START_REPLICATION SLOT s LOGICAL 0/ (a
42704 START_REPLICATION SLOT s LOGICAL 0/0
42704 DROP_REPLICATION_SLOT s WAIT;
END

# The first slot waits for an open and a prepared writer, whose rows are not captured.
on 1 "BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'early'"
sql "$(node_url 1)" -c 'BEGIN; INSERT INTO t VALUES (2)' -c "\\! until [ -e $DIR/go ] || [ ! -d $DIR ]; do sleep 0.05; done" -c COMMIT &
eventually shows "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'" 1
replicate -c 'BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ' -c "CREATE_REPLICATION_SLOT first LOGICAL test_decoding (SNAPSHOT 'use')" \
    -c "\\! psql -Xq $(node_url 3) -c 'INSERT INTO t VALUES (3)'" -c 'SELECT array_agg(id ORDER BY id) FROM t' >"$DIR/used" &
creator=$!
eventually shows "SELECT wait_event_type FROM pg_stat_activity WHERE query LIKE 'CREATE_REP%'" Lock
touch "$DIR/go"
eventually shows 'SELECT id FROM t' 2
sleep 0.3
on 3 "COMMIT PREPARED 'early'"
wait "$creator"
check 'the snapshot has the earlier writers' '{1,2}' "$(tail -n 1 "$DIR/used")"
check 'the stream has the rest' 3 "$(receive 1 first)"
check 'the current LSN has not fallen' t "$(on 1 "SELECT pg_current_wal_lsn() > '$before'")"

check 'an exported snapshot' 3 "$(replicate <<END
CREATE_REPLICATION_SLOT passing TEMPORARY LOGICAL pgoutput \\gset
\\setenv SNAPSHOT :snapshot_name
\\! psql -XqAt $(node_url 3) -c 'INSERT INTO t VALUES (4)' -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' -c "SET TRANSACTION SNAPSHOT '\$SNAPSHOT'" -c 'SELECT count(*) FROM t'
END
)"
eventually shows 'SELECT slot_name FROM pg_replication_slots' first
check 'another node continues' 4 "$(receive 3 first)"
on 1 'CREATE TABLE computed (a int, b int GENERATED ALWAYS AS (a) VIRTUAL); INSERT INTO computed VALUES (1)'
check 'a virtual column, as in PostgreSQL 18' 'table public.computed: INSERT: a[integer]:1 b[integer]:null' "$(receive 1 first)"

follow
check 'the activity of a sender' 'active|' "$(on 1 "SELECT state, xact_start FROM pg_stat_activity WHERE backend_type = 'walsender'")"
check 'a second owner' 'ERROR:  55006' "$(on 1 "SELECT pg_drop_replication_slot('first')")"
on 1 'SELECT pg_cancel_backend(pid) FROM pg_stat_replication' >/dev/null
wait "$follower"
check 'a canceled stream' 1 "$(grep -c 'due to user request' "$DIR/ended")"
export PGOPTIONS='-c wal_sender_timeout=1500'
follow
unset PGOPTIONS
kill -STOP "$follower"
eventually slot_has first 'NOT active'
kill -CONT "$follower"
wait "$follower"
follow
stop_node 2
wait "$follower"
check 'a stopped node ends its streams' 1 "$(grep -c 'administrator command' "$DIR/ended")"
start_node 2
wait_healthy

on 1 'CREATE ROLE plain LOGIN; CREATE ROLE reader LOGIN REPLICATION'
check 'a function without the right' 'ERROR:  42501' "$(on 1 "SET ROLE plain; SELECT pg_logical_slot_peek_changes('first', NULL, NULL)")"
check 'a connection without the right' 1 "$(sql "$(node_url 1)?user=plain&replication=database" -c '' 2>&1 | grep -c 'to start walsender')"
check 'a connection with the right' logical "$(sql "$(node_url 1)?user=reader&replication=database" -c 'SHOW wal_level' 2>&1)"

on 1 'CREATE DATABASE other'
sql "$(node_url 1)" -c '\c other' -c "SELECT FROM pg_create_logical_replication_slot('other', 'wal2json')"
check 'the slot of another database' 'ERROR:  55000' "$(replicate -c 'START_REPLICATION SLOT other LOGICAL 0/0')"
on 1 'CREATE DATABASE copy TEMPLATE other'
on 1 'DROP DATABASE other'
check 'a slot is dropped with its database, and is not copied' first "$(on 3 'SELECT slot_name FROM pg_replication_slots')"

on 1 "ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'"
on 1 "INSERT INTO t SELECT g, repeat('x', 1000) FROM generate_series(10, 2000) g"
check 'segments are named' 'change journal' "$(status tablet ls | grep -o -m 1 'change journal')"
check 'cairnctl check beside journal segments' 0 "$(ctl check | cut -d ' ' -f 1)"
eventually slot_has first "wal_status = 'lost'"
check 'a lost slot' 'ERROR:  55000' "$(replicate -c 'START_REPLICATION SLOT first LOGICAL 0/0')"
captures_nothing() {
    lsn=$(on 1 'SELECT pg_current_wal_lsn()')
    on 1 "UPDATE t SET v = repeat('y', 1000) WHERE id = 1"
    shows "SELECT pg_current_wal_lsn() - '$lsn' < 1000" t
}
eventually captures_nothing
counts_lost() { curl -s "$(node_http 1)/metrics" | grep -q '^cairn_replication_slots_lost 1'; }
eventually counts_lost
check 'a lost slot can be dropped' '' "$(replicate -c 'DROP_REPLICATION_SLOT first')"
for write in '2 UPDATE t SET v = id WHERE id = 1' '1 CREATE VIEW later AS TABLE t' '3 DELETE FROM t'; do
    lsn=$(on 1 'SELECT pg_current_wal_lsn()')
    on "${write%% *}" "${write#* }"
    check "the LSN advances without a slot: $write" t "$(on 1 "SELECT pg_current_wal_lsn() > '$lsn'")"
done
eventually shows 'SELECT pg_current_wal_lsn() = pg_current_wal_lsn()' t
end_rounds
