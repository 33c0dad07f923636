#!/bin/sh
# A demoted cluster refuses every kind of write through every node, also from a transaction that was
# open and after a restart. It still serves reads and administration, and drivers see its role.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
# Prints the rows, or the SQLSTATE and message of the first error.
on() { sql "$(node_url "$1")" -v VERBOSITY=verbose -c "$2" 2>&1 | sed -n '1{s/^ERROR:  //;p}'; }
demote() { on 1 "CALL cairn_set_role('demoted')"; }
is_down() { status status | grep -q 'node 3 is unreachable'; }
wants() { sql "$(node_url 2)?target_session_attrs=$1" -c "SELECT 'accepted'" 2>&1 | grep -c accepted; }
# The session reads its statements from a pipe, so that it outlives changes of the role.
tell() {
    printf '%s\n\\echo done %s\n' "$1" "$((told += 1))" >&8
    eventually grep -qx "done $told" "$DIR/session"
    heard=$(sed -n "/^done $((told - 1))\$/,\$p" "$DIR/session" | grep -v '^done ' | paste -sd' ' -)
}

on 1 "CREATE TABLE t (id serial PRIMARY KEY, n int) WITH (tablets = 3); INSERT INTO t (n) VALUES (1), (2);
      CREATE SEQUENCE s; CREATE ROLE reader LOGIN; CREATE MATERIALIZED VIEW m AS SELECT 1 AS one;
      CREATE FUNCTION add_row() RETURNS void LANGUAGE sql AS 'INSERT INTO t VALUES (99)';
      SELECT lo_create(7001)" >/dev/null
check 'a new cluster' 'primary|1|f|off' \
    "$(on 2 "SELECT role, generation, pg_is_in_recovery(), current_setting('in_hot_standby') FROM cairn_stat_standby")"
check 'libpq finds a primary' '1 0' "$(wants read-write) $(wants standby)"
check 'a demotion needs a superuser' '42501: must be superuser to change the role of the cluster' \
    "$(sql "$(node_url 1)" -v VERBOSITY=verbose -c 'SET ROLE reader' -c "CALL cairn_set_role('demoted')" 2>&1 | sed -n '1s/^ERROR:  //p')"
check 'an unknown role' '22023: invalid arguments for cairn_set_role' "$(on 1 "CALL cairn_set_role('standby')")"

told=0
echo 'done 0' >"$DIR/session"
feed 8 psql -XqAt -v VERBOSITY=sqlstate "$(node_url 3)" >>"$DIR/session" 2>&1
tell 'BEGIN; INSERT INTO t VALUES (60);'
check 'the demotion' '' "$(demote)"
check 'it can be repeated' '' "$(demote)"
tell 'SAVEPOINT a; ALTER SYSTEM RESET backup_schedule; ROLLBACK TO a; COMMIT;'
check 'an open transaction cannot commit' 'ERROR:  25001 ERROR:  25006' "$heard"

node=0
while IFS='|' read -r statement error; do
    node=$((node % 3 + 1))
    check "$statement" "$error" "$(on $node "SET default_transaction_read_only = off; $statement")"
