#!/bin/sh
# A consumer misses no row unnoticed. An LSN never stands for two states, and a table with rows has
# a block to copy.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
on() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }
create() { on "$1" "SELECT lsn FROM pg_create_logical_replication_slot('$2', 'test_decoding')"; }
current() { on 1 "SELECT pg_current_wal_lsn() + ${1:-0}"; }
starts_above() { on 2 "SELECT restart_lsn > '$1' FROM pg_replication_slots WHERE slot_name = 'feed'"; }

on 1 'CREATE TABLE t (id int PRIMARY KEY) WITH (tablets = 3)'
BLOCKS="SELECT pg_relation_size('t') > 0, pg_relation_size('t') % 8192"
check 'an empty table under its own lock' 'f|0' "$(on 1 "BEGIN; LOCK t; $BLOCKS; COMMIT")"
check 'a table right after its load' 't|0' "$(sql "$(node_url 2)" -c 'INSERT INTO t SELECT generate_series(-9, 0)' -c "$BLOCKS")"

create 2 second >/dev/null &
creator=$!
create 1 feed >/dev/null
wait "$creator"
check 'concurrent slots cause one jump' '2|t' "$(on 3 "SELECT count(*), bool_and(pg_current_wal_lsn() - restart_lsn < 10000)
    FROM pg_replication_slots WHERE wal_status = 'reserved'")"
on 1 "SELECT FROM pg_drop_replication_slot('second')"

on 1 'CREATE DATABASE other'
for company in alone beside; do
    stored=$(current)
    on 1 "SELECT FROM pg_drop_replication_slot('feed')"
    create 3 feed >/dev/null
    check "a slot that is created again, $company" t "$(starts_above "$stored")"
    check 'the old position is refused' 'ERROR:  55000' "$(on 1 "SELECT pg_replication_slot_advance('feed', '$stored')")"
    sql "$(node_url 1)" -c '\c other' -c "SELECT FROM pg_create_logical_replication_slot('$company', 'pgoutput')"
done

receive() { pg_recvlogical -d "$(node_url 2)" -S feed --start -n -f - -I "$1" -E "$2" 2>&1; }
check 'a double holds an LSN' t "$(on 1 "SELECT pg_current_wal_lsn() - '0/0' < 2 ^ 53")"
foreign=$(current 100000)
check 'a start beyond the end' 1 "$(receive "$foreign" "$(current)" | grep -c 'is ahead of')"
on 1 "SELECT FROM pg_logical_emit_message(true, 'filler', repeat('x', 200000))"
check 'the same start after more writes' 1 "$(receive "$foreign" "$(current)" | grep -c 'was ahead of')"
check 'a start just after the end' '' "$(receive "$(current 1)" "$(current)")"

ends 0 'as of' backup create "$DIR/backup" --pace 100
on 1 'INSERT INTO t SELECT generate_series(1, 1000)'
stored=$(current)
stop_cluster
rm -r "$DIR/nodes"
start_cluster "$1"
ends 0 'restored as of' restore "$DIR/backup"
create 1 feed >/dev/null
check 'a slot of a restored cluster' t "$(starts_above "$stored")"
on 1 'INSERT INTO t VALUES (1)'
check 'its stream skips nothing' 1 "$(receive "$stored" "$(current)" | grep -c INSERT)"
end_rounds
