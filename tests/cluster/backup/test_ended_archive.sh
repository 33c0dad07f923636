#!/bin/sh
# A standby is not promoted beside a primary that has left its archive, and does not silently give up
# commits that the promoted standby lacks. Site 4 is the primary, and sites 5 and 6 are its standbys.
# Site 7 is a standby of site 6.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=500,write_lease_ms=4000}"
use_ram_disk
NODES=1 start_cluster "$1"
stop_cluster
schedule() { at "$1" 0 'with-indexes=on' backup schedule "$DIR/$2" --continuous --with-indexes --pace 100 --wait; }
follow() { at "$1" 0 'applied up to' standby follow "$DIR/$2" --wait; }
rows_of() { on "$1" 'SELECT n FROM t ORDER BY n' | xargs; }
count() { find "$DIR/$1" -path "*/$2/*.backup" | wc -l; }

for n in 4 5 6 7; do start_site $n; done
on 4 'CREATE TABLE t AS SELECT 1 AS n'
schedule 4 first
follow 5 first

# ---- each way to leave an archive ----
at 4 0 'keep=9d' backup schedule "$DIR/first/" --keep 9d
check 'another option does not close the archive' 0 "$(count first closed)"
schedule 4 second
at 5 5 'the primary has stopped archiving there' standby promote
follow 5 second
at 4 0 'continuous=on' backup schedule "$DIR/second" --reset --continuous
check 'a schedule without indexes closes it' 1 "$(count second closed)"
schedule 4 third
follow 5 third
on 4 'ALTER SYSTEM RESET backup_schedule'
at 5 5 'the primary has stopped archiving there' standby promote
check 'the refusals leave no marker' 0 "$(count . promoted)"

# ---- the archive is used again, and its standbys differ when the primary is lost ----
reopened=$(on 4 'SELECT now()')
schedule 4 third
follow 6 third
schedule 5 relay
follow 6 relay
follow 6 third
schedule 6 cascade
follow 7 cascade
eventually holds 5 "SELECT applied > '$reopened'::timestamptz + '9s' FROM cairn_stat_standby"
at 5 0 'following' standby follow "$DIR/third" --delay 1h
on 4 'INSERT INTO t VALUES (2)'
eventually holds 7 'SELECT count(*) = 2 FROM t'
kill_node 4
schedule 5 fourth
at 6 5 'any commits that this standby has applied' standby follow "$DIR/fourth" --wait
at 5 0 'promoted to generation 2' standby promote --as-of "$(on 5 'SELECT applied FROM cairn_stat_standby')"

schedule 5 fifth
at 7 5 'any commits that this standby has applied' standby follow "$DIR/fifth" --wait
at 6 5 'any commits that this standby has applied' standby follow "$DIR/fifth" --wait
check 'the refusal keeps the rows and the source' "1 2 $DIR/third" "$(rows_of 6) $(on 6 'SELECT source FROM cairn_stat_standby')"
at 6 0 'accepted as lost' standby follow "$DIR/fifth" --wait --accept-loss
check 'the standby has the rows of the new primary' 1 "$(rows_of 6)"

# ---- an archive that is gone ----
rm -r "$DIR/fifth" && touch "$DIR/fifth"
at 5 5 'could be promoted beside this cluster' backup unschedule
at 5 5 'could be promoted beside this cluster' backup schedule "$DIR/sixth"
at 5 0 'could not be told' backup schedule "$DIR/sixth" --continuous --with-indexes --pace 100 --wait --accept-loss

# ---- an archive that hangs, because no process writes to the pipe ----
mkdir "$DIR/sixth/promoted" && mkfifo "$DIR/sixth/promoted/0000000003.backup"
at 5 5 'the archive does not answer' backup unschedule
check 'the acceptance in SQL' 1 "$(sql "$(node_url 5)" -c 'SET cairn.accept_loss = true' \
    -c 'ALTER SYSTEM RESET backup_schedule' 2>&1 | grep -c 'WARNING:.*could not be told')"
end_rounds
