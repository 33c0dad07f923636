#!/bin/sh
# A statement that covers many tables locks and changes them in batches (transactions.md, S33 and
# S34). Its round trips and WAL syncs do not grow with the tables, and its WAL bytes grow linearly.
. "$(dirname "$0")/../support/common.sh"
export OPTIMIZATIONS=normal
TABLES=200
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
wait_healthy
node=$(($(catalog_leader) % 3 + 1)) # Its requests for the catalog are round trips.
q() { sql_across_elections "$(node_url "$node")" -v VERBOSITY=sqlstate -c "$1" 2>&1 | without_progress; }
metric() {
    curl -s --noproxy '*' "http://$(node_http "$node")/metrics" |
        awk -v name="cairn_$1_total" 'index($1, name) == 1 { sum += $2 } END { printf "%d\n", sum }'
}
# each TEXT prints the text for every table, with its number in place of each &.
each() { seq "$TABLES" | sed "s/.*/$1/"; }
list() { each "$1" | paste -sd, -; }

# Every table would cost at least one sync or round trip without batches.
is_batched() {
    trips=$(metric sql_round_trips) syncs=$(metric log_syncs)
    check_silent "$1 succeeds" q "SET client_min_messages = warning; $2"
    trips=$(($(metric sql_round_trips) - trips)) syncs=$(($(metric log_syncs) - syncs))
    check "$1 takes few round trips ($trips) and syncs ($syncs)" 1 \
        $((trips < TABLES / 2 && syncs < TABLES / 2))
}

q "CREATE TABLE p (k int, id int, v int, PRIMARY KEY (k, id)) PARTITION BY LIST (k);
    $(each 'CREATE TABLE p& PARTITION OF p FOR VALUES IN (&);')
    INSERT INTO p SELECT i, i, i FROM generate_series(1, $TABLES) i;
    CREATE SCHEMA s; $(each 'CREATE TABLE s.t& (id int PRIMARY KEY); CREATE VIEW s.v& AS TABLE s.t&;')
    CREATE ROLE reader;
    CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER t BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION f()"

is_batched 'ADD COLUMN' 'ALTER TABLE p ADD a int'
is_batched 'a default' 'BEGIN ISOLATION LEVEL REPEATABLE READ; ALTER TABLE p ADD b int NOT NULL DEFAULT 2; COMMIT'
check 'the rows have the default' $((2 * TABLES)) "$(q 'SELECT sum(b) FROM p')"
is_batched 'DROP COLUMN' 'ALTER TABLE p DROP a'
is_batched 'SET DEFAULT' 'ALTER TABLE p ALTER v SET DEFAULT 10'
is_batched 'DISABLE TRIGGER' 'ALTER TABLE p DISABLE TRIGGER t'
is_batched 'a strong LOCK' 'BEGIN; LOCK p IN SHARE MODE; COMMIT'
is_batched 'a weak LOCK' "BEGIN; LOCK $(list 's.t&') IN ACCESS SHARE MODE; COMMIT"
is_batched 'GRANT' 'GRANT SELECT ON ALL TABLES IN SCHEMA s TO reader'
is_batched 'TRUNCATE' "TRUNCATE $(list 's.t&')"

check 'a rollback undoes the changes' "$TABLES|0" "$(q "BEGIN; SAVEPOINT a; TRUNCATE p; ALTER TABLE p ADD c int;
    ROLLBACK TO a; COMMIT; SELECT count(*), (SELECT count(*) FROM pg_attribute WHERE attname = 'c') FROM p")"
check 'a late failure undoes them too' "ERROR:  23514 $TABLES" \
    "$(q "ALTER TABLE p ADD c int, ADD CHECK (v < $TABLES)") $(q 'SELECT count(*) FROM p')"

# An entry that repeated the earlier locks would have more than 1,000 bytes on average.
bytes=$(metric log_appended_bytes)
q "BEGIN; $(each 'LOCK s.t&;') COMMIT"
bytes=$((($(metric log_appended_bytes) - bytes) / TABLES))
check "a single lock writes few bytes ($bytes)" 1 $((bytes < 600))

# While the statement waits for a table, it holds the earlier ones and none of the later ones.
is_waiting() { [ "$(q "SELECT count(*) > 0 FROM pg_stat_activity WHERE query LIKE '$1%' AND wait_event_type = 'Lock'")" = t ]; }
for mode in 'ACCESS SHARE' 'SHARE UPDATE EXCLUSIVE'; do
    feed 8 sql "$(node_url $((node % 3 + 1)))" >"$DIR/out" 2>&1
    holder=$!
    echo "BEGIN; LOCK p20 IN $mode MODE; SELECT 'locked';" >&8
    eventually grep . "$DIR/out"
    q "ALTER TABLE p ADD \"$mode\" int" >"$DIR/alter" &
    alter=$!
    eventually is_waiting 'ALTER TABLE p ADD'
    printf '%s\n' "LOCK p21, p$TABLES; COMMIT;" '\q' >&8
    wait "$holder" "$alter"
    check "the holder of $mode causes no deadlock" locked "$(cat "$DIR/out" "$DIR/alter")"
done

# A table that loses its name while the statement waits for an earlier one is not locked.
for statement in 'LOCK x, y' 'LOCK x, y IN ROW SHARE MODE' 'TRUNCATE x, y' 'DROP TABLE x, y'; do
    q 'CREATE TABLE x (); CREATE TABLE y ()'
    feed 8 sql "$(node_url $((node % 3 + 1)))" >"$DIR/out" 2>&1
    holder=$!
    echo "BEGIN; LOCK x; SELECT 'locked';" >&8
    eventually grep . "$DIR/out"
    q "BEGIN; $statement; SELECT count(*) FROM pg_locks
        WHERE pid = pg_backend_pid() AND relation = $(q "SELECT 'y'::regclass::oid"); ROLLBACK" >"$DIR/count" &
    waiter=$!
    eventually is_waiting "BEGIN; $statement"
    printf '%s\n' 'ALTER TABLE y RENAME TO z; CREATE TABLE y (); COMMIT;' '\q' >&8
    wait "$holder" "$waiter"
    check "$statement leaves a renamed table alone" 0 "$(cat "$DIR/count")"
    q 'DROP TABLE x, y, z'
done

check 'the catalog and the tablets agree' true "$(q "SELECT cairn_check()::json->>'ok'")"
is_batched 'DROP TABLE' 'DROP TABLE p'
is_batched 'DROP SCHEMA' 'DROP SCHEMA s CASCADE'
check_silent 'the names are free' q 'CREATE SCHEMA s; CREATE TABLE s.t7 (id int PRIMARY KEY); CREATE TABLE p7 ()'
end_rounds
