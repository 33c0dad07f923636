#!/bin/sh
# A standby stops at a corrupt or missing file, loads again after a gap, can be delayed, and is never
# left with a part of a step. The first archive is encrypted. Site 4 is the primary.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200,standby_checkpoint_ms=0,write_lease_ms=4000}"
use_ram_disk
export NODES=1
start_cluster "$1"
start_site 4
start_site 5
DEST=$DIR/archive
(umask 077 && head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$DIR/key")
KEY=file:$DIR/key
schedule() { at 4 0 'continuous=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --wait "$@"; }
state_of() { on "$1" 'SELECT min(n), max(n), count(*) FROM a, LATERAL (SELECT n AS m FROM b WHERE b.id = a.id) b WHERE n = m'; }
write() { on 4 "UPDATE a SET n = $1; UPDATE b SET n = $1"; }
has_error() { on "$1" 'SELECT error FROM cairn_stat_standby' | grep -F "$2"; }
follower_of() { cat "/proc/$(node_pid "$1")"/task/*/children | tr -d ' '; }
list_files() { find "$DEST" -name '*.backup' "$@" | sort; }
has_files() { [ "$(list_files | wc -l)" -ge "$1" ]; }
# Every round writes a file, and the second one has begun after this call.
await_archive() { eventually has_files $(($(list_files | wc -l) + 2)); }

on 4 "CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now());
    CREATE TABLE a (id int PRIMARY KEY, n int) WITH (tablets = 2); CREATE TABLE b (LIKE a INCLUDING ALL);
    CREATE INDEX ON b (n); INSERT INTO a SELECT i, 0 FROM generate_series(1, 500) i; INSERT INTO b TABLE a"
at 1 0 'a primary already' standby promote
at 1 5 'there is no backup' standby follow "$DEST" --wait
at 1 5 'before it has loaded' standby promote --now
schedule --key "$KEY"
at 1 5 'encrypted' standby follow "$DEST" --wait
at 1 0 'applied up to' standby follow "$DEST" --key "$KEY" --wait
at 1 5 'encrypted' standby follow "$DEST" --key '' --delay 1h # A loaded standby reports wrong options too.
at 1 0 '"delay_seconds":3600' standby follow "$DEST" --key "$KEY" --json
at 1 0 '"delay_seconds":0' standby follow "$DEST" --delay 0 --json
check 'an option that is left out stays' "to=$DEST key=$KEY" "$(on 1 "SELECT cairn_status() #>> '{standby,declaration}'")"
at 5 0 'applied up to' standby follow "$DEST" --key "$KEY" --wait

# ---- the follower dies within a step ----
# A query holds the step at its table lock, after the step has begun its transaction.
feed 8 sql "$(node_url 1)" >/dev/null 2>&1
echo 'BEGIN; SELECT count(*) FROM b;' >&8
eventually holds 1 "SELECT count(*) = 1 FROM pg_stat_activity WHERE state = 'idle in transaction'"
on 4 'ALTER TABLE b ADD extra int; UPDATE a SET n = 1; UPDATE b SET n = 1'
has_waited() {
    holds 1 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted' || grep -a standby_sessions_ended "$DIR/nodes/n1.log"
}
eventually has_waited
follower=$(follower_of 1)
kill -STOP "$follower"
exec 8>&-
eventually holds 1 "SELECT count(*) = 0 FROM pg_locks WHERE NOT granted"
kill -KILL "$follower"
await_applied 1 4
check 'the step was repeated' '1|1|500 0' "$(state_of 1) $(on 1 'SELECT count(extra) FROM b')"

# ---- a delay, and corrupt and missing files ----
await_applied 5 4
at 1 0 'following' standby follow "$DEST" --key "$KEY" --delay 1h
at 5 0 'following' standby follow "$DEST" --key "$KEY" --delay 1h
write 2
await_archive
BETWEEN=$(on 4 'SELECT clock_timestamp()')
await_archive
before=$(list_files | tail -n 1)
write 3
await_archive
check 'a delayed standby waits' '1|1|500' "$(state_of 1)"
at 1 5 'the standby is delayed' standby promote
at 1 5 'already applied' standby promote --as-of '2020-01-01 00:00:00+00'
last=$(list_files -size +1k | awk -v before="$before" '$0 > before' | head -n 1)
cp "$last" "$DIR/intact"
printf 'broken' | dd of="$last" bs=1 seek=600 conv=notrunc 2>/dev/null
# A new follower has read nothing yet.
"$BUILD/cairnctl" standby follow "$DEST" --key "$KEY" --delay 2h --url "$(node_http 1)" >/dev/null 2>&1
at 1 5 "$last" standby promote --as-of latest
check 'the standby stops before the corrupt file' '2|2|500' "$(state_of 1)"
await_archive
rm "$last"
"$BUILD/cairnctl" standby follow "$DEST" --delay 0 --url "$(node_http 1)" >/dev/null 2>&1
eventually has_error 1 "$last"
check 'the standby stops before the missing file' '2|2|500' "$(state_of 1)"
cp "$DIR/intact" "$last"
await_applied 1 4
check 'it continues once the file is back' '3|3|500|' "$(state_of 1)|$(on 1 'SELECT error FROM cairn_stat_standby')"

# ---- a gap ----
cp -r "$DEST" "$DIR/copy"
at 4 0 none backup unschedule
has_no_child() { [ -z "$(follower_of 4)" ]; }
eventually has_no_child
rm -r "$DEST"
on 4 'DELETE FROM a WHERE id > 400; DROP INDEX b_n_idx; CREATE SEQUENCE fresh'
write 4
eventually has_error 1 "$DEST"
check 'the old data stays' '3|3|500' "$(state_of 1)"
schedule
"$BUILD/cairnctl" standby follow "$DEST" --key '' --url "$(node_http 1)" >/dev/null 2>&1
await_applied 1 4
check 'the reload' '4|4|400 1' "$(state_of 1) $(grep -ac standby_reloads "$DIR/nodes/n1.log")"
same_dumps 'after the reload' 4 1

# ---- a file of a higher cluster version (client/backup/backup_file.h has the offsets) ----
stop_node 1
await_archive
stop_node 4
last=$(list_files | tail -n 1)
end=$(($(wc -c <"$last") - 40))
index=$(od -An -tu8 -j "$end" -N 8 "$last")
printf c | dd of="$last" bs=1 seek=$((end - index + 80)) conv=notrunc 2>/dev/null
tail -c $((index + 40)) "$last" | head -c $((index + 8)) | openssl dgst -sha256 -binary >"$DIR/sum"
dd if="$DIR/sum" of="$last" bs=1 seek=$((end + 8)) conv=notrunc 2>/dev/null
start_node 1
eventually has_error 1 'cluster version 99'

# ---- promotions: to a point in time, and without the archive ----
stop_node 1 # A standby that has seen another one's marker refuses its own promotion.
rm -r "$DEST"
mv "$DIR/copy" "$DEST"
at 5 0 'following' standby follow "$DEST" --key "$KEY" --delay 3h
at 5 0 'promoted to generation 2' standby promote --as-of "$BETWEEN"
check 'the point in time' '2|2|500' "$(state_of 5)"
eventually test -s "$DEST/promoted/0000000002.backup"
rm -r "$DEST"
start_node 1
eventually holds 1 'SELECT true'
at 1 5 'With --now' standby promote
touch "$DEST"
at 1 3 '"generation":2' standby promote --now --json
eventually has_error 1 "$DEST"
at 1 0 'no marker of the promotion' standby status
check 'the promoted cluster accepts writes' '4|4|400' "$(on 1 'INSERT INTO a VALUES (0, 0)')$(state_of 1)"
at 1 0 '' check
end_rounds
