#!/bin/sh
# A full backup keeps one version of each row, through both its connection and its hold. When it is
# continued, it also gets the changes whose history was dropped meanwhile.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=backup_checkpoint_ms=200}"
use_ram_disk
NODES=1 start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1"; }
sum_of() { q "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
has_checkpoint() { [ -n "$(find "$DIR/backup" -name '*.backup' 2>/dev/null)" ]; }
has_dead_rows() {
    q 'VACUUM FULL cart' && [ "$(q "SELECT n_dead_tup FROM pg_stat_user_tables WHERE relname = 'cart'")" = "$1" ]
}

# The newest table is read first.
q 'CREATE TABLE cart (id int PRIMARY KEY, n int); INSERT INTO cart SELECT generate_series(1, 100), 0'
q 'CREATE TABLE big AS SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 80000) i'
"$BUILD/cairnctl" backup create "$DIR/backup" --pace 1 --url "$(node_http 1)" &
ctl=$!
STARTED="$STARTED $ctl"
eventually has_checkpoint
kill -STOP $ctl

q 'INSERT INTO cart SELECT generate_series(101, 200), 0'
for _ in 1 2 3 4 5; do
    q 'UPDATE cart SET n = n + 1'
done
q 'DELETE FROM cart WHERE id > 90'
# These are the backup's 100 versions, and the tombstones of 10 of them.
eventually has_dead_rows 110
kill -KILL $ctl
wait $ctl 2>/dev/null

ends 0 'continuing the backup' backup create "$DIR/backup" --pace 100
ends 0 restored restore "$DIR/backup" --table cart --as copy
check 'the restored rows' "$(sum_of cart)" "$(sum_of copy)"
eventually has_dead_rows 0
end_rounds
