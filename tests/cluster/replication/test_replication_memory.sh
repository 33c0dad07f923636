#!/bin/sh
# The buffers of a sender count toward the node's memory, but no committed row blocks a slot for good.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 SETTINGS='node_mem_limit = 64MB' start_cluster "$1"
ask() { sql "$(node_url 1)" -v VERBOSITY=sqlstate -c "$1" 2>&1; }
shows() { [ "$(ask "$1")" = "$2" ]; }
receive() { pg_recvlogical -d "$(node_url 1)" -S "$1" --start -n -f - -E "$END" 2>&1; }
ask 'CREATE TABLE t (v bytea)'
for slot in stalled whole; do ask "SELECT FROM pg_create_logical_replication_slot('$slot', 'test_decoding')"; done
ROW="INSERT INTO t VALUES (repeat('x', 8000000)::bytea);"
check 'long rows are written' '' "$(ask "$ROW $ROW $ROW $ROW")"
END=$(ask 'SELECT pg_current_wal_lsn()')
LARGE="SELECT length(repeat('x', 3000000 + (random() * 0)::int))"
check 'a statement has room' 3000000 "$(ask "$LARGE")"
receive stalled | until [ -e "$DIR/go" ] || [ ! -d "$DIR" ]; do sleep 0.05; done &
eventually shows "$LARGE" 'ERROR:  53200'
touch "$DIR/go"
eventually shows 'SELECT count(*) FROM pg_replication_slots WHERE active' 0
check 'a single sender may exceed the limit' 4 "$(receive whole | grep -c INSERT)"
eventually shows "$LARGE" 3000000

ask "SELECT FROM pg_create_logical_replication_slot('polled', 'test_decoding')"
ask "INSERT INTO t SELECT repeat('x', 10000)::bytea FROM generate_series(1, 1000)"
poll() { ask "SET statement_mem_limit = '16MB'; SET temp_file_limit = $1; SELECT count(*) FROM $2"; }
GET="pg_logical_slot_get_changes('polled', NULL, 1)"
check 'a result in a select list spills' 1002 "$(poll -1 "(SELECT pg_logical_slot_peek_changes('polled', NULL, 1)) s")"
check 'a result that cannot spill' 'ERROR:  53400' "$(poll 100 "$GET")"
check 'a result spills in order' 1002 "$(poll -1 "(SELECT lsn, lag(lsn, 1, lsn) OVER () FROM $GET) s WHERE lsn >= lag")"
check 'it is consumed' 0 "$(poll -1 "$GET")"
end_rounds
