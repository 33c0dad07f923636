#!/bin/sh
# Tests how clients interact with the automatic resharding of a growing table. Clients can terminate
# it, it releases its locks in a deadlock, and it does not prevent DROP DATABASE.
. "$(dirname "$0")/../support/common.sh"
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},sustained_load_seconds=eager SETTINGS='tablet_size_max = 8' start_cluster "$1"
A=$(node_url 1)
SHOP=${A%/*}/shop
is_at_work() { sql "$A" -c "SELECT 1 / count(*) FROM pg_stat_activity WHERE query LIKE 'ALTER%'"; }
has_a_table() { sql "$SHOP" -c "SELECT 1 / count(*) FROM pg_locks WHERE mode = 'ShareUpdateExclusiveLock' AND granted"; }
has_ended_with() { grep -q "table_not_spread.* err=$1" "$DIR"/nodes/*.log; }

sql "$A" -c 'CREATE DATABASE shop' || exit 1
# A hashed table without an option is copied into ranges once it is large.
for table in a b c; do
    sql "$SHOP" -c "CREATE TABLE $table (v text) WITH (tablets = 2)" -c "ALTER TABLE $table RESET (tablets)" || exit 1
done
feed 3 sql "$SHOP" >"$DIR/user.out" 2>&1
echo "BEGIN; LOCK a, b, c IN ROW EXCLUSIVE MODE; SELECT 'locked';" >&3
eventually grep -q locked "$DIR/user.out"
for table in a b c; do
    sql "$SHOP" -c "INSERT INTO $table SELECT md5(i::text) FROM generate_series(1, 1000) i" || exit 1
done

eventually has_a_table
# While the job copies, its workers show the same query as its own session.
check 'terminated' t "$(sql "$SHOP" -c "SELECT pg_terminate_backend(pid) FROM pg_locks
    WHERE mode = 'ShareUpdateExclusiveLock' AND granted AND pid IN (SELECT pid FROM pg_stat_activity WHERE query LIKE 'ALTER%')")"
eventually has_ended_with 57P01

eventually has_a_table
echo "ANALYZE a, b, c; SELECT 'analyzed';" >&3
eventually grep -q 'analyzed\|ERROR' "$DIR/user.out"
check 'the client goes on' 'locked analyzed' "$(paste -sd ' ' "$DIR/user.out")"
eventually grep -Eq 'job_delayed.* err=(40P01|55P03)' "$DIR"/nodes/*.log
check_absent 'the job has not failed' 'table_not_spread.* err=(40P01|55P03)' cat "$DIR"/nodes/*.log

eventually is_at_work
sql "$A" -c 'DROP DATABASE shop' 2>"$DIR/drop.err" 3>&- &
drop=$!
eventually has_ended_with 57014
printf '%s\n' '\q' >&3 # The shell of the DROP DATABASE keeps a copy of the descriptor.
exec 3>&-
# Retry if the first DROP DATABASE reached its five-second timeout.
wait $drop || {
    grep 'is being accessed by other users' "$DIR/drop.err" &&
        record_retry 'DROP DATABASE, after its timeout' && sql "$A" -c 'DROP DATABASE shop'
}
check 'dropped' 0 $?
wait_healthy
round_is 'all nodes are up' $?
end_rounds
