#!/bin/sh
# Scheduled backups: the declaration, failures, the loss of the running node, and retention.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret
field() { ask "$1" "SELECT cairn_status() #>> '{backup,$2}'"; }
field_is() { [ "$(field "$1" "$2")" = "$3" ]; }
metric() { curl -s "http://$(http_of "$1")/metrics" | sed -n "s/^cairn_backup_$2 //p"; }
chains() { find "$1" -name 0000000001.backup | sed 's|/[^/]*$||' | sort; }

mkdir -p "$DIR/store/vault"
"$BUILD/tests/cluster/bucket" "$DIR/store" me secret >"$DIR/port" &
STARTED="$STARTED $!"
for n in 1 2 3; do node_up $n --insecure --join "$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)"; done
PGSSLMODE=nonsense node_up 4 # A secure cluster of one node, whose variables the run must ignore.
unset PGSSLMODE
for n in 1 2 3 4; do said $n '^ready'; done
eventually test -s "$DIR/port"
ENDPOINT=http://127.0.0.1:$(cat "$DIR/port")
ask 1 'CREATE TABLE t AS SELECT 1 AS n'

# ---- the declaration ----
for text in '' to=relative 'to=/b every=5' 'to=/b every=0s' 'to=/b keep=6m' 'to=/b to=/c' 'to=/b secret=x' \
    'to=/b key=command:true' 'to=/b region=r' 'to=/b at=25:00' 'to=/b every=7h at=02:00' \
    "to=s3://vault endpoint=http://me:secret@${ENDPOINT#*//}"; do
    has "the schedule '$text'" 'invalid backup schedule' "$(ask 1 "ALTER SYSTEM SET backup_schedule = '$(echo "$text" | sed "s|=/|=$DIR/|g")'")"
done
check 'no backup yet' '-1 0' "$(metric 2 age_seconds) $(metric 2 interval_seconds)"
at 1 backup create "$DIR/manual" --pace 100 >/dev/null
eventually field_is 2 last_backup,text "$DIR/manual"
has 'the age of a manual backup' 'old, and none is scheduled' "$(at 2 status)"

# ---- a failure is reported, and ends by itself ----
DEST="$DIR/mount/it's here"
has 'a missing mount' 'cannot write backups to' "$(at 2 backup schedule "$DEST")"
mkdir "$DIR/mount"
at 2 backup schedule "$DEST" --every 1s --pace 100 --wait >"$DIR/out"
check 'a schedule' 0 $?
mv "$DIR/mount" "$DIR/unmounted"
has_cause() { field 2 problem | grep 'cannot write backups to'; }
eventually has_cause
check 'its metrics' '1 1' "$(metric 2 failing) $(metric 2 interval_seconds)"
check 'one warning' 1 "$(at 2 status | grep -c '^warning: .*the scheduled backup failed')"
at 2 backup status >/dev/null
check 'backup status' 3 $?
mv "$DIR/unmounted" "$DIR/mount"
eventually field_is 2 last_result success
has 'a manual backup into the destination' 'holds scheduled backups' "$(at 1 backup create "$DEST")"

# ---- the node that takes the backups is lost ----
ask 1 'INSERT INTO t VALUES (2)'
runner=$(field 2 last_scheduled,node)
for n in 1 2 3; do
    if [ "$(ask $n "SELECT cairn_status() ->> 'node'")" = "$runner" ]; then lost=$n; else alive=$n; fi
done
kill -KILL "$(cat "$DIR/n$lost.pid")"
has_moved() { field "$alive" last_scheduled,node | grep -x '[1-3]' | grep -qvx "$runner"; }
eventually has_moved
for n in 1 2 3; do [ $n = "$lost" ] || kill -KILL "$(cat "$DIR/n$n.pid")"; done
has 'a restore from the destination' 'restored as of' "$(at 4 restore "$DEST")"
check 'its rows, and no schedule' '3|' "$(ask 4 "SELECT sum(n), current_setting('backup_schedule') FROM t")"

