#!/bin/sh
# Random series of promotions without options, on stores that cache lookups, ignore conditions, or
# stand behind a gateway that answers 404. A client keeps writing to each of three clusters. No two of
# them both acknowledge writes, and a primary that keeps running or stops cleanly loses none.
#
# SERIES is the number of series, and SEED the seed of the first one. Series mostly wait. This runs
# 200 of them with the default lease and rounds, in about half an hour:
#
#   seq 1 10 200 | xargs -P 20 -I @ env SEED=@ SERIES=10 LEASE_S=10 ROUND_MS=5000 \
#       tests/cluster/backup/test_promotion_series.sh build
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${SERIES:=4}" "${SEED:=1}" "${LEASE_S:=4}" "${ROUND_MS:=500}"
: "${OPTIMIZATIONS:=write_lease_ms=${LEASE_S}000,backup_round_ms=$ROUND_MS}"
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret
use_ram_disk
NODES=1 start_cluster "$1"
stop_cluster
RUN=$DIR/series
NAME_CACHE=$(realpath "$BUILD/tests/cluster/name_cache.so")

# draw WORD... sets `drawn` to one of the words.
draw() {
    random=$(((random * 1103515245 + 12345) % 2147483648))
    shift $((random / 65536 % $#))
    drawn=$1
}

# ---- the sites ----

# Each site reaches the bucket through a mock server of its own, which has that site's faults.
for n in 4 5 6; do
    mkdir "$DIR/gateway.$n"
    ln -s "$RUN/vault" "$DIR/gateway.$n/vault"
    "$BUILD/tests/cluster/bucket" "$DIR/gateway.$n" me secret >"$DIR/port.$n" &
    STARTED="$STARTED $!"
    eventually test -s "$DIR/port.$n"
done
inject() { echo "${3:-}" >"$DIR/next" && mv "$DIR/next" "$DIR/gateway.$1/$2"; }
mend() { rm -f "$DIR/gateway.$1/unrouted" "$DIR/gateway.$1/stale" "$DIR/gateway.$1/late"; }

boot() {
    AWS_ENDPOINT_URL=http://127.0.0.1:$(cat "$DIR/port.$1")
    export AWS_ENDPOINT_URL NAME_CACHE_ROOT="$RUN/vault"
    [ "$store" != nfs ] || export LD_PRELOAD="$NAME_CACHE"
    [ "$1.$is_sticky" != 4.yes ] || export NAME_CACHE_STICKY=1
    start_site "$1"
    unset LD_PRELOAD NAME_CACHE_STICKY
}
schedule() { at "$1" 0 'with-indexes=on' backup schedule "$place/$1" --continuous --with-indexes --pace 100 --wait; }
follow() { at "$1" 0 'applied up to' standby follow "$place/$primary" --wait; }

for _ in $(seq 200); do
    echo "INSERT INTO acked VALUES (gen_random_uuid()) RETURNING id,
        (SELECT generation FROM cairn_stat_standby), :PORT, extract(epoch FROM clock_timestamp());
        SELECT pg_sleep(0.3) \\gset"
done >"$DIR/writes"
start_client() {
    : >"$RUN/acked.$1"
    while [ -e "$RUN/running" ]; do
        psql -XqAt "$(node_url "$1")" -f "$DIR/writes" >>"$RUN/acked.$1" 2>/dev/null || sleep 0.5
    done &
    clients="$clients $!"
}
has_more() { [ "$(wc -l <"$RUN/acked.$1")" -gt "$2" ]; }
await_write() { eventually has_more "$1" "$(wc -l <"$RUN/acked.$1")"; }

# ---- one promotion ----

interrupt() {
    case $fault in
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
    case $fault in
    stop | kill) boot "$1" ;;
    pause) kill -CONT $paused ;;
    esac
}

# Sets `blind_s` to the time after which the old primary sees the marker, if that is to happen
# during the promotion.
weaken() {
    blind_s=
    case $store.$fault in
    careless.*)
        for n in "$@"; do draw 0 1 $((LEASE_S * 3 / 2)) && inject "$n" late "$drawn"; done
        ;;
    stale.none | gateway.none)
        if [ "$store" = stale ]; then inject "$old" stale; else inject "$old" unrouted /promoted/; fi
        draw $((LEASE_S * 3 / 2)) $((LEASE_S * 3)) '' && blind_s=$drawn
        ;;
    stale.*)
        inject "$old" stale
        draw "$@" && inject "$drawn" stale
        ;;
    gateway.*)
        inject "$old" unrouted vault
        draw "$@" none none
        [ "$drawn" = none ] || inject "$drawn" unrouted /promoted/
        ;;
    esac
}

