#!/bin/sh
# add_node.sh BUILD_DIR measures the growth of a cluster from three nodes to four.
#
# It loads MB megabytes of incompressible rows, waits until splitting and compaction have ended, and
# starts a light load of reads and writes through node 1. It then adds a fourth node and waits for
# balance. The exit status is 1 if more than 1.2 times the new node's share was moved, a table was
# copied, a client got an error, or the 99th percentile of the latency rose by more than 50 ms.
#
# Defaults: MB=5000 RATE=100 (transactions per second) CALM_S=30 WAIT_S=3600 (for each phase). The
# disk needs about five times MB, because a table has three replicas, of which some move. For a
# small run, scale the tablets down too: MB=200 SETTINGS='tablet_size_max = 32MB'. A small group can
# move as its whole Raft log, which may be much larger than its files.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../cluster/support/common.sh"
PATH=$PATH:/usr/lib/postgresql/15/bin
MB=${MB:-5000} ROW_BYTES=4000 BATCH_ROWS=8000
ROWS=$((MB * 1000000 / ROW_BYTES))
SETTINGS="rebalance_delay = 3s
${SETTINGS:-}" start_cluster "$1"
A=$(node_url 1)

note() { echo "$(date +%T) $*" >&2; }
metric() { # NAME NODE...: prints the sum over the nodes
    name=$1
    shift
    for n; do curl -sf --noproxy '*' "http://$(node_http "$n")/metrics"; done |
        awk -v name="cairn_$name" '$1 == name || $1 == name "_total" { sum += $2; found = 1 } END { printf "%.0f\n", sum; exit !found }'
}
stored_bytes() { echo $(($(du -sb "$(node_store "$1")/sst" | cut -f 1) + $(metric memtable_bytes "$1"))); }
tablets() { status tablet ls --plain | cut -f 1-4 | sort; }
is_resharding() { [ "$(sql "$1" -c "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'ALTER TABLE%' AND state = 'active'")" != 0 ]; }
# Waits until the cluster is balanced, and neither its tablets nor its large files have changed for
# ten seconds.
await_quiet() {
    until=$(($(date +%s) + ${WAIT_S:-3600})) quiet=0 before=
    while [ $quiet -lt 5 ]; do
        [ "$(date +%s)" -lt $until ] || { note 'the cluster did not become quiet'; exit 1; }
        sleep 2
        state=$({ tablets; find "$DIR"/nodes/*/sst -type f -size +1M -printf '%p %s\n' 2>/dev/null | sort; } | cksum)
        if [ "$state" = "$before" ] && status status >/dev/null && status rebalance status >/dev/null && ! is_resharding "$A"; then
            quiet=$((quiet + 1))
        else
            quiet=0
        fi
        before=$state
    done
}

# Each row is another slice of a random megabyte, far from those of its neighbors. That is much
# cheaper than generating each row, and no block of a table file holds any bytes twice.
note "loading $ROWS rows"
sql "$A" -c 'CREATE TABLE wide (id int PRIMARY KEY, n int, payload bytea)' -c 'CREATE TABLE noise (bytes bytea)' \
    -c "INSERT INTO noise SELECT string_agg(decode(md5(i::text), 'hex'), '') FROM generate_series(1, 65536) i" || exit 1
for first in $(seq 1 $BATCH_ROWS "$ROWS"); do
    for attempt in 1 2 3 4 5; do # A batch can lose its locks while leaders are still being spread.
        sql "$A" -c "INSERT INTO wide SELECT i, 0, substring((SELECT bytes FROM noise) FROM (1 + i::bigint * 4099 % 1040000)::int FOR $ROW_BYTES)
            FROM generate_series($first, least($first + $BATCH_ROWS - 1, $ROWS)) i" && break
        [ $attempt -lt 5 ] || exit 1
    done
done
note 'waiting for resharding and compaction'
await_quiet

cat >"$DIR/light.sql" <<EOF
\\set id random(1, $ROWS)
SELECT n FROM wide WHERE id = :id;
\\set id random(1, $ROWS)
UPDATE wide SET n = n + 1 WHERE id = :id;
EOF
# Without --max-tries, each error is a failed transaction. Latencies count from the scheduled start.
pgbench -n -f "$DIR/light.sql" -M prepared -c 4 -R "${RATE:-100}" -T 86400 -l --log-prefix "$DIR/commits" "$A" >"$DIR/pgbench" 2>&1 &
LOAD_PID=$!
calm=$(($(date +%s) + 1))
sleep "${CALM_S:-30}"
stored=$(stored_bytes 1) elsewhere=$(metric replica_received_bytes 1 2 3) began=$(date +%s)

note 'adding node 4'
machine 4
start_node 4
has_moved() { sql "$(node_url 4)" -c 'SELECT 1' && status rebalance status --json | grep -q '"id":4,"copies":[1-9]'; }
eventually has_moved
until status rebalance status >/dev/null; do
    [ $(($(date +%s) - began)) -lt "${WAIT_S:-3600}" ] || { note 'the cluster did not become balanced'; exit 1; }
    sleep 1
done
ended=$(($(date +%s) + 1))
await_quiet
# A small group moves as log entries instead of files, so all that node 4 has received counts. That
# includes the light load and the heartbeats. The old nodes may also have exchanged replicas.
moved=$(($(metric rpc_bytes_received 4) + $(metric replica_received_bytes 1 2 3) - elsewhere))
kill -ALRM $LOAD_PID # SIGALRM makes pgbench finish normally.
wait $LOAD_PID
aborted=$? LOAD_PID=
[ $aborted -eq 0 ] || cat "$DIR/pgbench" >&2

p99() { # FROM TO
    awk -v from="$1" -v to="$2" '$5 >= from && $5 < to && $3 + 0 == $3 { print $3 }' "$DIR"/commits.* | sort -n |
        awk '{ us[NR] = $1 } END { printf "%.1f\n", us[int((NR * 99 + 99) / 100)] / 1000 }'
}
[ "$(sql "$A" -c "SELECT count(*) FROM cairn_jobs WHERE kind = 'reshard'")" = 0 ]
copied=$?
is_resharding "$A" && copied=1
awk -v stored="$stored" -v moved=$moved -v share="$(stored_bytes 4)" \
    -v reused="$(metric replica_reused_bytes 1 2 3 4)" -v seconds=$((ended - began)) -v copied=$copied -v aborted=$aborted \
    -v errors="$(awk '$3 + 0 != $3' "$DIR"/commits.* | wc -l)" -v before="$(p99 $calm "$began")" -v during="$(p99 "$began" $ended)" 'BEGIN {
    printf "stored on node 1 before  %10.1f MB\n", stored / 1e6
    printf "share of node 4          %10.1f MB\n", share / 1e6
    printf "moved                    %10.1f MB in %d s, %.2f times the share (%.1f MB reused)\n", moved / 1e6, seconds, moved / share, reused / 1e6
    printf "a table was copied       %10s\n", copied ? "yes" : "no"
    printf "client errors            %10d%s\n", errors, aborted ? " (and a client was aborted)" : ""
    printf "p99 before               %10.1f ms\n", before
    printf "p99 during the move      %10.1f ms\n", during
    exit moved > 1.2 * share || copied || errors || aborted || during > before + 50
}'
