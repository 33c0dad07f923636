#!/bin/sh
# An archive with indexes has no gap around DDL on indexes, and copies the new tablets of resharding
# and of a rewrite before their switch. Ordinary restores, `ls` and `verify` work on it.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${ROWS:=8000}" "${NODES:=1}" "${OPTIMIZATIONS:=backup_round_ms=200,archive_staged_bytes=0,online_rewrite_bytes=0}"
use_ram_disk
start_cluster "$1"
DEST=$DIR/backups
q() { job_sql "$1" 2>&1; }
sum_of() { q "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
newest_chain() { ls -d "$DEST"/2* | tail -n 1; }
ranges() { q "SELECT $1 FROM json_to_recordset('$(status backup ls "$(newest_chain)" --json)'::json -> 'moments') r (\"to\" timestamptz)"; }
has_passed() { [ "$(ranges "max(\"to\") > '$1'")" = t ]; }
catch_up() { eventually has_passed "$(q 'SELECT clock_timestamp()')"; }
has_two_chains() { [ "$(ls -d "$DEST"/2* | wc -l)" = 2 ]; }
children() { cat "/proc/$(node_pid "$(q "SELECT cairn_status() #>> '{backup,running_on}'")")"/task/*/children; }
archiver() { for child in $(children); do grep -qa -e --markers "/proc/$child/cmdline" || echo "$child"; done; }
is_waiting() { [ "$(q "SELECT count(*) FROM cairn_jobs WHERE finished IS NULL AND phase LIKE 'waiting for the archive%'")" = 1 ]; }
has_no_copy() { [ "$(q "SELECT count(*) FROM cairn_jobs WHERE finished IS NULL AND kind <> 'backup'")" = 0 ]; }

check 'tables' '' "$(q "CREATE EXTENSION vector;
    CREATE TABLE big (id int PRIMARY KEY, n int, note text);
    INSERT INTO big SELECT i, i, repeat(md5(i::text), 4) FROM generate_series(1, $ROWS) i;
    CREATE INDEX ON big (n);
    CREATE TABLE kinds (id int, tags int[], v vector(2), during int4range, EXCLUDE USING gist (during WITH &&));
    INSERT INTO kinds SELECT i, ARRAY[i % 7], ARRAY[i, -i], int4range(i, i + 1) FROM generate_series(1, 100) i;
    CREATE INDEX ON kinds USING gin (tags); CREATE INDEX ON kinds USING hnsw (v vector_l2_ops);
    CREATE INDEX ON kinds USING brin (id); CREATE INDEX doomed ON kinds (id) WHERE id > 5;
    CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE part PARTITION OF parted DEFAULT; CREATE INDEX ON parted (n)")"
ends 2 'only to a continuous schedule' backup schedule "$DEST" --with-indexes
ends 0 'continuous=on' backup schedule "$DEST" --continuous --pace 100 --wait
ends 0 'with-indexes=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --wait
eventually has_two_chains
catch_up
check 'the new chain has format 4' 4 "$(od -An -j 8 -N 1 -t u1 "$(newest_chain)/0000000001.backup" | tr -d ' ')"

for statement in 'DROP INDEX doomed' 'CREATE INDEX CONCURRENTLY late ON kinds (id)' 'REINDEX INDEX CONCURRENTLY late' \
    'REINDEX TABLE kinds'; do
    check_silent "$statement" q "$statement"
done

# The job waits while the archive stands still, and its table keeps changing.
for statement in 'SET (tablets = 3)' 'ALTER n TYPE bigint'; do
    pid=$(archiver)
    kill -STOP "$pid"
    sql "$(node_url 1)" -c 'SET detach_jobs = on' -c "ALTER TABLE big $statement" >/dev/null 2>&1
    eventually is_waiting
    kill -CONT "$pid"
    until has_no_copy; do
        q "UPDATE big SET n = n + 1 WHERE id % 97 = 0; DELETE FROM big WHERE id IN (SELECT min(id) FROM big)" >/dev/null
    done
    sum=$(sum_of big)
    catch_up
    ends 0 restored restore "$DEST" --table big --as copied
    check "the rows after $statement" "$sum" "$(sum_of copied)"
    q 'DROP TABLE copied'
done
check 'no gap' 1 "$(ranges 'count(*)')"
check 'no job has failed' 0 "$(q "SELECT count(*) FROM cairn_jobs WHERE state = 'failed'")"
ends 0 'every byte' backup verify "$DEST"
ends 0 'none' backup unschedule
end_rounds