# Promotes the sites at once, and sets `winners` to those whose commands succeed.
race() {
    commands=
    for n in "$@"; do
        { "$BUILD/cairnctl" standby promote --url "$(node_http "$n")"; echo "status $?"; } >"$RUN/said.$n" 2>&1 &
        commands="$commands $!"
    done
    [ -z "$blind_s" ] || { sleep "$blind_s" && mend "$old"; }
    # shellcheck disable=SC2086
    wait $commands

    winners=
    for n in "$@"; do
        case $(tail -n 1 "$RUN/said.$n") in
        'status 0') winners="$winners${winners:+ }$n" ;;
        'status 5') echo "seed $seed: site $n: $(grep -m 1 '^cairnctl: .*promot' "$RUN/said.$n")" ;;
        *) check "seed $seed: the promotion of site $n" 'status 0 or 5' "$(cat "$RUN/said.$n")" ;;
        esac
    done
}

# promote SITE... replaces the primary by one of these standbys.
promote() {
    old=$primary
    draw none none kill stop pause && fault=$drawn
    echo "seed $seed: store $store, primary $old with fault $fault, promoting $*"
    interrupt "$old"
    weaken "$@"
    race "$@"

    # After a refusal, the operator repairs the store, and repeats the command.
    if [ -z "$winners" ]; then
        check "seed $seed: a refusal has a cause" yes \
            "$([ $# -gt 1 ] || [ "$store" = stale ] || [ "$store" = gateway ] && echo yes)"
        for n in "$@"; do mend "$n"; done
        [ "$fault" != none ] || mend "$old"
        blind_s=
        for n in "$@"; do [ -n "$winners" ] || race "$n"; done
    fi
    check "seed $seed: the number of promoted standbys" 1 "$(echo "$winners" | wc -w)"
    if [ "${failed:?}" -ne 0 ]; then
        cat "$RUN"/said.*
        rm "$RUN/running"
        [ "$fault" != pause ] || resume "$old" # The cleanup would wait for a paused node.
        end_rounds
    fi
    primary=$winners
    await_write "$primary"

    resume "$old"
    # The client tries the old primary before its bucket is repaired.
    case $store in gateway | stale) sleep 3 ;; esac
    for n in 4 5 6; do mend $n; done
    eventually holds "$old" "SELECT role = 'demoted' FROM cairn_stat_standby"

    case $fault in none | stop)
        on "$primary" 'TABLE acked' >"$RUN/present"
        check "seed $seed: lost writes" 0 "$(grep -cvFf "$RUN/present" "$RUN/acked.$old")"
        ;;
    esac
}

# ---- one series ----

begin_series() {
    mkdir "$RUN" "$RUN/vault"
    touch "$RUN/running"
    set -- nfs careless gateway stale
    shift $((seed % 4))
    store=$1 place=s3://vault primary=4 clients=
    [ "$store" != nfs ] || place=$RUN/vault
    draw yes no && is_sticky=$drawn
    for n in 4 5 6; do
        rm -f "$DIR/gateway.$n/careless"
        [ "$store" != careless ] || inject $n careless
        boot $n
    done

    on 4 'CREATE TABLE acked (id uuid PRIMARY KEY)'
    schedule 4
    for n in 5 6; do follow $n; done
    for n in 4 5 6; do start_client $n; done
    await_write 4
}

end_series() {
    rm "$RUN/running"
    for n in 4 5 6; do kill_node $n && wait "$(node_pid $n)" 2>/dev/null; done
    # shellcheck disable=SC2086
    wait $clients
    LC_ALL=C sort -t '|' -k 4n "$RUN"/acked.? >"$RUN/acks"
    check "seed $seed: one writer at a time" '' "$(awk -F '|' '
        $2 < generation || ($2 == generation && $3 != port) { print }
        $2 > generation { generation = $2; port = $3 }' "$RUN/acks" | head -n 5)"

    [ "$failed" -eq 0 ] || end_rounds
    echo "seed $seed: passed with $(wc -l <"$RUN/acks") acknowledged writes"
    for n in 4 5 6; do rm -r "$(node_store $n)"; done
    rm -rf "$RUN"
}

for seed in $(seq "$SEED" $((SEED + SERIES - 1))); do
    random=$(($(echo "$seed" | cksum | cut -d " " -f 1) % 2147483648))
    begin_series
    draw '5 6' '5 6' 5 6
    # shellcheck disable=SC2086
    promote $drawn

    # The other standby must not be promoted from the same archive, but it can follow the winner.
    other=$((11 - primary))
    at "$other" 5 'has already been promoted' standby promote
    schedule "$primary"
    follow "$other"
    promote "$other"
    end_series
done
end_rounds
