#!/bin/sh
# Splits, moves and merges tablets by hand, through different nodes.
. "$(dirname "$0")/../support/common.sh"
SETTINGS='tablet_size_max = 0' start_cluster "$1"

sqlstate() { sql "$(node_url 1)" -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed -n 's/^ERROR: *//p'; }
check_rows() {
    for n in 1 2 3; do
        check "$1, through node $n" '100|5050|11' \
            "$(q "SELECT count(*), sum(id), (SELECT count(*) FROM t WHERE name >= 'n5' AND name < 'n6') FROM t" "$n")"
    done
}

q "CREATE TABLE t (id int PRIMARY KEY, name text); CREATE INDEX by_name ON t (name DESC);
    INSERT INTO t SELECT g, 'n' || g FROM generate_series(1, 100) g;
    CREATE VIEW v AS SELECT 1; CREATE TABLE heap (a int); CREATE ROLE tenant"

check 'a table splits' t "$(q "SELECT cairn_tablet_split('t', '{50}')")"
check 'another node knows the bound' f "$(q "SELECT cairn_tablet_split('t_pkey', '{50}')" 2)"
check 'an index splits' t "$(q "SELECT cairn_tablet_split('by_name', '{n55}')" 3)"
q "SELECT cairn_tablet_move('t', '{}', 2), cairn_tablet_move('t', '{50}', 2), cairn_tablet_move('by_name', '{}', 2)" >/dev/null
check 'tablets move' 't|t' "$(q "SELECT cairn_tablet_move('t', '{70}', 3), cairn_tablet_move('by_name', '{}', 4)" 2)"
check 'the bound belongs to the later tablet' 'f|f' \
    "$(q "SELECT cairn_tablet_move('t', '{49}', 2), cairn_tablet_move('t', '{50}', 3)" 3)"
check_rows 'after the moves'

check 'a locked tablet stays' 55006 "$(sqlstate "SELECT FROM t WHERE id = 60 FOR UPDATE; SELECT cairn_tablet_move('t', '{60}', 4)")"
check 'only a bound is removed' 'f|f' "$(q "SELECT cairn_tablet_merge('t', '{51}'), cairn_tablet_merge('t', '{}')")"
check 'tablets of two groups merge' 't|f' "$(q "SELECT cairn_tablet_merge('t', '{50}'), cairn_tablet_move('t', '{99}', 2)")"
check_rows 'after the merge'

q 'CREATE TABLE other AS SELECT 1 AS n' >/dev/null
q "SELECT cairn_tablet_move('other', '{}', 3)" >/dev/null
check 'a move fails no SERIALIZABLE reader of another table in the target' '1 t 1' "$(sql "$(node_url 1)" \
    -c 'BEGIN ISOLATION LEVEL SERIALIZABLE' -c 'TABLE other' \
    -c "\\! psql -XqAt $(node_url 2) -c 'UPDATE other SET n = 2' -c \"SELECT cairn_tablet_move('t', '{}', 3)\"" \
    -c 'TABLE other' -c COMMIT 2>&1 | paste -sd ' ')"

check 'a superuser is needed' 42501 "$(sqlstate "SET ROLE tenant; SELECT cairn_tablet_split('t', '{1}')")"
check 'a view has no tablets' 42809 "$(sqlstate "SELECT cairn_tablet_split('v', '{1}')")"
check 'a temporary table stays' 42809 "$(sqlstate "CREATE TEMP TABLE x (); SELECT cairn_tablet_move('x', '{}', 3)")"
check 'an uncommitted table stays' 55006 "$(sqlstate "CREATE TABLE x (); SELECT cairn_tablet_move('x', '{}', 3)")"
check 'a value has the type of its column' 22P02 "$(sqlstate "SELECT cairn_tablet_split('t', '{x}')")"
check 'a key has no further values' 22023 "$(sqlstate "SELECT cairn_tablet_split('t', '{1,2}')")"
check 'a row ID cannot be named' 22023 "$(sqlstate "SELECT cairn_tablet_split('heap', '{1}')")"
for group in -1 1 700; do
    check "group $group is refused" 22023 "$(sqlstate "SELECT cairn_tablet_move('t', '{}', $group)")"
done
end_rounds
