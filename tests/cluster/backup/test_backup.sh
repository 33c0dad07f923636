#!/bin/sh
# Backs up three nodes during writes, DDL and kill -9. Restores the whole backup and single tables
# to a chosen point in time, into one node and into five.
. "$(dirname "$0")/../support/common.sh"
HERE=$(dirname "$0")/backups
start_cluster "$1"
BAK=$DIR/backup
look() { sql "$(node_url 1)" -f "$HERE/look.sql" 2>&1; }
as_of() { sed -n 's/.*"as_of":"\([^"]*\)".*/\1/p' | tail -n 1; }
# Prints a point in time after all past commits and before all future ones, even if a new leader's
# timestamps are ahead of the wall clock.
moment() {
    now=$(status backup create "$DIR/none" --dry-run --json | as_of)
    while [ "$(date +%s%6N)" -le "$(date -d "$now" +%s%6N)" ]; do sleep 0.05; done
    echo "$now"
}
begin() { # Starts cairnctl in the background.
    # The child process truncates the file too, but perhaps only after this script first reads it.
    : >"$DIR/beside"
    "$BUILD/cairnctl" "$@" --json >"$DIR/beside" 2>"$DIR/beside.err" &
    CTL=$!
    STARTED="$STARTED $CTL"
}
finish_beside() {
    wait "$CTL"
    got=$?
    STARTED=$(echo "$STARTED " | sed "s/ $CTL / /")
    check "$1: $(cat "$DIR/beside.err")" 0 "$got"
}
await() { until "$@" || grep -q '"error"' "$DIR/beside" || ! kill -0 "$CTL" 2>/dev/null; do sleep 0.02; done; }
is_under_way() { [ -s "$BAK/partial" ] || [ -s "$DIR/beside" ]; }
has_lines() { [ "$(wc -l <"$DIR/beside")" -ge "$1" ]; }
await_round() { await has_lines $(($(wc -l <"$DIR/beside") + 2)); }
new_cluster() {
    stop_cluster
    check "no node has failed" "" "$(fault_reports)"
    rm -rf "$DIR/nodes"
    NODES=$1 start_cluster "$BUILD"
}
big() { q "SELECT count(*), md5(string_agg(id || pad, '' ORDER BY id)) FROM $1"; }

q "CREATE TABLE cut AS SELECT 1 AS a; CREATE TABLE narrow AS SELECT 1 AS a, 2 AS b"
sql "$(node_url 1)" -f "$HERE/fill.sql"
q "CREATE TABLE big (id int PRIMARY KEY, pad text); INSERT INTO big SELECT i, repeat(md5(i::text), 5) FROM generate_series(1, 20000) i"
q "ALTER SYSTEM SET audit = 'refusal, role'"
q "ALTER SYSTEM SET revoked_certificates = '12'"
make_tables

ends 2 'date, time and zone' restore "$BAK" --as-of '2026-01-01 10:00:00'
ends 2 'does not accept the option' backup create "$BAK" --table big
ends 5 'no backup' backup ls "$BAK"
ends 0 'would back up all rows' backup create "$BAK" --dry-run
check "a dry run makes nothing" "" "$(ls -d "$BAK" 2>/dev/null)"
check "superusers only" 1 "$(PGUSER=clerk status backup create "$BAK" 2>&1 | grep -c 'must be superuser')"
# The protocol is spoken directly, because versions of psql differ in what they do with a COPY that they did not ask for.
printf 'Q CALL cairn_backup()\nd x\nc\n----\n' >"$DIR/by_hand.wire"
"$BUILD/tests/sql/wire" --record --url "$(node_url 1)" "$DIR/by_hand.wire" >/dev/null
check "by hand" 1 "$(grep -c '^E:08P01 .*out of sequence' "$DIR/by_hand.wire")"
check "no room" "1 lock" "$( (ulimit -f 100 && status backup create "$BAK") 2>&1 | grep -c 'Free some space') $(ls "$BAK")"

# Pause the first backup in the middle of `big`, and remove rows and columns from tables that it has
# not read yet.
begin backup create "$BAK" --url "$(node_http 1)"
await is_under_way
kill -STOP "$CTL" 2>/dev/null
q "TRUNCATE cut; INSERT INTO cut VALUES (3); ALTER TABLE narrow DROP b"
kill -CONT "$CTL" 2>/dev/null
finish_beside "a backup beside DDL"
ends 0 'restored public.cut2' restore "$BAK" --table cut --as cut2
ends 0 'restored public.narrow2' restore "$BAK" --table narrow --as narrow2
check "before the DDL or after it" t "$(q "SELECT c::text || n::text IN ('(1)(1,2)', '(3)(1)') FROM cut2 c, narrow2 n")"

ends 0 'whole as of' backup create "$BAK" --pace 100
q "DELETE FROM big WHERE id % 1000 IN (0, 1); UPDATE big SET pad = 'new' WHERE id = 77"
q "SELECT FROM txid_current()" # The counter of IDs is the 42nd row.
UNARCHIVED=$(moment)
echo rubbish >"$BAK/partial"
ends 0 ' 42 changed rows' backup create "$BAK" --pace 100
BIG_EARLY=$(big big)

