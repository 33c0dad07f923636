#!/bin/sh
# flips.sh BUILD_DIR [FLIPS [A_ROUND [SEED]]] corrupts random bytes in node 3's files while clients
# write. After each round, node 3 is killed or stopped, and restarted. The other nodes must keep
# running, clients must get no wrong results, and in the end node 3 must have every acknowledged
# row. The default is 1000 corruptions, 20 per round.
#
# A node has only one IDENTITY file. If that is corrupted, the node must report it and refuse to
# start, and the script restores the file. Only one of the two manifest copies is corrupted per
# round.
. "$(dirname "$0")/../support/common.sh"
export INSECURE=1 # The flips also hit certificates, which a node cannot repair from its peers.
flips=${2:-1000} a_round=${3:-20} seed=${4:-$$}
DIR=$(mktemp -d)
head -c 8 /dev/zero >"$DIR/shift"
CLOCK=$(realpath "$1/tests/cluster/clock.so")
CLOCK_SHIFT=$DIR/shift LD_PRELOAD=$CLOCK start_cluster "$1"
make_tables
store=$(node_store 3)
sql "$(node_url 1)" -c 'CREATE TABLE cold (id int PRIMARY KEY, s text) WITH (tablets = 3)' -c 'CREATE INDEX ON cold (s)' \
    -c 'INSERT INTO cold SELECT g, md5(g::text) FROM generate_series(1, 10000) AS g' || exit 1
cold() { sql "$1" -c 'SELECT * FROM cold ORDER BY id' -c "SELECT s FROM cold WHERE s > '' ORDER BY s" | md5sum; }
wanted=$(cold "$(node_url 1)")
others="$(node_pid 1) $(node_pid 2)"

# Corrupts one byte of a random file. Trailing zeros are skipped, because most of a WAL segment is
# preallocated space.
flip_one() { # DRAW
    file=$(find "$store" -type f -size +0 ! -name ballast ! -name RESERVE ! -name 'spare-*' | LC_ALL=C sort |
        awk -v seed="$1" '{ all[NR] = $0 } END { srand(seed); print all[1 + int(rand() * NR)] }')
    case $file in */manifest/*.[ab]) [ "${file##*.}" = "$copy" ] || return 1 ;; esac
    size=$(stat -c %s "$file" 2>/dev/null) || return 1
    while [ "$size" -gt 4096 ] && cmp -s -n 4096 -i $((size / 2)):0 "$file" /dev/zero; do size=$((size / 2)); done
    at=$(awk -v seed="$1" -v n="$size" 'BEGIN { srand(seed); rand(); print int(rand() * n) }')
    byte=$(od -An -tu1 -j "$at" -N 1 "$file" 2>/dev/null) && [ -n "$byte" ] || return 1
    printf "\\$(printf '%03o' $((byte ^ (1 + $1 % 255))))" | dd of="$file" bs=1 seek="$at" conv=notrunc,nocreat status=none
    echo "${file#"$store"/} $at" >>"$DIR/flips"
}
start_3() { CLOCK_SHIFT=$DIR/shift LD_PRELOAD=$CLOCK start_node 3; }
is_up() { grep -qs '^State:[[:space:]]*[^ZX[:space:]]' "/proc/$1/status"; }
has_started_or_ended() { ! is_up "$(node_pid 3)" || sql "$(node_url 3)" -c 'SELECT 1'; }

stop_node 3 # Stopping the node flushes its rows to table files.
start_3
eventually status status
WRITERS=4 start_load
n=0 round=0
while [ $n -lt "$flips" ]; do
    round=$((round + 1))
    copy=$([ $((round % 4)) -lt 2 ] && echo a || echo b)
    cp "$store/IDENTITY" "$DIR/IDENTITY"
    for _ in $(seq "$a_round"); do
        seed=$((seed + 1))
        flip_one $seed && n=$((n + 1))
    done
    check "round $round: rows through node 3" "$wanted" "$(cold "$(node_url 3)")"
    [ $((round % 2)) = 0 ] && kill_node 3
    stop_node 3 2>/dev/null
    start_3
    eventually has_started_or_ended
    if ! is_up "$(node_pid 3)" && ! cmp -s "$store/IDENTITY" "$DIR/IDENTITY"; then
        check "round $round: it says why" 1 "$(tail -n 5 "$store.log" | grep -c -m 1 'store identity file is corrupt\|store has')"
        cp "$DIR/IDENTITY" "$store/IDENTITY"
        start_3
        eventually has_started_or_ended
    fi
    is_up "$(node_pid 3)" || { tail -n "$a_round" "$DIR/flips"; round_is "round $round: node 3 does not start" 1; end_rounds; }
    eventually status status
done
stop_load
for pid in $others; do check "process $pid is the same" yes "$(is_up "$pid" && echo yes)"; done
check_load '40001,40003,57P01,lost'
round_is "$n flips in $round rounds: what clients were told" $?

# Advance the clock so that the weekly scrub finds corruption that no query has read.
printf '\000\214\012\000' | dd of="$DIR/shift" conv=notrunc status=none # 8 days
scrubbed() { "$BUILD/cairnctl" status --json --url "$(node_http 3)" | grep -o '"scrub":{"files":[0-9]*' | paste -sd ' '; }
has_scrubbed() { before=$(scrubbed) && sleep 3 && [ "$before" = "$(scrubbed)" ] && ! echo "$before" | grep -qw 0; }
eventually has_scrubbed
eventually status status
for event in tablet_damaged tablet_mended group_quarantined group_refilled; do
    echo "$(grep -c "event=$event" "$store.log") $event"
done
check 'nothing of the kind on the others' 0 "$(cat "$(node_store 1).log" "$(node_store 2).log" | grep -c 'event=tablet_damaged\|event=group_quar')"

# Once node 3 has applied this update, it has all earlier writes too.
sql "$(node_url 1)" -c 'UPDATE tally SET n = n'
eventually status status
stop_cluster
start_node 3 --recover plan
wait "$(node_pid 3)"
start_node 3 --recover "$(grep -o -e '--recover [0-9a-f]\{32\}' "$store.log" | tail -n 1 | cut -d ' ' -f 2)"
wait "$(node_pid 3)"
start_3
eventually sql "$(node_url 3)" -c 'SELECT 1'
check 'node 3 alone: rows' "$wanted" "$(cold "$(node_url 3)")"
URLS=$(node_url 3) check_load '40001,40003,57P01,lost'
round_is 'node 3 alone: what clients were told' $?
end_rounds
