#!/bin/sh
# backup.sh BUILD_DIR: what backing up costs pgbench on three nodes. Under one run short slices take turns (alone, beside a first
# backup, beside an archive's round), so that whatever else the machine does meets all alike. SCALE=5 RUN_S=90 SLICE_S=0.4
. "$(dirname "$0")/../cluster/common.sh"
PATH=$PATH:/usr/lib/postgresql/15/bin
start_cluster "$1"
pgbench -i -q -s "${SCALE:-5}" "$(node_url 1)" 2>/dev/null || exit 1
timed() {
    began=$(date +%s%3N)
    echo "$(status "$@"); $(($(date +%s%3N) - began)) ms"
}
slice() { # NAME COMMAND...
    echo "$(date +%s.%6N) $1" >>"$DIR/events"
    shift
    timeout --foreground -s KILL "${SLICE_S:-0.4}" "$@" >/dev/null 2>&1
}
timed backup create "$DIR/paced"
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
