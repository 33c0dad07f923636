#!/bin/sh
# backup.sh BUILD_DIR: what backing up costs pgbench on three nodes. Under one run short slices take turns (alone, beside a first
# backup, beside an archive's round), so that whatever else the machine does meets all alike. SCALE=5 RUN_S=90 SLICE_S=0.4
#
# With BALLAST_MB, so many random bytes lie in another table, and all is restored into one node and into five, as of a moment
# between two commits.
. "$(dirname "$0")/../cluster/common.sh"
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
slice() { # NAME COMMAND...
    echo "$(date +%s.%6N) $1" >>"$DIR/events"
    shift
    timeout --foreground -s KILL "${SLICE_S:-0.4}" "$@" >/dev/null 2>&1
}
[ -n "${BALLAST_MB:-}" ] || timed backup create "$DIR/paced"
timed backup create "$DIR/archive" --pace 100
http=$(node_http 1)
pgbench -n -N -M prepared -c 8 -T "${RUN_S:-90}" -l --log-prefix "$DIR/commits" "$(node_url 1)" >/dev/null &
while kill -0 $! 2>/dev/null; do
    slice alone sleep 60
    slice create "$BUILD/cairnctl" backup create "$DIR/first" --url "$http"
    slice archive "$BUILD/cairnctl" backup archive "$DIR/archive" --url "$http"
done
status backup ls "$DIR/archive"
timed restore "$DIR/archive" --table pgbench_accounts --as again
awk '{ printf "%d.%06d\n", $5, $6 }' "$DIR"/commits.* | sort -n - "$DIR/events" | awk '
    NF == 1 { commits++; next }
    kind {
        tps = commits / ($1 - began)
        if (kind == "alone") alone = tps
        n[kind]++; sum[kind] += tps; more[kind] += tps - alone; squares[kind] += (tps - alone) ^ 2
    }
    { kind = $2; began = $1; commits = 0 }
    END {
        percent = sum["alone"] / n["alone"] / 100
        for (k in n) printf "%-8s %.0f tps, %+.1f %% (standard error %.1f)\n", k, sum[k] / n[k], more[k] / n[k] / percent,
            sqrt((squares[k] / n[k] - (more[k] / n[k]) ^ 2) / (n[k] - 1)) / percent
    }' | sort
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
