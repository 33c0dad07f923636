#!/bin/sh
# An idle transaction keeps old row versions only while it can still read them.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
url=$(node_url 1)
age() { curl -s --noproxy '*' "http://$(node_http 1)/metrics" | awk '$1 == "cairn_oldest_snapshot_age_seconds" { print int($2) }'; }
is_kept() { [ "$(age)" -ge 2 ]; }
is_released() { [ "$(age)" -eq 0 ]; }

sql "$url" -c 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 5000)'
feed 8 sql "$url" >"$DIR/answers"
client=$!

echo 'BEGIN; DELETE FROM t WHERE id = 1; DECLARE c CURSOR FOR SELECT id FROM t ORDER BY id; FETCH c;' >&8
eventually is_kept
echo 'CLOSE c; SELECT count(*) FROM t;' >&8
eventually is_released

echo 'SELECT pg_export_snapshot() IS NOT NULL; SELECT count(*) FROM t;' >&8
eventually is_kept
echo 'COMMIT;' >&8
eventually is_released

echo 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t;' >&8
eventually is_kept
exec 8>&-
wait $client
check 'the answers' '2 4999 t 4999 4999' "$(xargs <"$DIR/answers")"
end_rounds