# Archive continuously while clients write.
WRITERS=4 start_load
victim=$(leader_of big)
begin backup archive "$BAK" --every 0.2 --pace 100 --url "$(node_http "$victim")"
await has_lines 1
ends 5 'another cairnctl' backup create "$BAK"
next_write "$(date +%s%N)" >/dev/null
kill -STOP "$CTL" # Pause the archiver so that both commits go into one file.
q "INSERT INTO shop.orders (customer, note) VALUES (4, 'first')"
BETWEEN=$(moment)
LOOK_BETWEEN=$(look)
q "INSERT INTO shop.orders (customer, note) VALUES (4, 'second'); DELETE FROM keyed; ALTER TABLE kinds RENAME f TO g"
q "ALTER TABLE kinds RENAME g TO f"
q "UPDATE big SET pad = pad || 'spilled'"
kill -CONT "$CTL"
await_round
kill -STOP "$CTL"
q "INSERT INTO cut VALUES (4)"
UNREAD=$(moment)
q "DROP TABLE cut"
kill -CONT "$CTL"
await_round
kill_node "$victim" # The victim is both the leader and the node that cairnctl is connected to.
await_round
start_node "$victim"
stop_load
wait_healthy
kill -TERM "$CTL"
finish_beside "the archive ends with a last round"
LOOK_LAST=$(look)
BIG_LAST=$(big big)

ends 0 'every byte' backup verify "$BAK"
ends 0 '"moments":[{"from"' backup ls "$BAK" --json
ends 0 '2 rows' restore "$BAK" --table cut --as cut3 --as-of "$UNREAD"
q "DROP TABLE cut3"
ends 5 'The nearest values for --as-of' restore "$BAK" --table cut --as-of "$UNARCHIVED"
ends 5 'none before' restore "$BAK" --as-of '2020-01-01T00:00:00Z'
ends 5 'has no table' restore "$BAK" --table cut
ends 0 '1 rows' restore "$BAK" --table cut --as-of "$BETWEEN"
ends 5 'already exists' restore "$BAK" --table shop.customer
ends 0 'restored shop.again' restore "$BAK" --table shop.customer --as again
check "its keys" 1 "$(q "INSERT INTO shop.again VALUES (9, 'c1')" | grep -c '"again_name_key"')"
check "it is tied to nothing" "$LOOK_LAST" "$(q 'ALTER TABLE shop.again DROP CONSTRAINT again_name_key; DROP TABLE shop.again' && look)"
ends 0 '3 rows' restore "$BAK" --database other --table bulk --as bulk2
ends 5 'objects have been created' restore "$BAK"

new_cluster 5
ends 5 'separate directory for each cluster' backup create "$BAK"
ends 0 'restored as of' restore "$BAK"
check "what is audited and revoked" "refusal, role|12" "$(q "SELECT current_setting('audit'), current_setting('revoked_certificates')")"
check "five nodes" "$LOOK_LAST $BIG_LAST" "$(look) $(big big)"
check_load lost,0,4,5
round_is "every acknowledged row, through each of five nodes" $?
check "sequences and OIDs go on" t "$(q "CREATE TABLE more (id serial); INSERT INTO shop.orders (customer) VALUES (1) RETURNING id = 12")"
check "foreign keys hold" 1 "$(q "DELETE FROM shop.customer" | grep -c 'violates foreign key')"

new_cluster 1
cp -r "$BAK" "$DIR/bad"
printf 'harm' | dd of="$DIR/bad/0000000001.backup" bs=1 seek=300000 conv=notrunc 2>/dev/null
ends 5 '0000000001.backup is corrupt' backup verify "$DIR/bad"
ends 5 'Nothing was restored' restore "$DIR/bad"
ends 0 'would restore' restore "$BAK" --dry-run
ends 0 "restored as of $BETWEEN" restore "$BAK" --as-of "$BETWEEN"
check "exactly the first commit" "$LOOK_BETWEEN $BIG_EARLY" "$(look) $(big big)"
check "transactions of several groups are whole" "0|0" \
    "$(q "SELECT count(*) - (SELECT sum(n) FROM tally), count(*) - (SELECT count(*) FROM acked JOIN spread USING (id)) FROM spread")"

new_cluster 1
ends 0 'restored as of' restore "$HERE/format-1"
check "format 1" "$(cat "$HERE/format-1.out")" "$(look)"

new_cluster 1
ends 0 '"missing_tables":["cairn.public.spread"]' backup verify "$HERE/format-2" --json
ends 5 'it lacks the tables cairn.public.spread' restore "$HERE/format-2"
ends 0 'left empty: cairn.public.spread' restore "$HERE/format-2" --allow-partial
ends 0 '300 rows' restore "$HERE/format-2" --as-of '2026-12-27 04:18:05.384420+00' --table spread --as earlier
check "format 2" '3|0|45150' "$(q "SELECT (SELECT sum(k) FROM small), (SELECT count(*) FROM spread), sum(k) FROM earlier")"

# Revert the store to an older state while it is being archived. The first backup writes back the
# counter of IDs, which then stays as it is, so that only an inserted row is lost.
new_cluster 1
q "CREATE TABLE kept AS SELECT 1 AS a"
ends 0 'whole as of' backup create "$DIR/first"
pause_node 1
cp -r "$DIR/nodes" "$DIR/older"
kill -CONT "$(node_pid 1)"
q "INSERT INTO kept VALUES (2)"
moment >/dev/null
begin backup archive "$DIR/across" --every 0.2 --url "$(node_http 1)"
await has_lines 1
stop_node 1
rm -r "$DIR/nodes"
mv "$DIR/older" "$DIR/nodes"
start_node 1
eventually q "TABLE kept"
await_round
kill -TERM "$CTL"
finish_beside "an archive across lost writes"
ends 0 ': 1 rows' restore "$DIR/across" --table kept --as kept2
stop_cluster
ends 1 'no node answered' restore "$BAK"
end_rounds
