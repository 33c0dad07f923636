#!/bin/sh
# A restore and a standby have the replication origins, with the positions that belong to their rows.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
. "$(dirname "$0")/../support/stores.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
use_ram_disk
unpack_store extensions
NODES=1 start_cluster "$1"
apply() {
    sql "$(node_url "$1")" -c "SELECT FROM pg_replication_origin_session_setup('copier')" \
        -c "SELECT FROM pg_replication_origin_xact_setup('$2', now()); INSERT INTO copied VALUES ('$2')" \
        -c 'SELECT FROM pg_replication_origin_session_reset()'
}
state_of() {
    on "$1" "SELECT string_agg(concat(roname, '=', pg_replication_origin_progress(roname, true)), ' ' ORDER BY roname),
        (SELECT max(lsn) FROM copied) FROM pg_replication_origin"
}
on 1 'CREATE TABLE ticks AS SELECT now() AS at; CREATE TABLE copied (lsn pg_lsn)'
apply 1 0/20
at 1 0 'whole as of' backup create "$DIR/manual" --pace 100

start_site 4
on 4 "SELECT FROM pg_replication_origin_create('own'), pg_replication_origin_create('other') b"
at 1 0 'continuous=on' backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait
at 4 0 'applied up to' standby follow "$DIR/archive" --wait
await_applied 4 1
check 'the standby gets the origin' 'copier=0/20|0/20' "$(state_of 4)"
check 'it cannot change origins' 1 "$(on 4 "SELECT pg_replication_origin_advance('copier', '0/1')" | grep -c 'during recovery')"

on 1 "SELECT FROM pg_create_logical_replication_slot('unread', 'test_decoding')"
on 1 "CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1 port=$PORT' PUBLICATION shop WITH (connect = false)" >/dev/null
feed=$(on 1 "SELECT 'pg_' || oid FROM pg_subscription")
on 1 "SELECT FROM pg_replication_origin_create('second')"
apply 1 0/30
moment=$(on 1 'SELECT now()')
await_applied 4 1
at 1 0 'whole as of' backup create "$DIR/manual" --pace 100
on 1 "SELECT FROM pg_replication_origin_drop('second')"
apply 1 0/40
await_applied 4 1
check 'the standby follows' "copier=0/40 $feed=|0/40" "$(state_of 4)"
at 1 0 'whole as of' backup create "$DIR/manual" --pace 100

start_site 5
at 5 0 restored restore "$DIR/archive" --as-of "$moment"
check 'a restore to a point in time' "copier=0/30 $feed= second=|0/30" "$(state_of 5)"
check 'it has no other rows of the table of jobs' '0|0' \
    "$(on 5 'SELECT (SELECT count(*) FROM pg_replication_slots), count(subslotname) FROM pg_subscription')"

start_site 6
on 6 "SELECT FROM pg_replication_origin_create('own'), pg_replication_origin_create('other') b"
at 6 0 restored restore "$DIR/manual"
check 'a restore of incremental backups' "copier=0/40 $feed=|0/40" "$(state_of 6)"

at 4 0 promoted standby promote
apply 4 0/50
check 'the origin continues after a promotion' "copier=0/50 $feed=|0/50" "$(state_of 4)"
end_rounds
