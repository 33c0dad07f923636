#!/bin/sh
# Tables are resharded, on request and automatically, while clients write. Rows, indexes and
# constraints are preserved, no statement fails, and a scan uses every node.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/hot_table.sh"
SETTINGS='tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1) B=$(node_url 2)
tablets_of() { status tablet ls "$1" --plain | cut -f 3 | sort -u | wc -l; }
state_of() { sql "$@" 2>&1 -v VERBOSITY=sqlstate | tail -n 1; }
digest() { sql "$B" -c "SELECT count(*), md5(string_agg(t::text, '' ORDER BY t::text)) FROM $1 t"; }

sql "$A" -c 'CREATE TABLE item (id int PRIMARY KEY, code text UNIQUE, gone int, price numeric(8,2))' \
    -c "INSERT INTO item SELECT i, 'c' || i, i, i % 97 FROM generate_series(1, 6000) i" \
    -c 'CREATE INDEX ON item (price DESC)' -c 'ALTER TABLE item DROP gone, ADD born int DEFAULT 7' \
    -c 'DELETE FROM item WHERE id % 10 = 0' -c 'CREATE TABLE part (item int REFERENCES item, n int)' \
    -c 'INSERT INTO part SELECT id, 1 FROM item, generate_series(1, 2) WHERE id < 50' || exit 1
items=$(digest item) parts=$(digest part)
for n in 5 2 1 4; do
    sql "$A" -c "ALTER TABLE item SET (tablets = $n)" -c "ALTER TABLE part SET (tablets = $n)"
    check "$n tablets" "$n $items $parts" "$(tablets_of item) $(digest item) $(digest part)"
done
check 'by its indexes' '41 56' "$(sql "$B" -c "SELECT id FROM item WHERE code = 'c41'" \
    -c 'SELECT count(*) FROM item WHERE price = 5' | paste -sd ' ')"
check 'unique' 'ERROR:  23505' "$(state_of "$B" -c "INSERT INTO item VALUES (0, 'c41')")"
check 'referred to' 'ERROR:  23503' "$(state_of "$B" -c 'DELETE FROM item WHERE id = 41')"
check 'the option' '{tablets=4}' "$(sql "$B" -c "SELECT reloptions FROM pg_class WHERE relname = 'item'")"
sql "$A" -c 'CREATE TABLE dumped (id int) WITH (tablets = 2)'
pg_dump --clean -t dumped "$A" | sql "$A" >/dev/null
check 'the option as a dump has it' 2 "$(tablets_of dumped)"
check 'out of bounds' 'ERROR:  22023' "$(state_of "$B" -c 'ALTER TABLE item SET (tablets = 0)')"
sql "$A" -c BEGIN -c 'SAVEPOINT s' -c 'ALTER TABLE item SET (tablets = 7)' -c 'DELETE FROM item WHERE id > 99' \
    -c 'ROLLBACK TO s' -c COMMIT
check 'taken back' "4 $items" "$(tablets_of item) $(digest item)"
sql "$A" -c BEGIN -c 'INSERT INTO item VALUES (-1)' -c 'ALTER TABLE item SET (tablets = 2)' -c COMMIT \
    -c BEGIN -c 'ALTER TABLE item SET (tablets = 3)' -c 'INSERT INTO item VALUES (-2)' -c COMMIT
check 'rows of the same transaction' '3 2' "$(tablets_of item) $(sql "$B" -c 'SELECT count(*) FROM item WHERE id < 0')"

# Resharding waits for an open transaction that uses the table, without blocking other sessions.
feed 3 sql "$B" >"$DIR/user.out"
echo 'BEGIN; DELETE FROM item WHERE id = -1 RETURNING id;' >&3
eventually grep -q 1 "$DIR/user.out"
check 'lock_timeout' 'ERROR:  55P03' "$(state_of "$A" -c "SET lock_timeout = 50" -c 'ALTER TABLE item SET (tablets = 6)')"
sql "$A" -c 'ALTER TABLE item SET (tablets = 6)' 3>&- &
alter=$!
eventually sql "$A" -c "SELECT 1 / count(*) FROM pg_stat_activity WHERE query LIKE 'ALTER%' AND state = 'active'"
sleep 0.5
sql "$B" -c 'DELETE FROM item WHERE id = -2'
echo 'COMMIT;' >&3
exec 3>&-
wait $alter
check 'what others did meanwhile' "0 6 $items" "$? $(tablets_of item) $(digest item)"

