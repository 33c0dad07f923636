#!/bin/sh
# One database or one table comes back in a running cluster, and pg_dump finds no difference.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/dump.sh"
use_ram_disk
start_cluster "$1"
BAK=$DIR/backup
url() { node_url 1 | sed "s|/cairn\$|/$1|"; }
ask() { sql -v VERBOSITY=sqlstate "$(url "$1")" -c "$2" 2>&1; }
# The order of the rows depends on the OIDs in their keys.
dump() { pg_dump "$(url "$1")" 2>&1 | canonical_dump; }
is_whole() {
    check "$1" '' "$(dump "$2" | diff "$DIR/before" -)"
    ends 0 'findings: 0, skipped: 0' check --database "$2"
}
said() { check "the output has: $1" 1 "$(grep -cF "$1" "$DIR/said" || cat "$DIR/said")"; }
table() { text=$1 && shift && ends 0 "$text" restore "$BAK" --database shop --table "$@"; }

sql "$(node_url 1)" -f tests/cluster/backup/backups/shop.sql >/dev/null || exit 1
ends 0 'whole as of' backup create "$BAK" --pace 100
dump shop >"$DIR/before"

ends 2 'requires --table or --database' restore "$BAK" --as copy
ends 2 'requires "--table"' restore "$BAK" --complete
ends 5 'has no database "none"' restore "$BAK" --database none --as copy
ends 5 'already exists' restore "$BAK" --database shop --as shop
ends 0 'would restore database copy' restore "$BAK" --database shop --as copy --dry-run
ends 0 'restored database copy' restore "$BAK" --database shop --as copy --jobs 3
is_whole 'a copy of a database' copy
check 'its settings' '7MB|9s' "$(sql "$(url copy | sed s/cairn@/clerk@/)" -c "SELECT current_setting('work_mem'), current_setting('lock_timeout')")"
check 'OIDs in keys and values' t "$(ask copy "SELECT p = '(paid,item)'::pair FROM named WHERE (r, s, word) = ('customer'::regclass, '{paid}', 'a')")"
ends 0 'restored database first' restore "$BAK" --database cairn --as first
check 'a copy of the initial database' 1 "$(ask first 'CREATE TABLE t AS SELECT 1; TABLE t')"

ask shop 'DROP TABLE orders, event CASCADE' >/dev/null
table ': 9 rows, keys and indexes; complete' orders
table '"tables":4,"rows":20,"dry_run":false,"notes":[]' event --as public.event --json
is_whole 'dropped tables' shop
check 'an insert' '10|10|14|new!' "$(ask shop 'SET ROLE clerk; INSERT INTO orders (customer, amount) VALUES (1, 7) RETURNING id, number, doubled, note')"
check 'the outgoing key' 'ERROR:  23503' "$(ask shop 'DELETE FROM customer WHERE id = 2')"
check 'the incoming key' 2 "$(ask shop 'DELETE FROM orders WHERE id = 1; TABLE item')"

table 'left out: trigger "stamped"' event --as bare
check 'bare partitions' 'bare_1|9 bare_later_0|11' "$(ask shop 'SELECT tableoid::regclass::text, count(*) FROM bare GROUP BY 1 ORDER BY 1' | xargs)"
table '; complete' event --as twin --complete
check 'a twin has its own sequence' '21|x!|21' "$(ask shop "INSERT INTO twin (day, note) VALUES (50, 'x') RETURNING id, note, nextval('event_id_seq')")"
ask shop 'DROP TABLE twin, bare, event_1'
ends 5 '  - the attachment as a partition of "event"' restore "$BAK" --database shop --table event_1
table 'left out: the attachment as a partition of "event"' event_1 --accept-loss
check 'a partition can be attached' 20 "$(ask shop 'ALTER TABLE event ATTACH PARTITION event_1 FOR VALUES FROM (0) TO (10); SELECT count(*) FROM event')"

ask shop 'DROP TABLE orders CASCADE; DROP FUNCTION stamp, allowed CASCADE; DELETE FROM customer WHERE id = 2; DROP TABLE item' >/dev/null
ends 5 '  - trigger "stamped" of "orders"' restore "$BAK" --database shop --table orders
check 'the refusal has changed nothing' t "$(ask shop "SELECT to_regclass('orders') IS NULL")"
table 'complete except as noted above' orders --accept-loss
said 'left out: trigger "stamped" of "orders", because "stamp" is missing'
said 'left out: foreign key "item_order_id_fkey" of "item"'
said 'NOT VALID: foreign key "orders_customer_fkey"'
check 'a missing restrictive policy reveals nothing' 0 "$(ask shop 'SET ROLE clerk; SELECT count(*) FROM orders')"
table '"notes":[]' item --complete --json
check 'a key between two restored tables' 'ERROR:  23503' "$(ask shop 'INSERT INTO item VALUES (99)')"

ask cairn 'CREATE DATABASE guarded' >/dev/null
sql "$(url guarded)" -c 'CREATE ROLE limited; CREATE ROLE team IN ROLE limited; CREATE ROLE temp IN ROLE team;
    CREATE TABLE t AS SELECT generate_series(1, 2) AS id; GRANT SELECT ON t TO temp; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
    CREATE POLICY open ON t USING (true); CREATE POLICY first ON t AS RESTRICTIVE TO limited USING (id = 1)' || exit 1
ends 0 'whole as of' backup create "$DIR/guarded" --pace 100
ask guarded 'DROP TABLE t; DROP ROLE temp' >/dev/null
ends 5 'policy "first" on role "temp"' restore "$DIR/guarded" --database guarded --table t

stop_cluster
mv "$DIR/nodes" "$DIR/source"
NODES=1 OPTIMIZATIONS=restore_staged_indexes=off start_cluster "$1"
ask cairn 'CREATE ROLE stranger; CREATE TABLE t (i serial PRIMARY KEY); CREATE ROLE clerk'
ends 0 'created: missing role "keeper"' restore "$BAK" --database shop --as shop
is_whole 'a database in another cluster' shop
check 'its default privileges' t "$(ask shop "SET ROLE keeper; CREATE TABLE t (); SELECT has_table_privilege('clerk', 't', 'SELECT')")"
ends 5 'policy "first" on role "temp", which is not a member of "limited"' restore "$DIR/guarded" --database guarded --as guarded
ask cairn 'CREATE ROLE limited; CREATE ROLE temp'
ends 5 'policy "first" on role "temp"' restore "$DIR/guarded" --database guarded --as guarded
ask cairn 'GRANT limited TO temp; ALTER ROLE temp BYPASSRLS'
ends 5 'on role "temp", which has BYPASSRLS here' restore "$DIR/guarded" --database guarded --as guarded
ask cairn 'ALTER ROLE temp NOBYPASSRLS'
ends 0 'restored database' restore "$DIR/guarded" --database guarded --as guarded
check 'the restrictive policy applies' 1 "$(ask guarded 'SET ROLE temp; SELECT count(*) FROM t')"
end_rounds
