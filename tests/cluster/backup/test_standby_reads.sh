#!/bin/sh
# A client finds its write through every node of a standby once that shows the write's LSN. The
# standby follows a change of the key, and lets a report run until a promotion needs its table.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200,standby_query_wait_ms=2000}"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
start_site 4
DEST=$DIR/archive
KEY=file:$DIR/key
change() { check "$1" '' "$(on 4 "$1")"; }
write_keys() { (umask 077 && printf '%064d\n' "$@" >"$DIR/key"); }
current() { on "$1" 'SELECT pg_current_wal_lsn()'; }
read_at() { # NODE LSN SQL
    on "$1" "SET statement_timeout = '90s'; DO \$\$ BEGIN
        WHILE pg_last_wal_replay_lsn() >= '$2' IS NOT TRUE LOOP PERFORM pg_sleep(0.005); END LOOP; END \$\$; $3"
}
read_own_writes() { # NAME
    for node in 1 2 3; do
        count=$(on 4 'INSERT INTO events VALUES (1); SELECT count(*) FROM events')
        check "$1, through node $node" "$count" "$(read_at $node "$(current 4)" 'SELECT count(*) FROM events')"
    done
}

change 'CREATE TABLE events (day int) PARTITION BY LIST (day); CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1)'
early=$(current 4)
write_keys 1
at 4 0 'continuous=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --key "$KEY" --wait
at 1 0 'applied up to' standby follow "$DEST" --key "$KEY" --wait

# ---- positions ----
check 'an LSN from before the archive' 0 "$(read_at 2 "$early" 'SELECT count(*) FROM events')"
read_own_writes 'a write'
change 'CREATE TABLE events_2 (day int)'
check 'a new table' 0 "$(read_at 3 "$(current 4)" '' && on 2 'SELECT count(*) FROM events_2')"
check 'the other functions' 't|' "$(on 3 'SELECT pg_current_wal_lsn() = pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn()')"
check 'a slot' feed "$(on 4 "SELECT slot_name FROM pg_create_logical_replication_slot('feed', 'test_decoding')")"
read_own_writes 'a captured write'

# ---- a new key ----
write_keys 2 1
stop_node 4
start_site 4
read_own_writes 'a write with the new key'
check 'the new key causes no error' 0 "$(cat "$DIR"/nodes/n[123].log | grep -ac 'another key')"

# ---- a restored cluster, and a standby of the standby ----
archived=$(on 1 'SELECT pg_last_wal_replay_lsn()')
start_site 5
at 5 0 restored restore "$DEST" --key "$KEY"
check 'a restored cluster' 't|' "$(on 5 "SELECT pg_current_wal_lsn() > '$archived', pg_last_wal_replay_lsn()")"
stop_node 5
start_site 6
at 1 0 'continuous=on' backup schedule "$DIR/relay" --continuous --with-indexes --pace 100 --wait
at 6 0 'applied up to' standby follow "$DIR/relay" --wait
change 'INSERT INTO events_2 VALUES (2)'
check 'a standby of the standby' 2 "$(read_at 6 "$(current 4)" 'TABLE events_2')"

# ---- a promotion with --now gives up the step that waits for a report ----
is_reporting() { holds "$1" "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"; }
start_report() {
    on "$1" 'BEGIN; SELECT count(*) FROM events; SELECT pg_sleep(600)' >"$DIR/report$1" &
    report=$!
    eventually is_reporting "$1"
}
change 'ALTER SYSTEM SET max_standby_archive_delay = -1'
eventually holds 6 "SELECT current_setting('max_standby_archive_delay') = '-1'"
start_report 6
change 'TRUNCATE events'
eventually holds 6 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted'
check 'the end of the second archive' '' "$(on 1 'ALTER SYSTEM RESET backup_schedule')"
at 6 0 'promoted to generation 2' standby promote --now
check 'the table of that step' 9 "$(on 6 "SET statement_timeout = '90s'; SELECT count(*) FROM events")"
on 6 "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'" >/dev/null
wait "$report"
stop_node 6

# ---- a report ----
start_report 2
change 'ALTER TABLE events ATTACH PARTITION events_2 FOR VALUES IN (2)'
attached=$(current 4)
eventually holds 1 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted'
sleep 3 # This is longer than standby_query_wait_ms.
check 'the report goes on' yes "$(is_reporting 2 && echo yes)"
check 'the LSN waits for it' f "$(on 3 "SELECT pg_last_wal_replay_lsn() >= '$attached'")"

# ---- a promotion ----
at 4 0 '' standby demote
last=$(current 4)
check 'the LSN of a demoted cluster' t "$(on 4 "SELECT '$last'::pg_lsn > '$attached'")"
at 1 0 'promoted to generation 2' standby promote
wait "$report"
check 'the promotion ends the report' 1 "$(grep -c 'conflict with recovery' "$DIR/report2")"
check 'LSNs continue' 't|t' "$(on 2 "SELECT pg_current_wal_lsn() > '$last', pg_last_wal_replay_lsn() >= '$attached'")"
end_rounds
