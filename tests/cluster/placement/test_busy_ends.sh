#!/bin/sh
# The busy growing ends of unrelated tables move apart without a copy. One that keeps its node busy by
# itself is striped, and keeps its stripes when the load ends. The status says what prevents stripes.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},sustained_load_seconds=eager,group_full_tablets=normal
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 NODES=6 SETTINGS='rebalance_delay = 100
rebalance_cpu_percent = 100
tablet_size_max = 0' start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1" || exit 1; }
set_cluster() { q "ALTER SYSTEM SET $1" && q 'SELECT pg_reload_conf()' >/dev/null; }
reports() { status status | grep "$1"; }
has_shards() { [ "$(q "SELECT count(DISTINCT shard) FROM cairn_tablets WHERE relation = '$1'::regclass")" = "$2" ]; }
group_of_end() {
    q "SELECT group_id FROM cairn_tablets WHERE relation = '$1'::regclass ORDER BY range_number DESC LIMIT 1"
}

echo "INSERT INTO event VALUES ('');" >"$DIR/event"
echo "INSERT INTO visit VALUES ('');" >"$DIR/visit"

# Striping needs a node that is busy, and much busier than the others. The leader evaluates the filter
# of the search, which grows until it costs 4 ms of CPU time. That is 12% of a core on any machine.
cpu_ms() { awk -v hz="$(getconf CLK_TCK)" '{ print int(($14 + $15) * 1000 / hz) }' "/proc/$1/stat"; }
calibrate_search() {
    leader=$(node_pid "$(q "SELECT leader FROM cairn_tablets WHERE relation = 'event'::regclass AND range_number = 1")")
    for rows in 1250 2500 5000 10000 20000 40000 80000; do
        echo "SELECT n FROM event WHERE at = 'epoch' AND n <= $rows AND sha512(v) = 'none';" >"$DIR/search"
        before=$(cpu_ms "$leader")
        pgbench -n -M prepared -t 20 -f "$DIR/search" "$(node_url 1)" >/dev/null || exit 1
        [ $(($(cpu_ms "$leader") - before)) -lt 80 ] || break
    done
}

# run_until SCRIPTS COMMAND... runs the scripts through all nodes until the command succeeds.
run_until() {
    scripts=
    for script in $1; do scripts="$scripts -f $DIR/$script"; done
    shift
    clients=
    for n in 1 2 3 4 5 6; do
        # shellcheck disable=SC2086
        pgbench -n -M prepared -R 50 -T 600 $scripts "$(node_url $n)" >"$DIR/client$n" 2>&1 &
        clients="$clients $!"
    done
    STARTED="$STARTED $clients"
    eventually "$@"
    for pid in $clients; do kill -ALRM "$pid" && wait "$pid"; done # This ends pgbench as its time limit would.
    check 'no client was aborted' 0 "$(cat "$DIR"/client? | grep -ci 'error')"
}

q 'CREATE TABLE event (v bytea, at timestamptz DEFAULT now(), n float8 DEFAULT random(), PRIMARY KEY (at, n))'
q "INSERT INTO event SELECT substr(sha256(i::text::bytea), 17), 'epoch', i FROM generate_series(1, 80000) i"
q 'CREATE TABLE visit (LIKE event INCLUDING ALL)'
q "CREATE INDEX ON visit (v) WHERE v = 'rare'"
q VACUUM
for table in event visit; do
    q "SELECT FROM cairn_tablet_split('$table', '{1960-01-01}') s, cairn_tablet_move('$table', '{}', 3) m"
done
calibrate_search
set_cluster "tablet_size_max = '3MB'"

are_apart() { [ "$(group_of_end event)" != "$(group_of_end visit)" ]; }
set_cluster 'tablet_load_max = 20'
run_until 'event visit' are_apart
run_until visit reports 'public.visit .*: its growing end keeps group .* because its indexes'
check 'no table was copied' 0 "$(q 'SELECT count(*) FROM cairn_jobs')"

# The lock keeps the copy from ending before the status has shown it.
feed 3 sql "$(node_url 1)" >"$DIR/holder"
echo "BEGIN; LOCK event IN ACCESS SHARE MODE; SELECT 'locked';" >&3
eventually grep -q locked "$DIR/holder"
has_reported_copy() {
    status rebalance plan | tee -a "$DIR/plans"
    grep -q 'stripe cairn.public.event over 6 groups' "$DIR/plans" &&
        grep -Eq 'public.event .*: (table "event" is being copied|the copy waits)' "$DIR/plans"
}
is_striped() {
    if [ -z "$is_unlocked" ]; then
        has_reported_copy || return
        echo 'COMMIT;' >&3
        is_unlocked=1
    fi
    has_shards event 6
}
is_unlocked=
set_cluster 'rebalance_cpu_percent = 1'
run_until 'event@9 search' is_striped
exec 3>&-
check 'the old rows' 80000 "$(q "SELECT count(*) FROM event WHERE at = 'epoch'")"

# The controller examines the older table first.
set_cluster 'tablet_load_max = 20000'
set_cluster "tablet_merge_delay = '1s'"
q 'CREATE TABLE hashed (v int) WITH (tablets = 2); ALTER TABLE hashed RESET (tablets)'
eventually has_shards hashed 1
has_shards event 6
round_is 'a quiet table keeps its stripes' $?

q 'CREATE INDEX ON event (v) WHERE n < 0'
eventually has_shards event 1
end_rounds
