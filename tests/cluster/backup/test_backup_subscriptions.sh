#!/bin/sh
# A restored or promoted subscriber continues from its position, or says that it cannot.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
use_ram_disk
NODES=1 start_cluster "$1"
await_rows() { eventually holds "$1" "SELECT array_agg(n ORDER BY n) = '{$2}' FROM log"; }
detach() {
    on "$1" 'ALTER SUBSCRIPTION feed DISABLE'
    eventually holds 4 'SELECT NOT bool_or(active) FROM pg_replication_slots'
}
attach() { # SITE [DATABASE]
    check 'the subscription waits' 1 "$(on "$1" "ALTER SUBSCRIPTION feed SET (slot_name = 'feed');
        ALTER SUBSCRIPTION feed ENABLE" "${2:-}" | grep -c 'waits for REFRESH')"
}
resume() { on "$1" 'ALTER SUBSCRIPTION feed REFRESH PUBLICATION WITH (copy_data = false)' "${2:-}"; }

# The table has no key, so a repeated change would show.
start_site 4
on 4 'CREATE TABLE log AS SELECT 1 AS n; CREATE PUBLICATION shop FOR TABLE log'
on 1 'CREATE TABLE ticks AS SELECT now() AS at; CREATE TABLE log (n int)'
on 1 "CREATE SUBSCRIPTION feed CONNECTION '$(node_url 4)' PUBLICATION shop" >/dev/null
await_rows 1 1
at 1 0 'whole as of' backup create "$DIR/early" --pace 100
at 1 0 'whole as of' backup create "$DIR/late" --pace 100
start_site 5
at 1 0 'continuous=on' backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait
at 5 0 'applied up to' standby follow "$DIR/archive" --wait
on 4 'INSERT INTO log VALUES (2)'
await_rows 1 1,2
detach 1
on 4 'INSERT INTO log VALUES (3)'
at 1 0 'whole as of' backup create "$DIR/late" --pace 100

start_site 6
at 6 0 restored restore "$DIR/late"
POSITION="SELECT pg_replication_origin_progress('pg_' || oid, true) FROM pg_subscription"
check 'a restore has the position' "$(on 1 "$POSITION")" "$(on 6 "$POSITION")"

await_applied 5 1
at 5 0 promoted standby promote
attach 5
check 'a promoted standby continues' '' "$(resume 5)"
await_rows 5 1,2,3
attach 6
check 'the slot is in use' 1 "$(resume 6 | grep -c 'in use on the publisher')"
eventually holds 4 "SELECT confirmed_flush_lsn > '$(on 6 "$POSITION")' FROM pg_replication_slots"
detach 5
check 'the slot has moved on' 1 "$(resume 6 | grep -c 'no longer has the changes')"

on 6 'TRUNCATE log'
check 'no second copy by default' 1 "$(on 6 'ALTER SUBSCRIPTION feed REFRESH PUBLICATION' | grep -c 'needs the option copy_data')"
on 6 'ALTER SUBSCRIPTION feed REFRESH PUBLICATION WITH (copy_data = true)'
on 4 'INSERT INTO log VALUES (4)'
await_rows 6 1,2,3,4
detach 6

at 6 0 restored restore "$DIR/early" --database cairn --as single
attach 6 single
check 'a single database has no position' 1 "$(resume 6 single | grep -c 'ERROR.*without a position')"
end_rounds
