#!/bin/sh
# Every kind of backup has exactly the transactions that were prepared at its point in time. The
# source has three nodes whose ranges keep moving, and each restore goes into a single node.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
. "$(dirname "$0")/../support/prepared.sh"
: "${OPTIMIZATIONS:=shuffle_ranges=retry,backup_round_ms=200,transaction_spill_bytes=131072}"
use_ram_disk
start_cluster "$1"
openssl rand -hex 32 >"$DIR/key"
chmod 600 "$DIR/key"
KEY=file:$DIR/key
# restore_into SITE ARGUMENT...
restore_into() {
    target=$1
    shift
    start_site "$target"
    at "$target" 0 'restored as of' restore "$@"
}

at 1 0 'continuous=on' backup schedule "$DIR/archive" --continuous --pace 100 --wait
prepare_samples 1
prepared_at=$(on 1 'SELECT now()')
at 1 0 'whole as of' backup create "$DIR/manual" --key "$KEY" --pace 100
check 'no name is in plain text' 0 "$(cat "$DIR"/manual/*.backup | grep -ac elsewhere)"
restore_into 4 "$DIR/manual" --key "$KEY"

# ---- A restored cluster passes its transactions on. ----
at 4 0 'whole as of' backup create "$DIR/second" --pace 100
finish_samples 'a full backup' 4
stop_node 4
restore_into 5 "$DIR/second"
finish_samples 'the backup of a restored cluster' 5
stop_node 5

# ---- A copy of tables loses the transactions that change them. ----
at 2 5 'prepared transaction "notes", which changes table memo' restore "$DIR/manual" --key "$KEY" --table memo --as copy
at 2 5 'prepared transaction "elsewhere"' restore "$DIR/manual" --key "$KEY" --database branch --as copy
check 'nothing has changed' '0|0' \
    "$(on 2 "SELECT count(*), (SELECT count(*) FROM pg_database WHERE datname = 'copy') FROM pg_class WHERE relname = 'copy'")"
at 2 0 ': 5 rows' restore "$DIR/manual" --key "$KEY" --table memo --as copy --accept-loss
at 2 0 ': 1 rows' restore "$DIR/manual" --key "$KEY" --table untouched --as same

# ---- Finished transactions do not return, even if their names do. ----
finish_samples 'the source' 1
finished_at=$(on 1 'SELECT now()')
change() { check "$1" '' "$(on 2 "$1")"; }
# The rows of `wide` fit into three groups, but would spill in the one group of a single node.
change "CREATE TABLE wide (id int PRIMARY KEY, pad text) WITH (tablets = 3); CREATE EXTENSION vector;
    CREATE TABLE point (id int PRIMARY KEY, v vector(2)); CREATE INDEX nearby ON point USING hnsw (v vector_l2_ops);
    INSERT INTO point SELECT i, ARRAY[i, i] FROM generate_series(1, 20) i"
change "BEGIN; INSERT INTO wide SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, 150) i; PREPARE TRANSACTION 'payment'"
change "BEGIN; INSERT INTO point VALUES (0, '[0, 0]'); DELETE FROM point WHERE id = 1; PREPARE TRANSACTION 'vector'"
# These updates refer to the long values of the committed rows, which a restore gives new row IDs.
change "CREATE TABLE scroll (id int, n int, front text, back text) WITH (tablets = 2);
    INSERT INTO scroll SELECT i, 0, repeat(md5(i::text), 3000), repeat('b' || i, 40000) FROM generate_series(1, 4) i"
change "BEGIN; UPDATE scroll SET n = 1 WHERE id < 4; UPDATE scroll SET back = 'short' WHERE id = 2; PREPARE TRANSACTION 'scroll'"
at 1 0 'changed rows' backup create "$DIR/manual" --key "$KEY" --pace 100
on 1 "ROLLBACK PREPARED 'scroll'"
start_site 6
at 6 0 'invalid: index "nearby"' restore "$DIR/manual" --key "$KEY"
check 'an incremental backup' 'payment scroll vector' "$(names_at 6)"
on 6 "COMMIT PREPARED 'scroll'"
check 'its long values' '1|1|t|t 2|1|t|f 3|1|t|t 4|0|t|t' \
    "$(on 6 "SELECT id, n, front = repeat(md5(id::text), 3000), back = repeat('b' || id, 40000) FROM scroll ORDER BY id" | xargs)"
on 6 "COMMIT PREPARED 'payment'"
on 6 "COMMIT PREPARED 'vector'"
nearest() { on 6 "SET enable_seqscan = off; SELECT id FROM point ORDER BY v <-> '[0, 0]' LIMIT 2" | xargs; }
check 'its rows' '29512|150|0 2' "$(on 6 'SELECT sum(balance), (SELECT count(*) FROM wide) FROM account')|$(nearest)"
check 'the rebuilt vector index' '0 2' "$(on 6 'REINDEX INDEX nearby' && nearest)"
at 6 0 'skipped: 0' check
stop_node 6

# ---- A point in time of an archive. ----
has_archived() { "$BUILD/cairnctl" restore "$DIR/archive" --as-of "$finished_at" --table untouched --as dry --dry-run --url "$(node_http 1)"; }
eventually has_archived
restore_into 7 "$DIR/archive" --as-of "$prepared_at"
finish_samples 'a point in time' 7
stop_node 7
restore_into 8 "$DIR/archive" --as-of "$finished_at"
check 'a later point in time' '|29512' "$(names_at 8)|$(on 8 'SELECT sum(balance) FROM account')"
stop_node 8

# ---- The node is killed after the restore has committed, and before it has prepared them all. ----
change 'CREATE TABLE counter AS SELECT i AS id, 0 AS n FROM generate_series(1, 200) i'
for i in $(seq 200); do
    echo "BEGIN; UPDATE counter SET n = n + 1 WHERE id = $i; PREPARE TRANSACTION 'many $i';"
done | sql "$(node_url 1)"
at 1 0 'changed rows' backup create "$DIR/manual" --key "$KEY" --pace 100
start_site 9
"$BUILD/cairnctl" restore "$DIR/manual" --key "$KEY" --url "$(node_http 9)" >"$DIR/killed" 2>&1 &
restorer=$!
tail -n +1 -s 0.01 --pid "$restorer" -f "$(node_store 9).log" | {
    grep -q 'event=cluster_role role=demoted'
    kill_node 9
    kill -KILL "$restorer"
}
wait "$restorer"
start_site 9
eventually sql "$(node_url 9)" -c 'UPDATE counter SET n = 100 WHERE id IN (SELECT id FROM counter FOR UPDATE SKIP LOCKED)'
check 'the first write finds them all' '202|0' "$(on 9 'SELECT count(*), (SELECT sum(n) FROM counter) FROM pg_prepared_xacts')"
on 9 "SELECT format('COMMIT PREPARED %L;', gid) FROM pg_prepared_xacts" | sql "$(node_url 9)"
check 'each commits once' '1|1' "$(on 9 'SELECT min(n), max(n) FROM counter')"
stop_node 9

# ---- The stored sample (backups/README.md). ----
restore_into 10 "$SAMPLES/level-16"
finish_samples 'the stored backup' 10
end_rounds