done <<'END'
INSERT INTO t VALUES (3)|25006: cannot execute INSERT in a read-only transaction
UPDATE t SET n = 0|25006: cannot execute UPDATE in a read-only transaction
DELETE FROM t|25006: cannot execute DELETE in a read-only transaction
SELECT add_row()|25006: cannot execute INSERT in a read-only transaction
SELECT * FROM t FOR UPDATE|25006: cannot execute SELECT FOR UPDATE in a read-only transaction
TRUNCATE t|25006: cannot execute TRUNCATE TABLE in a read-only transaction
CREATE TEMP TABLE u (n int)|25006: cannot execute CREATE TABLE in a read-only transaction
ALTER ROLE reader NOLOGIN|25006: cannot execute ALTER ROLE in a read-only transaction
REFRESH MATERIALIZED VIEW m|25006: cannot execute REFRESH MATERIALIZED VIEW in a read-only transaction
SELECT nextval('s')|25006: cannot execute nextval() in a read-only transaction
SELECT setval('s', 5)|25006: cannot execute setval() in a read-only transaction
SELECT lo_unlink(7001)|25006: cannot change a large object in a read-only transaction
NOTIFY news|25006: cannot execute NOTIFY during recovery
SELECT pg_notify('news', '')|25006: cannot execute NOTIFY during recovery
LISTEN news|25006: cannot execute LISTEN during recovery
ANALYZE t|25006: cannot execute ANALYZE during recovery
REINDEX TABLE t|25006: cannot execute REINDEX during recovery
BEGIN; LOCK t|25006: cannot execute LOCK TABLE during recovery
BEGIN; PREPARE TRANSACTION 'p'|25006: cannot execute PREPARE TRANSACTION during recovery
SELECT txid_current()|25006: cannot execute pg_current_xact_id() during recovery
SELECT pg_logical_emit_message(false, 'p', 'm')|25006: cannot execute pg_logical_emit_message() during recovery
BEGIN READ WRITE|0A000: cannot set transaction read-write mode during recovery
SET transaction_read_only = off|0A000: cannot set transaction read-write mode during recovery
SELECT pg_create_logical_replication_slot('a', 'pgoutput')|0A000: logical decoding cannot be used while in recovery
SELECT count(*) FROM t|2
BEGIN; LOCK t IN ACCESS SHARE MODE; SELECT pg_try_advisory_lock(1)|t
SHOW transaction_read_only|on
SHOW in_hot_standby|on
SELECT setting FROM pg_settings WHERE name = 'in_hot_standby'|on
SELECT pg_is_in_recovery()|t
END
check 'ALTER SYSTEM' '25006: cannot execute ALTER SYSTEM during recovery' "$(on 1 "ALTER SYSTEM SET work_mem = '9MB'")"
check 'the schedule is its own' '' "$(on 1 'ALTER SYSTEM RESET backup_schedule')"
check 'libpq finds no primary' '0 1 1' "$(wants read-write) $(wants standby) $(wants read-only)"
check 'pg_dump' 1 "$(pg_dump "$(node_url 2)" | grep -c '^COPY public.t ')"
ends 3 'demoted and accepts no writes' standby status
ends 0 'the cluster is demoted, and accepts no writes' status --wait
ends 0 '' check --quiet
ends 0 cairn1_ token new
ends 0 'leads nothing' node drain 3 --wait
ends 0 'remains in the cluster' node recommission 3
ends 0 '' backup create "$DIR/backup"
check 'the metric' 'cairn_cluster_role 2' "$(curl -s "http://$(node_http 2)/metrics" | grep '^cairn_cluster_role')"

stop_node 2
start_node 2 8>&-
wait_healthy
check 'after a restart' '25006: cannot execute DELETE in a read-only transaction' "$(on 2 'DELETE FROM t')"
ends 0 'role        primary' standby cancel
tell 'INSERT INTO t VALUES (61); SELECT count(*) FROM t;'
check 'an open session can write again' 3 "$heard"
exec 8>&-

# hand_over TIMESTAMP NUMBER
hand_over() { on 1 "CALL cairn_set_role('handed over', '$1', '$(printf %032d "$2")')"; }
demote
final=$(on 1 "SELECT cairn_status() #>> '{standby,final_ts}'")
check 'a handover needs its own demotion' '55006: another command has undone the demotion' "$(hand_over 1 1)"
check 'a handover can be repeated' '' "$(hand_over "$final" 1)$(hand_over "$final" 1)"
check 'a second standby' '55000: cannot switch over, because another cluster may have been promoted' "$(hand_over "$final" 2)"
ends 0 '"replaced":true' standby demote --json
ends 5 'a standby may have been promoted' standby cancel
ends 0 'generation  3' standby cancel --force
check 'the marker of an earlier generation' '' "$(on 1 "CALL cairn_set_role('replaced', '1')")"
check 'a reinstated cluster' 62 "$(on 2 'INSERT INTO t VALUES (62) RETURNING id')"
stop_node 3
eventually is_down
check 'a node is down' '55000: cannot demote the cluster while its node 3 is down' "$(demote)"
end_rounds
