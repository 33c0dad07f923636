#!/bin/sh
# A switchover carries the slot of a consumer that confirms its position only when it is asked to.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
use_ram_disk
NODES=1 start_cluster "$1"
start_site 4
on 1 'CREATE TABLE item (id int)'
on 1 "SELECT pg_create_logical_replication_slot('feed', 'test_decoding')"
at 1 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
at 4 0 'applied up to' standby follow "$DIR/east" --wait
at 4 0 'with-indexes=on' backup schedule "$DIR/west" --continuous --with-indexes --pace 100 --wait

pg_recvlogical -d "$(node_url 1)" -S feed --start --no-loop --status-interval 3600 --fsync-interval 3600 \
    -f "$DIR/changes" 2>"$DIR/ended" &
for id in 1 2; do
    on 1 "INSERT INTO item VALUES ($id)"
    eventually grep -qs "INSERT.*:$id" "$DIR/changes"
done
at 4 0 'carried over replication slot "feed"' standby promote --from "$(node_http 1)"

eventually grep -q HINT "$DIR/ended"
check 'the consumer is sent to the new primary' 1 "$(grep -c 'Connect to the new primary' "$DIR/ended")"
end_rounds
