#!/bin/sh
# A pin holds for other partitions, and survives a crash, renames, and a backup.
. "$(dirname "$0")/../support/common.sh"
export NODES="${NODES:-1}"
FIXED_PLANS=1 start_cluster "$1"
plan() { sql "$(node_url "$NODES")" -c "EXPLAIN $1" | grep -v Lookup | grep -o 'using [a-z0-9_]*\|Plan Choice.*' | xargs; }
pins() { q "SELECT count(*) FROM cairn_stat_plan_changes WHERE status = 'pinned'"; }
plain() { echo "SELECT sum(v) FROM shown WHERE k < $1"; }
parts() { echo "SELECT sum(v) FROM p WHERE day BETWEEN $1 AND $2 AND k + 1 < $3"; }

q 'CREATE TABLE t (id int PRIMARY KEY, k int, v int); CREATE INDEX by_k ON t (k);
   INSERT INTO t SELECT g, g, g FROM generate_series(1, 5000) g; CREATE VIEW shown AS TABLE t;
   CREATE TABLE p (day int, k int, v int) PARTITION BY LIST (day); CREATE INDEX ON p ((k + 1));
   CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
   CREATE TABLE p2 (k int, v int, day int); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2);
   INSERT INTO p SELECT 1 + g % 2, g, g FROM generate_series(1, 10000) g'
q ANALYZE
check 'wide ranges use no index' '' "$(plan "$(plain 5000)")$(plan "$(parts 2 2 10000)")"
q "EXPLAIN (PIN) $(plain 3)" >/dev/null
q "EXPLAIN (PIN) $(parts 1 1 3)" >/dev/null
kill_node 1
eventually sh -c "! kill -0 $(node_pid 1) || grep -q zombie /proc/$(node_pid 1)/status"
start_node 1
wait_healthy
check 'a pin is durable when it is acknowledged' 2 "$(pins)"
check 'another partition' 'using p2_expr_idx Plan Choice: pinned' "$(plan "$(parts 2 2 10000)")"
check 'more partitions' 'using p1_expr_idx using p2_expr_idx Plan Choice: pinned' "$(plan "$(parts 1 2 10000)")"
q 'ALTER INDEX by_k RENAME TO renamed; ALTER TABLE t RENAME k TO j; ALTER TABLE t RENAME TO u'
check 'renames' 'using renamed Plan Choice: pinned' "$(plan "$(plain 5000)")"
q 'CREATE INDEX rebuilt ON u (j); DROP INDEX renamed'
check 'a rebuilt index' 'using rebuilt Plan Choice: pinned' "$(plan "$(plain 5000)")"

q 'CREATE DATABASE other'
sql "$(node_url 1)" -c '\c other' -c 'CREATE TABLE t (k int)' -c 'EXPLAIN (PIN) TABLE t' >/dev/null
q 'CREATE DATABASE copied TEMPLATE other'
check 'a pin is copied and dropped with its database' '4 3' "$(pins) $(q 'DROP DATABASE other WITH (FORCE)')$(pins)"

ends 0 'whole as of' backup create "$DIR/backup" --pace 100
stop_cluster
rm -rf "$DIR/nodes"
FIXED_PLANS=1 start_cluster "$BUILD"
ends 0 'restored as of' restore "$DIR/backup"
check 'a restored pin' 'using rebuilt Plan Choice: pinned' "$(plan "$(plain 5000)")"
q "EXPLAIN (UNPIN) $(plain 1)" >/dev/null
check 'it can be removed' 2 "$(pins)"
check 'a pin is not a setting or a dependency' '0|0' \
    "$(q 'SELECT (SELECT count(*) FROM pg_db_role_setting), count(*) FROM pg_depend WHERE classid = 9001')"
for level in 'READ COMMITTED' SERIALIZABLE 'SERIALIZABLE DEFERRABLE'; do
    read_only() { sql "$(node_url 1)" -c "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL $level READ ONLY" -c "$1" 2>&1 | grep ERROR; }
    check "a read-only session pins under $level" 3 "$(read_only "EXPLAIN (PIN) $(plain 3)")$(pins)"
    check 'and unpins' 2 "$(read_only "EXPLAIN (UNPIN) $(plain 3)")$(pins)"
done
end_rounds
