#!/bin/sh
# Moves a pgbench database into three nodes under load, and kills cairnctl once in each step.
# Reports the lag, the standstill and the lost writes.
#
#   import_postgres.sh [--build DIR] [--pgbin DIR] [--scale 100] [--rate 1000] [--seconds 10] [--jobs 2]
build=build scale=100 rate=1000 seconds=10 jobs=2
while [ $# -gt 0 ]; do
    case $1 in
    --build) build=$2 ;;
    --pgbin) export PGBIN="$2" ;;
    --scale) scale=$2 ;;
    --rate) rate=$2 ;;
    --seconds) seconds=$2 ;;
    --jobs) jobs=$2 ;;
    *) sed -n '2,5p' "$0" && exit 2 ;;
    esac
    shift 2
done
. "$(dirname "$0")/../cluster/support/common.sh"
. "$(dirname "$0")/../cluster/support/postgres_source.sh"
start_cluster "$build"
start_postgres 'shared_buffers = 1GB' 'max_wal_size = 8GB'
sql "$SOURCE" -c 'CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app; SHOW server_version'
pgbench -q -i -s "$scale" "$SOURCE?user=app" || exit 1
sql "$SOURCE" -c 'ALTER TABLE pgbench_history REPLICA IDENTITY FULL'
# This gives the index step something to do.
sql "$SOURCE" -c 'ALTER TABLE pgbench_accounts ADD FOREIGN KEY (bid) REFERENCES pgbench_branches'

# The application shares the machine, so it sends pgbench's TPC-B transaction in one round trip.
pgbench --show-script=tpcb-like 2>&1 | sed 's/^BEGIN;/\\startpipeline\n&/; s/^END;/&\n\\endpipeline/' >"$DIR/script"
started=$(date +%s)
pgbench -n -M prepared -t 1 -s "$scale" -f "$DIR/script" -l --log-prefix "$DIR/acked" "$SOURCE?user=app" >/dev/null || exit 1
# The application reconnects until the switch, and logs each acknowledged transaction.
while [ ! -e "$DIR/switched" ]; do
    pgbench -n -M prepared -c 4 -R "$rate" -T 86400 -s "$scale" -f "$DIR/script" -l --log-prefix "$DIR/acked" \
        "$SOURCE?user=app" >/dev/null 2>&1
    sleep 0.1
done &
export LOAD_PID=$!

highest_lag() { awk '$4 == "lag" && $5 > ms { ms = $5 } END { print ms == "" ? "not sampled" : ms " ms" }'; }
end_run() {
    kill_import
    cat "$DIR/said"
    ! grep -q '^cairnctl' "$DIR/said" || exit 1
    sed -n '/^verify/,/are equal/p' "$DIR/said" >>"$DIR/verifying"
    echo "-- killed in $1 after $(($(date +%s) - started)) s"
}
for step in check schema publish copy follow index verify; do
    start_import --once --jobs "$jobs"
    await_step "$step"
    [ "$step" != copy ] || sleep "$((scale * 3))e-2"
    end_run "$step"
done
start_import
await_step ready
sleep "$seconds"
end_run ready
lag=$(sed '1,/^ready/d' "$DIR/said" | highest_lag)

first_write="[ -e $DIR/switched ] || { psql -Xq $(node_url 1) -c 'UPDATE pgbench_branches SET filler = filler' &&
    date +%s.%N >$DIR/switched; }"
for step in cutover pause; do
    start_import --cutover --on-switch "$first_write; kill -KILL \$PPID"
    await_step "$step"
    end_run "$step"
done
status import "$SOURCE" --cutover --on-switch "$first_write; kill -KILL \$PPID"
status import "$SOURCE" --cutover --on-switch "$first_write" || exit 1
wait "$LOAD_PID"
LOAD_PID=

for table in accounts branches tellers history; do
    query="SELECT count(*), sum(hashtextextended(t::text, 0)) FROM pgbench_$table t"
    check "$table" "$(sql "$SOURCE" -c "$query")" "$(sql "$(node_url 1)" -c "$query")"
done
check slots '' "$(sql "$SOURCE" -c 'TABLE pg_replication_slots')"
echo "highest lag: $lag; during the verification: $(highest_lag <"$DIR/verifying")"
cat "$DIR"/acked.* | awk -v switched="$(cat "$DIR/switched")" \
    -v found="$(sql "$(node_url 1)" -c 'SELECT count(*) FROM pgbench_history')" '
    { at = $5 + $6 / 1e6; if (at > last) last = at; if (!first || at < first) first = at }
    END {
        printf "standstill: %d ms from the last commit in PostgreSQL to the first in Cairn\n", (switched - last) * 1000
        printf "acknowledged: %d (%d per second); in Cairn: %d; lost: %d\n", NR, NR / (last - first), found, (NR > found ? NR - found : 0)
        exit NR > found
    }'
check 'no lost writes' 0 $?
end_rounds
