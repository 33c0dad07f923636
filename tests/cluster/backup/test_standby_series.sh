#!/bin/sh
# Random series of stops, kills, pauses, restarts, promotions and switchovers among three clusters.
# One client lists all sites, and one more keeps trying each site. Two clusters never both acknowledge
# writes. Only a killed or paused primary loses commits, and those are within the reported lag.
#
# SERIES is the number of series, SEED the seed of the first one, and EVENTS the length of each.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${SERIES:=2}" "${SEED:=1}" "${EVENTS:=4}" "${OPTIMIZATIONS:=backup_round_ms=1000}"
use_ram_disk
export NODES=1
start_cluster "$1"

# draw WORD... sets `drawn` to one of the words.
draw() {
    random=$(((random * 1103515245 + 12345) % 2147483648))
    shift $((random / 65536 % $#))
    drawn=$1
}
others() { printf '%s\n' 4 5 6 | grep -vx "$1"; }
follow() { at "$1" 0 'applied up to' standby follow "$RUN/archive.$primary" --wait ${2:+"$2"}; }
# The archive may still end with a file from before the promotion.
await_archive() {
    since=$(on "$primary" 'SELECT extract(epoch FROM clock_timestamp()) * 1e6')
    eventually holds "$primary" "SELECT (cairn_status() #>> '{backup,last_backup,time_us}')::int8 > $since"
}
has_more() { [ "$(wc -l <"$RUN/acked.all")" -gt "$1" ]; }
await_write() { eventually has_more $(($(wc -l <"$RUN/acked.all") + 1)); }

for _ in $(seq 10); do
    echo "INSERT INTO acked VALUES (gen_random_uuid()) RETURNING id,
        (SELECT generation FROM cairn_stat_standby), :PORT, extract(epoch FROM clock_timestamp());
        DO \$\$BEGIN PERFORM pg_sleep(0.1); END\$\$;"
done >"$DIR/writes"
start_client() {
    : >"$RUN/acked.$1"
    while [ -e "$RUN/running" ]; do
        psql -XqAt -v ON_ERROR_STOP=1 "$2" -f "$DIR/writes" >>"$RUN/acked.$1" 2>/dev/null || sleep 0.5
    done &
    clients="$clients $!"
}

begin_series() {
    RUN=$DIR/series primary=4 clients=
    mkdir "$RUN"
    touch "$RUN/running" "$RUN/losses"
    for n in 4 5 6; do
        start_site $n
        at $n 0 'with-indexes=on' backup schedule "$RUN/archive.$n" --continuous --with-indexes --pace 100 --wait
    done
    on 4 'CREATE TABLE acked (id uuid PRIMARY KEY); CREATE TABLE ticks AS SELECT now() AS at'
    for n in 5 6; do follow $n && await_applied $n 4; done
    for n in 4 5 6; do start_client $n "$(node_url $n)"; done
    start_client all "host=127.0.0.1,127.0.0.1,127.0.0.1 port=$(free_port 4),$(free_port 5),$(free_port 6)
        user=cairn dbname=cairn target_session_attrs=read-write connect_timeout=2"
}

interrupt() {
    case $2 in
    stop) stop_node "$1" ;;
    kill) kill_node "$1" && wait "$(node_pid "$1")" 2>/dev/null ;;
    pause)
        paused="$(node_pid "$1") $(cat "/proc/$(node_pid "$1")"/task/*/children)"
        # shellcheck disable=SC2086
        kill -STOP $paused
        ;;
    esac
}
resume() {
    # shellcheck disable=SC2086
    case $2 in
    stop | kill) start_site "$1" ;;
    pause) kill -CONT $paused ;;
    esac
}

# promote SITE FAULT
promote() {
    old=$primary primary=$1
    interrupt "$old" "$2"
    case $2 in kill | pause)
        on "$1" "SELECT 'loss', generation, extract(epoch FROM now()) - lag_seconds, extract(epoch FROM now())
            FROM cairn_stat_standby" >>"$RUN/losses"
        ;;
    esac
    at "$1" 0 'promoted to generation' standby promote
    resume "$old" "$2"
    at $((15 - old - primary)) 5 'has already been promoted' standby promote
    eventually holds "$old" "SELECT role = 'demoted' FROM cairn_stat_standby"
    await_archive

    # The other standby gets the lost commits from the old primary's archive. It may discard them
    # without --accept-loss only while it knows that the demoted cluster still has them.
    case $2 in kill | pause)
        eventually has_applied $((15 - old - primary)) "$(on "$old" 'SELECT clock_timestamp()')"
        ;;
    esac
    follow $((15 - old - primary))
    if [ "$2" = none ]; then follow "$old"; else follow "$old" --accept-loss; fi
}

switch_over() {
    old=$primary primary=$1
    at "$1" 0 'the old primary now follows' standby promote --from "$(node_http "$old")"
    await_archive
    follow $((15 - old - primary))
    await_applied "$old" "$primary"
}

run_event() {
    draw promote:none promote:stop promote:kill promote:pause switch restart:stop restart:kill
    event=$drawn
    # shellcheck disable=SC2046
    case $event in
    restart:*) draw 4 5 6 "$primary" ;;
    *) draw $(others "$primary") ;;
    esac
    echo "seed $seed: $event at site $drawn"

    case $event in
    promote:*) promote "$drawn" "${event#*:}" ;;
    switch) switch_over "$drawn" ;;
    restart:*) interrupt "$drawn" "${event#*:}"; resume "$drawn" "${event#*:}" ;;
    esac
}

end_series() {
    rm "$RUN/running"
    # shellcheck disable=SC2086
    wait $clients
    on "$primary" "SELECT 'present', id FROM acked" >"$RUN/present"
    LC_ALL=C sort -t '|' -k 4n "$RUN"/acked.* >"$RUN/acks"
    check "seed $seed: one writer at a time" '' "$(awk -F '|' '
        $2 < generation || ($2 == generation && $3 != port) { print }
        $2 > generation { generation = $2; port = $3 }' "$RUN/acks" | head -n 5)"

    # A write commits after its own time, and before the time of its client's next write.
    for client in 4 5 6 all; do
        check "seed $seed: the losses of client $client" '' "$(awk -F '|' '
            $1 == "present" { present[$2]; next }
            $1 == "loss" { from[$2] = $3; to[$2] = $4; next }
            lost && $4 < from[generation] { print lost }
            { lost = $1 in present ? "" : $0; generation = $2 }
            lost && $4 > to[$2] + 0 { print lost }' "$RUN/present" "$RUN/losses" "$RUN/acked.$client" | head -n 5)"
    done
    cut -d '|' -f 2 "$RUN/present" >"$RUN/ids"
    echo "seed $seed: $(wc -l <"$RUN/acks") writes were acknowledged, and $(grep -cvFf "$RUN/ids" "$RUN/acks") lost"

    [ "${failed:?}" -eq 0 ] || end_rounds
    for n in 4 5 6; do stop_node $n && rm -r "$(node_store $n)"; done
    rm -r "$RUN"
}

for seed in $(seq "$SEED" $((SEED + SERIES - 1))); do
    random=$((seed * 2654435761 % 2147483648))
    begin_series
    await_write
    for _ in $(seq "$EVENTS"); do
        run_event
        await_write
    done
    end_series
done
end_rounds
