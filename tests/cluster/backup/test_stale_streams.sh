#!/bin/sh
# A switchover fails after it has passed on its streams, and is canceled by force. A later promotion
# of that standby must not start them. Node 1 publishes, site 4 subscribes, and site 5 is its standby.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
use_ram_disk
NODES=1 start_cluster "$1"
start_site 4
start_site 5

on 1 'CREATE TABLE t (id int); CREATE PUBLICATION p FOR TABLE t'
on 4 'CREATE TABLE t (id int)'
on 4 "CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1 port=$PORT user=cairn dbname=cairn' PUBLICATION p WITH (copy_data = false)"
on 1 'INSERT INTO t VALUES (1)'
eventually holds 4 'SELECT count(*) = 1 FROM t'
on 4 "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')" >/dev/null
at 4 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
ln -s east "$DIR/source"
at 5 0 'applied up to' standby follow "$DIR/source" --wait
on 4 "CALL cairn_set_role('demoted')"
eventually has_applied 5 "$(on 4 'SELECT demoted FROM cairn_stat_standby')"

# The standby is cut off with a copy of the archive, in which a marker makes the promotion fail.
eventually cp -RT "$DIR/east" "$DIR/copy"
mkdir "$DIR/copy/promoted"
echo 'Cluster abc was promoted to generation 2.' >"$DIR/copy/promoted/0000000002.backup"
ln -sfn copy "$DIR/source"
eventually holds 5 "SELECT cairn_status() #>> '{standby,problem}' ~ 'has replaced'"
at 5 5 'has already been promoted' standby promote --from "$(node_http 4)"
rm -r "$DIR/copy/promoted"

at 4 0 primary standby cancel --force
on 1 'INSERT INTO t VALUES (2)'
eventually holds 4 'SELECT count(*) = 2 FROM t'
eventually "$BUILD/cairnctl" standby promote --now --url "$(node_http 5)"
check 'the new primary lacks a row' 1 "$(on 5 'TABLE t')"
check 'its subscription does not skip that row' f "$(on 5 'SELECT subenabled FROM pg_subscription')"
check 'it has no slot' 0 "$(on 5 'SELECT count(*) FROM pg_replication_slots')"
end_rounds
