#!/bin/sh
# A backup rests only while the application is busy, unless it has a fixed pace.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=job_load_sample_ms=10}"
use_ram_disk
NODES=1 start_cluster "$1"
ends_at_pace() { rm -rf "$DIR/backup" && status backup create "$DIR/backup" --json | grep "\"pace\":$1,"; }

q 'CREATE TABLE big AS SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 80000) i'
eventually ends_at_pace 100
ends 0 '"pace":10,' backup create "$DIR/fixed" --pace 10 --json

yes 'SELECT pg_sleep(0.05);' | psql -X "$(node_url 1)" >/dev/null 2>&1 &
STARTED="$STARTED $!"
eventually ends_at_pace 10
end_rounds
