#!/bin/sh
# An archive is a job, and two archives do not disturb each other. A point in time comes back
# without the schema changes that happened before its rows were fetched. A continuous schedule
# works with an encrypted bucket, also after an outage.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${NODES:=1}" "${OPTIMIZATIONS:=backup_round_ms=200}"
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret
start_cluster "$(realpath "$1")"
q() { job_sql "$1" 2>&1; }
sum_of() { q "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
has_files() { [ "$(find "$1" -name '*.backup' | wc -l)" -ge "$2" ]; }
count_ranges() { status backup ls "$@" --json | grep -o '"from"' | wc -l; }
newest_job() { q "SELECT max(id) FROM cairn_jobs WHERE description LIKE 'archive to %'"; }
# Prints the commit timestamp of a new transaction, or a later time.
mark_time() { status backup create "$DIR/unused" --dry-run --json | sed 's/.*"as_of":"\([^"]*\)".*/\1/'; }
start_archive() { # FOLDER SECONDS
    mkdir "$DIR/$1"
    (cd "$DIR/$1" && exec "$BUILD/cairnctl" backup archive backup --every "$2" --url "$(node_http 1)") >"$DIR/$1.out" 2>&1 &
    ARCHIVE=$!
    STARTED="$STARTED $!"
    eventually grep archiving "$DIR/$1.out"
}

# ---- schema changes while the archive is paused ----
start_archive late 1000
JOB=$(newest_job)
q "SELECT cairn_job_pause($JOB)" >/dev/null
eventually grep paused "$DIR/late.out"
q "CREATE TABLE wide (id int PRIMARY KEY, gone text, price numeric(6, 2) DEFAULT 1) WITH (tablets = 2);
   INSERT INTO wide SELECT i, 'x', nullif(i % 9, 0) / 7.0 FROM generate_series(1, 500) i"
q 'ALTER TABLE wide DROP gone'
SUM=$(sum_of wide)
BEFORE=$(mark_time)
q 'ALTER TABLE wide ADD a int DEFAULT 7, ADD b int DEFAULT 8, ALTER price TYPE numeric(12, 2)'
q 'VACUUM FULL wide'
q 'DROP TABLE wide'
kill "$ARCHIVE"
wait "$ARCHIVE"
check 'a paused archive ends with a last fetch' '0 succeeded' "$? $(job_field "$JOB" state)"
ends 0 '500 rows, keys and indexes; complete' restore "$DIR/late/backup" --table wide --as-of "$BEFORE"
check 'the rows' "$SUM" "$(sum_of wide)"
q 'ALTER TABLE wide ADD c int, ADD d text'
check 'new columns are empty' '0|0' "$(q 'SELECT count(c), count(d) FROM wide')"
check_silent 'the rows can be flushed' q 'VACUUM FULL wide'

# ---- two archives whose directories have the same name ----
start_archive first 0.05
FIRST=$ARCHIVE
start_archive second 0.05
eventually has_files "$DIR/second" 6
q "SELECT cairn_job_cancel($(newest_job))" >/dev/null
wait "$ARCHIVE"
check 'a canceled archive fails' 5 $?
kill "$FIRST"
wait "$FIRST"
check 'neither has a gap' '1 1' "$(count_ranges "$DIR/first/backup") $(count_ranges "$DIR/second/backup")"

# ---- a continuous schedule with a bucket ----
mkdir -p "$DIR/store/vault"
"$BUILD/tests/cluster/bucket" "$DIR/store" me secret >"$DIR/port" &
STARTED="$STARTED $!"
(umask 077 && printf '%064d\n' 7 >"$DIR/key")
eventually test -s "$DIR/port"
set -- s3://vault/b --endpoint "http://127.0.0.1:$(cat "$DIR/port")" --key "file:$DIR/key"
ends 0 'continuous=on' backup schedule "$@" --continuous --pace 100 --wait
touch "$DIR/store/out"
q 'DELETE FROM wide WHERE id % 3 = 0'
SUM=$(sum_of wide)
BEFORE=$(mark_time)
q 'DROP TABLE wide'
sleep "${OUTAGE_S:-0.5}"
rm "$DIR/store/out"
lists_drop() { status backup ls "$@" | grep cairn.public.wide; }
eventually lists_drop "$@"
check 'the outage has left no gap' 1 "$(count_ranges "$@")"
ends 0 '; complete' restore "$@" --table wide --complete --as-of "$BEFORE"
check 'the rows from the bucket' "$SUM" "$(sum_of wide)"

chain=$(ls -d "$DIR"/store/vault/b/2*)
ends 0 'continuous=on' backup schedule "$@" --continuous --pace 100 --every 1s --keep 1s --wait
has_expired() { ! has_files "$chain" 1; }
eventually has_expired
ends 0 'none' backup unschedule
ends 0 'restored database' restore "$@" --database cairn --as copy
check 'the rows after retention' "$SUM" "$(sql "$(node_url 1 | sed 's|/cairn$|/copy|')" -c 'SELECT count(*), sum(hashtext(t::text)) FROM wide t')"
end_rounds