# ---- retention, one run at a time ----
CLUSTER=$(ask 4 "SELECT cairn_status() ->> 'cluster'")
run() { # SCHEDULE [OPTION]
    "$BUILD/cairnctl" backup run "$1 pace=100" "$DIR/.s.PGSQL.$((PORT + 3))" "$CLUSTER" --user cairn --database cairn ${2:+"$2"} |
        grep '	'
}
words() { run "$@" | cut -f 1 | xargs; }
# Succeeds if the newest chain is more than a second old, by its name and by its first file.
has_aged() {
    newest=$(chains "$1" | tail -n 1)
    [ "$(basename "$newest" | cut -c 1-8,10-15)" -lt "$(date -u +%Y%m%d%H%M%S)" ] &&
        [ -n "$(find "$newest/0000000001.backup" ! -newermt '1 second ago')" ]
}
corrupt() { printf XXXX | dd of="$1/0000000001.backup" bs=1 seek=20 conv=notrunc 2>/dev/null; }
ln -s "$DEST" "$DIR/foreign"
has "another cluster's destination" 'holds backups of cluster' "$(run "to=$DIR/foreign keep=1s")"
has 'a manual backup as the destination' 'holds a manual backup' "$(run "to=$DIR/manual")"
KEPT=$DIR/kept BUCKET="to=s3://vault/kept endpoint=$ENDPOINT"
words "to=$KEPT" >"$DIR/other" &
check 'two runs at once' succeeded "$(words "to=$KEPT")"
wait $!
check 'they share a chain' 'succeeded 1 2' "$(cat "$DIR/other") $(chains "$KEPT" | wc -l) $(find "$KEPT" -name '*.backup' | wc -l)"
first=$(chains "$KEPT")
point=$(at 4 backup verify "$KEPT" --json | cut -d '"' -f 4)
mkdir "$KEPT/notes"
ask 4 'INSERT INTO t VALUES (4)'
check 'a second chain' 'verified succeeded' "$(words "to=$KEPT full-every=1s" --verify)"
check 'two chains in a bucket' 'succeeded succeeded' "$(words "$BUCKET") $(words "$BUCKET full-every=1s")"
has 'a point in the older chain' ': 2 rows' "$(at 4 restore "$KEPT" --as-of "$point" --table t --as older)"
corrupt "$(chains "$KEPT" | tail -n 1)"
at 4 backup verify "$KEPT" >/dev/null
check 'verify reads all chains' 5 $?
eventually has_aged "$KEPT"
check 'a corrupt chain is no anchor' 'damaged succeeded' "$(words "to=$KEPT keep=1s")"
check 'the older chain is kept' "$first" "$(chains "$KEPT" | head -n 1)"
eventually has_aged "$KEPT"
eventually has_aged "$DIR/store/vault/kept"
check 'nothing is deleted after a failure' failed "$(CLUSTER=$(printf '%.8s%024d' "$CLUSTER" 0) words "to=$KEPT keep=1s full-every=7d")"
check 'expired chains' 'deleted deleted succeeded' "$(words "to=$KEPT keep=1s full-every=7d")"
check 'the base and other folders remain' "$(chains "$KEPT") $KEPT/lock $KEPT/notes" "$(echo "$KEPT"/*)"
check 'an expired chain in a bucket' 'deleted succeeded 1' "$(words "$BUCKET keep=1s full-every=7d") $(chains "$DIR/store/vault/kept" | wc -l)"
corrupt "$(chains "$KEPT")"
check 'a corrupt chain is replaced' 'damaged succeeded 2' "$(words "to=$KEPT") $(chains "$KEPT" | wc -l)"
mkdir "$KEPT/20990101T000000Z-$(printf %.8s "$CLUSTER")"
has 'an unfinished chain is passed over' ': 3 rows' "$(at 4 restore "$KEPT" --table t --as latest)"

# ---- a secure node, with a password, encryption and a bucket ----
printf '%064d\n' 7 >"$DIR/key"
ask 4 "ALTER ROLE cairn PASSWORD 'x'"
export PGPASSWORD=x
set -- s3://vault/secret --endpoint "$ENDPOINT" --key "file:$DIR/key"
at 4 backup schedule "$@" --every 36500d --pace 100 --wait >"$DIR/out"
check 'a schedule to a bucket' 0 "$?$(grep PROBLEM "$DIR/out")"
has 'its backup' 'whole up to' "$(at 4 backup verify "$@")"
has 'it needs the key' 'encrypted' "$(at 4 backup verify "$1" "$2" "$3")"
verified=$(field 4 last_verified,time_us)
node_down 4
CORES=2 node_up 4
eventually field_is 4 last_verified,time_us "${verified:-missing}"

# ---- a run that waits for its lock holds none of the node's sockets, and ends with its schedule ----
run_pid() { grep -ls "^PPid:[[:space:]]*$(cat "$DIR/n4.pid")\$" /proc/[0-9]*/status | cut -d / -f 3; }
is_waiting() { [ -n "$(find "/proc/$(run_pid)/fd" -lname '*/kept/lock')" ]; }
has_ended() { [ -z "$(run_pid)" ]; }
mkfifo "$DIR/input"
exec 9<>"$DIR/input"
for n in 1 2; do # One of these sessions moves to the second core.
    psql -XAt -h "$DIR" -p "$((PORT + 3))" -U cairn cairn -c 'SELECT 1' -f - <"$DIR/input" >"$DIR/session$n" 9>&- &
    eventually test -s "$DIR/session$n"
done
exec 8<"$KEPT/lock"
flock 8
at 4 backup schedule "$KEPT" --key '' >/dev/null
eventually is_waiting
check 'inherited sockets' '' "$(find "/proc/$(run_pid)/fd" -lname 'socket:*')"
has 'unschedule' 'schedule       none' "$(at 4 backup unschedule)"
eventually has_ended
end_rounds
