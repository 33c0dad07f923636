#!/bin/sh
# The write leases of a primary with three nodes, while the archive or a watcher fails.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=write_lease_ms=4000}"
use_ram_disk
start_cluster "$1"
has_problem() { holds "$1" "SELECT cairn_status() #>> '{standby,problem}' ~ '$2'"; }
insert() { sql_across_elections "$(node_url "$1")" -c "SET statement_timeout = '30s'" -c "INSERT INTO t VALUES ($1)"; }

mkdir "$DIR/mount"
on 1 'CREATE TABLE t (n int)'
at 1 0 'with-indexes=on' backup schedule "$DIR/mount/archive" --continuous --with-indexes --pace 100 --wait --marker-timeout 2min

# ---- a node joins a majority that writes without the archive ----
mv "$DIR/mount" "$DIR/away"
stop_node 3
start_node 3
eventually holds 3 'SELECT true'
insert 3
check 'the node does not wait for the timeout' 3 "$(on 3 'TABLE t')"

# ---- nodes that all start have no lease to share ----
for n in 1 2 3; do kill_node $n; done
for n in 1 2 3; do stop_node $n 2>/dev/null; done # This waits until the ports are free.
for n in 1 2 3; do start_node $n; done
for n in 1 2 3; do eventually has_problem $n 'delays commits'; done
mv "$DIR/away" "$DIR/mount"
insert 1

# ---- the watchers hang ----
for n in 1 2 3; do
    eventually pgrep -P "$(node_pid $n)" -f -- --markers
    xargs kill -STOP <"$DIR/said"
done
mkdir "$DIR/mount/archive/promoted"
echo 'Cluster abc was promoted to generation 2.' >"$DIR/mount/archive/promoted/0000000002.backup"
eventually holds 1 'SELECT pg_is_in_recovery()'
end_rounds
