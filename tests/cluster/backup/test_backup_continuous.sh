#!/bin/sh
# A continuous schedule has no gap around DDL that discards data, over the loss of its node, or
# between chains. ROWS sets the size of each table. LONG=1 also stalls the archive until garbage
# collection would have passed it, restarts every node, and waits for the dropped tablets to go.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${ROWS:=300}" "${OPTIMIZATIONS:=backup_round_ms=200}"
start_cluster "$1"
DEST=$DIR/backups
TABLES='dropped truncated narrowed rewritten resharded'
q() { job_sql "$1" 2>&1; }
field() { q "SELECT cairn_status() #>> '{backup,$1}'"; }
sum_of() { q "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
# listed QUERY runs the query over `ranges` and `drops`, which hold the output of `backup ls`.
listed() {
    chains=$(status backup ls "$DEST" --json | paste -sd, -)
    q "WITH chains AS (SELECT json_array_elements('[$chains]') AS c),
            ranges AS (SELECT r.* FROM chains, json_to_recordset(c -> 'moments') r (\"from\" timestamptz, \"to\" timestamptz)),
            drops AS (SELECT DISTINCT d.* FROM chains, json_to_recordset(c -> 'drops') d (before text, \"table\" text)) $1"
}
holds() { [ "$(listed "$1")" = t ]; }
catch_up() {
    now=$(q 'INSERT INTO ticks VALUES (now()) RETURNING at')
    eventually holds "SELECT max(\"to\") > '$now' FROM ranges"
}
gaps() { listed 'SELECT count(*) FROM (SELECT "from" > lag("to") OVER (ORDER BY "from", "to") AS gap FROM ranges) g WHERE gap'; }
count_files() { find "$DEST" -name '*.backup' | wc -l; }

q 'CREATE TABLE ticks (at timestamptz)'
q 'CREATE DATABASE other'
OTHER=$(node_url 1 | sed 's|/cairn$|/other|')
sql "$OTHER" -c 'CREATE TABLE inner_table (n int)'
for table in $TABLES; do
    q "CREATE TABLE $table (id int PRIMARY KEY, n int, note text) WITH (tablets = 3);
       INSERT INTO $table SELECT i, i, md5(i::text) FROM generate_series(1, $ROWS) i"
done
check 'a wrong value' 1 "$(q "ALTER SYSTEM SET backup_schedule = 'to=$DEST continuous=yes'" | grep -c 'on or off')"
ends 0 'continuous=on' backup schedule "$DEST" --continuous --pace 100 --wait
files=$(count_files)
sleep 1
check 'a quiet cluster adds no files' "$files" "$(count_files)"

# ---- DDL while the archive stands still, and then the loss of its node ----
runner=$(field running_on)
archiver=$(cat "/proc/$(node_pid "$runner")"/task/*/children | tr -d ' ')
kill -STOP "$archiver"
for table in $TABLES; do
    q "UPDATE $table SET note = 'last' WHERE id % 7 = 0; DELETE FROM $table WHERE id % 11 = 0"
done
SUM=$(sum_of dropped)
sql "$OTHER" -c 'INSERT INTO inner_table VALUES (42)'
for statement in 'DROP TABLE dropped' 'TRUNCATE truncated' 'ALTER TABLE narrowed DROP note' 'VACUUM FULL narrowed' \
    'ALTER TABLE rewritten ALTER n TYPE text USING 0' 'ALTER TABLE resharded SET (tablets = 2)' 'DROP DATABASE other'; do
    check_silent "$statement" q "$statement"
done
check 'the kept rows and columns are invisible' '0|(1,1)' "$(q 'SELECT (SELECT count(*) FROM truncated), t FROM narrowed t WHERE id = 1')"
# Without the archive's session, only its hold keeps the history.
q "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query = 'CALL cairn_backup()'" >/dev/null
[ -z "${LONG:-}" ] || sleep 25
kill -KILL "$archiver"
[ -z "${LONG:-}" ] || job_restart_all
job_kill_node "$runner"
eventually job_sql 'INSERT INTO ticks VALUES (now())'
catch_up
start_node "$runner"
wait_healthy
for node in ${LONG:+1 2 3}; do
    stop_node "$node"
    start_node "$node"
    wait_healthy
    catch_up
done
check 'no gap' 0 "$(gaps)"
before() { listed "SELECT min(before) FROM drops WHERE \"table\" = '$1'"; }
for table in $TABLES; do
    ends 0 restored restore "$DEST" --table "$table" --as "${table}_before" --as-of "$(before "cairn.public.$table")"
    check "$table has its last writes" "$SUM" "$(sum_of "${table}_before")"
done
q 'CREATE DATABASE other'
ends 0 ' 1 rows' restore "$DEST" --database other --table inner_table --as-of "$(before other.public.inner_table)"
ends 0 'cairn.public.dropped' backup ls "$DEST"

# ---- new chains, and retention ----
first=$(ls -d "$DEST"/2*)
ends 0 'continuous=on' backup schedule "$DEST" --continuous --pace 100 --full-every 1s --wait
catch_up
eventually holds 'SELECT count(*) >= 3 FROM chains'
check 'no gap between chains' 0 "$(gaps)"
ends 0 'continuous=on' backup schedule "$DEST" --continuous --pace 100 --every 1s --keep 1s --full-every 1h --wait
eventually test ! -e "$first"
catch_up
ends 0 restored restore "$DEST" --table dropped_before --as again
check 'the newest chain is complete' "$SUM" "$(sum_of again)"
ends 0 'none' backup unschedule
sleep 1.5 # The scheduler releases the holds in its next turn.
ends 0 'whole as of' backup create "$DIR/manual" --pace 100

if [ -n "${LONG:-}" ]; then
    q "DROP TABLE again, ticks, $(echo "$TABLES " | sed 's/ /_before, /g') truncated, narrowed, rewritten, resharded"
    is_small() { [ "$(du -skc "$DIR"/nodes/n?/sst | awk 'END { print $1 }')" -lt 1000 ]; }
    eventually is_small
fi
end_rounds
