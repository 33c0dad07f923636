#!/bin/sh
# An automatic copy waits for the users of its table and keeps its work. It holds up neither other
# tables nor other statements on its own. The status says why a table is not split.
# The tables are hashed without an option, as an earlier release leaves them, and move to ranges.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},reshard_patience_ms=eager
OPTIMIZATIONS=$OPTIMIZATIONS,sustained_load_seconds=eager
OPTIMIZATIONS=$OPTIMIZATIONS,automatic_stall_ms=eager,copy_lock_attempts=eager,online_rewrite_bytes=eager
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS='tablet_size_max = 0
rebalance_delay = -1' start_cluster "$1"
A=$(node_url 2)
q() { sql "$A" -c "SET statement_timeout = '60s'" -c "$1" 2>&1; }
holds() { [ "$(q "SELECT EXISTS ($1)")" = t ]; }
fill() { q "INSERT INTO $1 SELECT i, repeat(md5(i::text), 8) FROM generate_series(1, 600) i"; }
is_copied() { grep -q "table_spread.* table=$1 .*tablets=1\$" "$DIR"/nodes/*.log; }
jobs_of() { echo "FROM cairn_jobs WHERE description ~ '$1 RESET'"; }
is_waiting() { holds "SELECT $(jobs_of "$1") AND phase ~ 'waiting for'"; }
count_stalls() { cat "$DIR"/nodes/*.log | grep -c "table_copy_blocks.* table=$1 "; }

for table in held locked prepared retyped free brief slow; do
    q "CREATE TABLE $table (id int PRIMARY KEY, v text) WITH (tablets = 2); ALTER TABLE $table RESET (tablets)"
done
for table in held locked prepared retyped free; do fill $table; done
q 'CREATE TABLE fixed (id int, v text) WITH (tablets = 1)'
fill fixed
q "BEGIN; DELETE FROM prepared WHERE id = 1; PREPARE TRANSACTION 'open'"
feed 8 sql "$A" >"$DIR/user.out"
STARTED="$STARTED $!"
echo "BEGIN; LOCK held, retyped IN ACCESS SHARE MODE; LOCK locked IN SHARE MODE; SELECT 'open';" >&8
eventually grep -q open "$DIR/user.out"
sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '64kB'" -c 'SELECT pg_reload_conf()' >/dev/null
eventually is_copied free

reports() { status status | grep "$1"; }
eventually reports 'cairn.public.held (.* tablets): the copy waits for the transactions'
eventually status status
ends 0 'table "fixed" has the option "tablets"' rebalance status
ends 0 '"verdict":' status --json
check 'the verdict has the list' 1 "$(grep -c '"verdict":.*"unsplit_tables":' "$DIR/said")"

for statement in 'ANALYZE held' 'GRANT SELECT ON held TO PUBLIC' 'BEGIN; LOCK held IN SHARE MODE; END' \
    'DELETE FROM held WHERE id > 500'; do
    eventually is_waiting held
    check_silent "$statement" q "$statement"
done
sql "$A" -c 'SET detach_jobs = on' -c 'ALTER TABLE retyped ALTER id TYPE bigint' 2>/dev/null
check 'a rewrite cancels the copy' canceled "$(q "SELECT state $(jobs_of retyped) ORDER BY id LIMIT 1")"

echo "END; COMMIT PREPARED 'open';" >&8
exec 8>&-
for table in held locked prepared; do
    eventually is_copied $table
    check "$table was copied once" 1 "$(q "SELECT count(*) $(jobs_of $table)")"
done
eventually is_copied retyped
check 'the rows' '500|599' "$(q 'SELECT count(*), (SELECT count(*) FROM prepared) FROM held')"

q 'CREATE MATERIALIZED VIEW report AS TABLE free; CREATE UNIQUE INDEX ON report (id)'
has_tablets() { [ "$(status tablet ls report --plain | wc -l)" -gt 2 ]; }
eventually has_tablets
q 'DELETE FROM free WHERE id > 590; REFRESH MATERIALIZED VIEW CONCURRENTLY report'
check 'a materialized view' 590 "$(q 'SELECT count(*) FROM report')"
q 'REFRESH MATERIALIZED VIEW report'
eventually has_tablets
check 'it splits without a copy' '590|0' "$(q "SELECT count(*), (SELECT count(*) $(jobs_of report)) FROM report")"

# Overlapping transactions are outwaited only if they are shorter than automatic_stall_ms.
repeat() { while [ -e "$DIR/busy" ]; do q "LOCK $1 IN ACCESS SHARE MODE; SELECT FROM pg_sleep($2)"; done >>"$DIR/users"; }
touch "$DIR/busy"
users=
for user in 'slow 7' 'brief 1.3' 'slow 7' 'brief 1.7' 'slow 7' 'brief 1.9' 'slow 7'; do
    repeat "${user% *}" "${user#* }" &
    users="$users $!"
    sleep 0.9
done
fill slow
fill brief
eventually is_copied brief
eventually holds "SELECT $(jobs_of slow) AND started < now() - interval '25s'"
check 'long transactions cause no long stall' 0 "$(count_stalls slow)"
rm "$DIR/busy"
for user in $users; do wait "$user"; done
eventually is_copied slow
check 'each was copied once' 2 "$(q "SELECT count(*) $(jobs_of '(slow|brief)')")"
check 'the transactions get no error' '' "$(cat "$DIR/users")"

q 'DROP TABLE fixed'
reports_nothing() { status status && ! reports 'should be split'; }
eventually reports_nothing
end_rounds
