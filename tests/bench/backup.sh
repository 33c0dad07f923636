#!/bin/sh
# backup.sh BUILD_DIR measures how much a backup slows down pgbench on three nodes. An initial
# backup, and then continuous archiving, is suspended during every other time slice, so that other
# load on the machine affects both kinds of slices equally. Defaults: SCALE=5 RUN_S=90 SLICE_S=1
#
# BALLAST_MB adds a table with that many megabytes of random data. The backup is then also restored
# into one node and into five nodes, to a point in time between two commits.
. "$(dirname "$0")/../cluster/support/common.sh"
PATH=$PATH:/usr/lib/postgresql/15/bin
start_cluster "$1"
pgbench -i -q -s "${SCALE:-5}" "$(node_url 1)" 2>/dev/null || exit 1
digest() { sql "$(node_url 1)" -c 'SELECT count(*), sum(id), sum(length(v)), sum(get_byte(v, 7)) FROM ballast' -c 'TABLE marks'; }
if [ -n "${BALLAST_MB:-}" ]; then
    sql "$(node_url 1)" -c 'CREATE EXTENSION pgcrypto' -c 'CREATE TABLE marks (name text)' \
        -c 'CREATE TABLE ballast (id int PRIMARY KEY, v bytea) WITH (tablets = 12)'
    for from in $(seq 0 20000 $((BALLAST_MB * 1000 - 1))); do
        sql "$(node_url 1)" -c "INSERT INTO ballast SELECT $from + i, gen_random_bytes(1000) FROM generate_series(1, 20000) i" || exit 1
    done
fi
timed() {
    began=$(date +%s%3N)
    echo "$(status "$@"); $(($(date +%s%3N) - began)) ms"
}
mark() { echo "$(date +%s.%6N) $1" >>"$DIR/events"; }
# Runs `cairnctl backup SUBCOMMAND ARGUMENT...` until it ends or RUN_S seconds have passed.
in_turns() {
    rm -f "$DIR/events" "$DIR"/commits.*
    pgbench -n -N -M prepared -c 8 -T "${RUN_S:-90}" -l --log-prefix "$DIR/commits" "$(node_url 1)" >/dev/null &
    load=$!
    sleep 2
    "$BUILD/cairnctl" backup "$@" --url "$(node_http 1)" >/dev/null 2>&1 &
    job=$!
    while kill -0 $load 2>/dev/null && kill -STOP $job 2>/dev/null; do
        mark alone
        sleep "${SLICE_S:-1}"
        kill -CONT $job
        mark beside
        sleep "${SLICE_S:-1}"
    done
    kill -TERM $job 2>/dev/null
    wait $job $load 2>/dev/null
    awk '{ printf "%d.%06d\n", $5, $6 }' "$DIR"/commits.* | sort -n - "$DIR/events" | awk -v name="$1" '
        NF == 1 { commits++; next }
        kind == "alone" { alone = commits / ($1 - began) }
        kind == "beside" { n++; calm += alone; more = commits / ($1 - began) - alone; sum += more; squares += more ^ 2 }
        { kind = $2; began = $1; commits = 0 }
        END {
            percent = calm / n / 100
            printf "%-8s %d turns, %.0f tps alone, %+.1f %% beside it (standard error %.1f)\n", name, n, calm / n, sum / n / percent,
                sqrt((squares / n - (sum / n) ^ 2) / (n - 1)) / percent
        }'
}
in_turns create "$DIR/first"
rm -rf "$DIR/first"
timed backup create "$DIR/archive" --pace 100
in_turns archive "$DIR/archive" --every 1
http=$(node_http 1)
status backup ls "$DIR/archive"
timed restore "$DIR/archive" --table pgbench_accounts --as again
[ -n "${BALLAST_MB:-}" ] || exit 0

"$BUILD/cairnctl" backup archive "$DIR/archive" --url "$http" --every 1 --json >"$DIR/rounds" &
archive=$!
eventually grep -q as_of "$DIR/rounds"
sql "$(node_url 1)" -c "INSERT INTO marks VALUES ('first')"
wanted=$(digest)
sleep 1
moment=$(sql "$(node_url 1)" -c 'SELECT now()')
sleep 1
sql "$(node_url 1)" -c "INSERT INTO marks VALUES ('second')"
kill -TERM $archive
wait $archive
timed backup verify "$DIR/archive"
for n in 1 5; do
    stop_cluster
    rm -r "$DIR/nodes"
    NODES=$n start_cluster "$1"
    time=$(date +%s)
    "$BUILD/cairnctl" restore "$DIR/archive" --as-of "$moment" --url "$(node_http 1)"
    echo "into $n nodes: $(($(date +%s) - time)) s"
    check "restored into $n nodes" "$wanted" "$(digest)"
done
end_rounds