# Resharding survives the loss of every leader that is not on its own node. An open transaction keeps
# it from finishing meanwhile. Its node does not lead the table's first tablet.
reshard_under_new_leaders() {
    own=$(($(leader_of item) % 3 + 1)) G=$(node_url $own)
    feed 3 sql "$G" >"$DIR/user.out"
    echo "BEGIN; LOCK item IN ACCESS SHARE MODE; SELECT 'locked';" >&3
    eventually grep -q locked "$DIR/user.out"
    sql "$G" -c 'ALTER TABLE item SET (tablets = 5)' 3>&- 2>"$DIR/alter.err" &
    alter=$!
    eventually sql "$G" -c "SELECT 1 / count(*) FROM pg_locks WHERE relation = 'item'::regclass AND mode = 'AccessExclusiveLock'"
    for n in $((own % 3 + 1)) $(((own + 1) % 3 + 1)); do
        kill_node $n
        eventually sql "$G" -c "UPDATE item SET born = born WHERE id < 30"
        start_node $n 3>&-
        wait_healthy || exit 1
    done
    echo 'COMMIT;' >&3
    exec 3>&-
    wait $alter
}
# On a busy machine, the node's catalog lease can lapse and return through a restarted peer, which
# cannot tell whether it revoked the lease (transactions.md, S12). The commit must then be refused
# without effect. Only that case is tried again.
for _ in 1 2 3; do
    reshard_under_new_leaders
    result=$?
    cat "$DIR/alter.err"
    grep -q 'while the transaction held object locks' "$DIR/alter.err" || break
    check 'refused after the lease expired' "6 $items" "$(tablets_of item) $(digest item)"
    grep -aq 'event=statement_failed .*sqlstate=40001 .*ALTER TABLE' "$(node_store $own).log" || break
    record_retry 'resharding, after the catalog lease of its node expired'
done
check 'under new leaders' "0 5 $items" "$result $(tablets_of item) $(digest item)"
sql "$A" -c 'ALTER TABLE item SET (tablets = 6)'

make_tables
WRITERS=4 start_load
for change in 'spread SET (tablets = 1)' 'tally SET (tablets = 2)' 'spread SET (tablets = 8)'; do
    sql "$A" -c "ALTER TABLE $change"
    check "$change, under load" 0 $?
done
set_everywhere() {
    printf '%s\n' "$@" >>"$DIR/settings"
    kill -HUP "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
}
set_everywhere 'tablet_size_max = 8'
has_grown() { [ "$(status tablet ls acked --plain | cut -f 4 | sort -u | wc -l)" -gt 1 ]; }
eventually has_grown
stop_load
check 'what was ordered stays' '8 6' "$(tablets_of spread) $(tablets_of item)"
check_silent 'what has grown has no option' sql "$B" -c "SELECT reloptions FROM pg_class WHERE relname = 'acked'"
check_load
round_is 'what clients were told' $?

has_tablets() { [ "$(tablets_of "$1")" = "$2" ]; }
is_spread_by_reads() {
    read_often asked 'id = 1'
    has_tablets asked 3
}
sql "$A" -c 'CREATE TABLE asked (id int PRIMARY KEY)' -c 'INSERT INTO asked SELECT generate_series(1, 100)'
set_everywhere 'tablet_size_max = 512MB' 'tablet_load_max = 20' 'rebalance_delay = 500'
eventually is_spread_by_reads
sql "$A" -c 'ALTER TABLE item RESET (tablets)'
check 'nothing merges early' 6 "$(tablets_of item)"
set_everywhere 'tablet_load_max = 20000' 'tablet_merge_delay = 500'
eventually has_tablets asked 1
eventually has_tablets item 1
check 'merged' "5050 $items 8" "$(sql "$B" -c 'SELECT sum(id) FROM asked') $(digest item) $(tablets_of spread)"
end_rounds
