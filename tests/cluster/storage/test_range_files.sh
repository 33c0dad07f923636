#!/bin/sh
# Tests the files that groups share after a move (ranges.md, N8) together with corruption,
# encryption, inherited long values and drops.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1
OPTIMIZATIONS=normal CORES=2 start_cluster "$1"
KEY=$DIR/key
moves() { q "SELECT cairn_tablet_move('$1', '{$2}', $3)"; } # RELATION KEY GROUP
restart_all() {
    for n in 1 2 3; do stop_node $n; done
    for n in 1 2 3; do CORES=2 start_node $n "$@"; done
    wait_healthy || exit 1
}

# ---- A file that is known to be corrupt moves before its repair has ended. ----

q 'CREATE TABLE cold (id int PRIMARY KEY, s text)'
q 'INSERT INTO cold SELECT n, md5(n::text) FROM generate_series(1, 60000) n'
eventually moves cold '' 2
q 'ANALYZE cold'
q 'ALTER SYSTEM SET copy_rate_max = 1'
restart_all
victim=$(leader_of cold)
log=$(node_store "$victim").log
# shellcheck disable=SC2012
file=$(ls -S "$(node_store "$victim")"/sst/*.sst | head -n 1)
printf 'corrupt' | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none
check 'another replica answers' 1920000 "$(q 'SELECT sum(length(s)) FROM cold')"
eventually grep -q 'event=tablet_damaged group=2' "$log"
sleep 2 # The node looks for corrupt tablets once after each failed read.
eventually moves cold '' 3
q 'ALTER SYSTEM RESET copy_rate_max'
eventually grep -q 'event=tablet_mended group=3' "$log"
eventually test ! -e "$file"

# ---- Long values move back and forth while their files are encrypted. ----

q 'CREATE TABLE docs (id int PRIMARY KEY, n int, body text)'
q "INSERT INTO docs SELECT id, 0, string_agg(md5(id || '.' || n), '')
    FROM generate_series(1, 30) id, generate_series(1, 1000) n GROUP BY id"
digest() { q "SELECT min(n), md5(string_agg(body, '' ORDER BY id)) FROM docs"; }
bodies=$(digest | cut -d '|' -f 2)
od -An -tx1 -N32 /dev/urandom | tr -d ' \n' >"$KEY"
restart_all --store-key "file:$KEY"
eventually q "SELECT cairn_tablet_split('docs', '{15}')"
for round in 1 2 3 4; do
    q 'UPDATE docs SET n = n + 1'
    ends 0 '3 of 3 nodes' encryption rotate
    status encryption rewrite >/dev/null
    eventually moves docs 15 $((2 + round % 2))
    eventually moves docs 1 $((2 + round % 3))
    check "long values after move $round" "$round|$bodies" "$(digest)"
done
ends 0 'have all data encrypted with their newest key' encryption rewrite --wait
restart_all --store-key "file:$KEY"
q 'VACUUM docs'
check 'long values after a restart' "4|$bodies" "$(digest)"
check 'the replicas agree' 0 "$(ctl check docs | cut -d ' ' -f 1)"

# ---- Tables and indexes are dropped while they move. ----

q 'DROP TABLE cold, docs'
keep_moving() { # RELATION
    for n in $(seq 500); do echo "SELECT cairn_tablet_move('$1', '{}', $((2 + n % 3)));"; done |
        sql "$(database_url doomed 2)" -v ON_ERROR_STOP=0 >"$DIR/moves" 2>/dev/null
}
has_moved() { [ "$(wc -l <"$DIR/moves")" -ge 3 ]; }
has_no_large_file() { ! find "$DIR"/nodes/n?/sst -size +60k | grep .; }
q 'CREATE DATABASE doomed'
for drop in 'DROP INDEX CONCURRENTLY i' 'TRUNCATE t' 'REINDEX INDEX CONCURRENTLY i' ''; do
    DB=doomed q 'CREATE TABLE t AS SELECT md5(n::text) FROM generate_series(1, 6000) n; CREATE INDEX i ON t (md5)'
    : >"$DIR/moves"
    keep_moving i &
    mover=$!
    eventually has_moved
    if [ -n "$drop" ]; then
        check_silent "$drop" sql "$(database_url doomed)" -c "$drop" -c 'DROP TABLE t'
    else
        check_silent 'DROP DATABASE' q 'DROP DATABASE doomed WITH (FORCE)'
    fi
    wait $mover
done
eventually has_no_large_file
check_absent 'no rows were given up' 'range_rows_lost' cat "$DIR"/nodes/n?.log
end_rounds
