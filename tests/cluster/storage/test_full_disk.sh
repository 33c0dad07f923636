#!/bin/sh
# Tests a full disk. If it belongs to one of three nodes, the others take over and writes continue.
# On a single node, writes fail with disk_full (53100) and reads continue. In both cases the node
# recovers by itself when space is freed, and no acknowledged write is lost.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
DIR=$(mktemp -d)
small=$DIR/nodes/n1
unmount() { umount -l "$small" 2>/dev/null; }
mkdir -p "$small"
if ! { truncate -s 480M "$DIR/disk" && mkfs.ext4 -q -m0 "$DIR/disk" && mount -o loop "$DIR/disk" "$small"; } 2>"$DIR/why"; then
    skip "a small file system cannot be mounted here: $(tail -n 1 "$DIR/why")"
fi
trap 'status=$?; stop_cluster; unmount; (exit $status); finish' EXIT
rmdir "$small/lost+found"

check() { # WHAT WANTED GOT
    if [ "$2" = "$3" ]; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        printf '%s:\n    got      %s\n    expected %s\n' "$1" "$3" "$2"
    fi
}
fill() { dd if=/dev/zero bs=64k >>"$small/filler" 2>/dev/null; }
# This query produces incompressible data.
noise="SELECT string_agg(sha256(i::text::bytea), '') FROM generate_series(1, 100) AS i"
# Writes 12 MB per statement through node N, ROUNDS times or until one fails. Prints the last
# response.
write() { # N ROUNDS
    i=0
    said=
    while [ "$i" -lt "$2" ] && [ -z "$said" ]; do
        i=$((i + 1))
        said=$(sql "$(node_url "$1")" -v VERBOSITY=verbose \
            -c "INSERT INTO big SELECT ($noise) FROM generate_series(1, 4000)" 2>&1 |
            sed -n 's/^ERROR:  \([0-9A-Z]*\):.*/\1/p')
        [ -n "$said" ] || written=$((written + 4000))
    done
    echo "$written" >"$DIR/written"
    echo "$said"
}
written=0

start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE keep (id int PRIMARY KEY)' -c 'INSERT INTO keep SELECT generate_series(1, 100)' \
    -c 'CREATE TABLE big (t bytea)' || exit 1
fill
check 'the others go on' '' "$(write 2 12)"
written=$(cat "$DIR/written")
readiness() { curl -s --noproxy '*' "http://$1/ready" | sed -n '1p;s/^\(disk_full\):.*/\1/p' | xargs; }
check 'clients are sent to the others' 'not ready disk_full' "$(readiness "$(node_http 1)")"
check 'reads through the node with the full disk' 5050 "$(sql "$(node_url 1)" -c 'SELECT sum(id) FROM keep')"
rm "$small/filler"
wait_healthy || failed=$((failed + 1))
check 'it has caught up' "$written" "$(sql "$(node_url 1)" -c 'SELECT count(*) FROM big')"
stop_cluster

# Repeat the test with a single-node cluster on the same disk.
start_alone() {
    rm -rf "${small:?}"/*
    "$BUILD/cairnd" start --store "$small/alone" --sql "127.0.0.1:$PORT" --rpc "127.0.0.1:$((PORT + 100))" \
        --http "127.0.0.1:$((PORT + 200))" --insecure >"$DIR/alone.log" 2>&1 &
    STARTED=$!
    i=0
    until sql "$(node_url 1)" -c 'CREATE TABLE big (t bytea)' 2>/dev/null || [ "$i" -gt 100 ]; do
        i=$((i + 1))
        sleep 0.1
    done
    sql "$(node_url 1)" -c 'CREATE TABLE keep (id int PRIMARY KEY)' -c 'INSERT INTO keep SELECT generate_series(1, 100)'
}
start_alone
job_start 1 "SELECT cairn_check('keep')" 1
job_sql "SELECT cairn_job_pause($JOB)" >/dev/null
write_until_full() {
    dd if=/dev/zero of="$small/filler" bs=1M count=130 2>/dev/null
    written=0
    # WAL truncation and compaction free space, so a small write may succeed after a large one failed.
    for _ in 1 2 3 4 5 6 7 8; do
        large=$(write 1 60)
        written=$(cat "$DIR/written")
        tiny=$(sql "$(node_url 1)" -v VERBOSITY=verbose -c 'UPDATE keep SET id = id WHERE id = 1' 2>&1 |
            sed -n 's/^ERROR:  \([0-9A-Z]*\):.*/\1/p')
        [ -n "$tiny" ] && break
        fill
    done
}
write_until_full
check 'the only disk is full' 53100 "$large"
check 'a small write' 53100 "$tiny"
check 'no node is better' 'ready disk_full' "$(readiness "127.0.0.1:$((PORT + 200))")"
check 'its status says why' 1 "$("$BUILD/cairnctl" status --url "127.0.0.1:$((PORT + 200))" |
    grep -c '^node 1: the disk of .* is full')"
check 'a job can be canceled' 'canceling|canceled' "$(job_sql "SELECT cairn_job_cancel($JOB), cairn_job_wait($JOB)")"
check 'a check runs' true "$(job_sql "SELECT cairn_check('keep') ->> 'ok'")"
check 'reads go on' "5050|$written" \
    "$(sql "$(node_url 1)" -c 'SELECT (SELECT sum(id) FROM keep), (SELECT count(*) FROM big)')"
rm "$small/filler"
i=0
until sql "$(node_url 1)" -c 'INSERT INTO keep VALUES (101)' 2>"$DIR/why" || [ "$i" -gt 100 ]; do
    i=$((i + 1))
    sleep 0.1
done
[ "$i" -le 100 ] || cat "$DIR/why"
check 'writes go on once there is room' "5151|$written" \
    "$(sql "$(node_url 1)" -c 'SELECT (SELECT sum(id) FROM keep), (SELECT count(*) FROM big)')"
check 'full again' 53100 "$(write 1 60)"
check 'a table can go' '' "$(sql "$(node_url 1)" -c 'DROP TABLE big' 2>&1)"
i=0
until sql "$(node_url 1)" -c 'INSERT INTO keep VALUES (102)' 2>"$DIR/why" || [ "$i" -gt 100 ]; do
    i=$((i + 1))
    sleep 0.1
done
check 'and leaves room' 5253 "$(sql "$(node_url 1)" -c 'SELECT sum(id) FROM keep')"

# A table goes while an archive holds it, and while committed rows still wait for their flush.
stop_cluster
start_alone
"$BUILD/cairnctl" backup archive "$DIR/backup" --every 1000 --pace 100 --url "$(node_http 1)" >"$DIR/archive" 2>&1 &
archive=$!
STARTED="$STARTED $archive"
eventually grep archiving "$DIR/archive"
write_until_full
job_sql 'DROP TABLE big'
is_relieved() { [ "$(du -sm "$small/alone/sst" | cut -f1)" -lt 20 ] || job_sql 'DELETE FROM keep WHERE id = 1'; }
eventually is_relieved
sleep 1 # The committed transaction then no longer asks for its flush.
rm "$small/filler"
eventually job_sql 'INSERT INTO keep VALUES (101)'
kill "$archive"
wait "$archive"
check 'the archive goes on' 0 $?
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
