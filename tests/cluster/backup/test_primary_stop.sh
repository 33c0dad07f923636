#!/bin/sh
# A primary archives its last commits even if the stop signal reaches all its processes, as under
# systemd. Site 4 is that primary. Site 5 is unrelated, and ignores the markers of site 4's archive.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
NODES=1 start_cluster "$1"
schedule() { at "$@" backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait; }

start_site 4
on 4 'CREATE TABLE t (id serial)'
schedule 4 0 'with-indexes=on'
yes 'INSERT INTO t DEFAULT VALUES;' | head -n 50 | sql "$(node_url 4)"
# shellcheck disable=SC2046
kill -TERM "$(node_pid 4)" $(cat "/proc/$(node_pid 4)"/task/*/children)
wait "$(node_pid 4)"
check 'the last round' '' "$(grep -a backup_last_round_failed "$(node_store 4).log")"
at 1 0 'applied up to' standby follow "$DIR/archive" --wait
check 'the standby has the last commit' 50 "$(on 1 'SELECT count(*) FROM t')"

start_site 4
check 'the sequence has no gap' 51 "$(on 4 'INSERT INTO t DEFAULT VALUES RETURNING id')"
at 1 0 'promoted to generation 2' standby promote
stop_node 4

# After the restart, a commit waits until the node has looked for the marker.
start_site 5
schedule 5 5 'holds backups of cluster'
stop_node 5
start_site 5
check 'a wrong destination does not demote' '' "$(on 5 'CREATE TABLE t ()')"
end_rounds
