#!/bin/sh
# Backups, a standby, jobs and checks follow tablets that keep splitting and moving in both clusters.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=shuffle_ranges=retry,backup_round_ms=200,archive_staged_bytes=0,reshard_entry_bytes=16384}"
use_ram_disk
start_cluster "$1"
start_site 4
BACKUP=$DIR/backup ARCHIVE=$DIR/archive
change() { check "$1" '' "$(on 1 "$1")"; }
sum_of() { on 2 "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }

change "CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now())"
for table in orders dropped narrowed; do
    change "CREATE TABLE $table (id int PRIMARY KEY, n int, note text UNIQUE)"
    change "INSERT INTO $table SELECT i, i, md5(i::text) FROM generate_series(1, 3000) i"
done
on 1 "SELECT FROM pg_create_logical_replication_slot('feed', 'test_decoding')" >/dev/null
at 1 0 'whole as of' backup create "$BACKUP" --pace 100
at 1 0 'continuous=on' backup schedule "$ARCHIVE" --continuous --with-indexes --pace 100 --wait
at 4 0 'applied up to' standby follow "$ARCHIVE" --wait

for round in 1 2 3 4; do
    change "UPDATE orders SET n = -n WHERE id % 100 = $round; DELETE FROM orders WHERE id % 100 = 5$round"
    await_applied 4 1
    at 2 0 ' changed rows' backup create "$BACKUP" --pace 100
    check 'these 61 rows, and at most a few of the catalog' 1 "$(grep -c ' 6[1-9] changed' "$DIR/said")"
done
check 'the change stream' 240 "$(on 3 "SELECT count(*) FROM pg_logical_slot_get_changes('feed', NULL, NULL)
    WHERE data LIKE 'table public.orders:%'")"
on 1 "SELECT pg_drop_replication_slot('feed')" >/dev/null

SUM=$(sum_of orders)
at 1 0 'as of' restore "$BACKUP" --table orders --as restored
check 'the restored table' "$SUM" "$(sum_of restored)"
change 'UPDATE dropped SET n = 0; UPDATE narrowed SET n = 0'
change 'DROP TABLE dropped; ALTER TABLE narrowed DROP n'
for job in 'CREATE INDEX CONCURRENTLY ON orders (n)' 'ALTER TABLE orders SET (tablets = 2)' \
    'ALTER TABLE orders RESET (tablets)' 'ALTER TABLE orders ALTER n TYPE text' \
    'CREATE INDEX ON orders (note, n)' 'VACUUM FULL orders' 'BEGIN; ALTER TABLE orders SET (tablets = 3); COMMIT'; do
    change "$job"
    check "the rows after $job" "$SUM" "$(sum_of orders)"
done

await_applied 4 1
same_dumps 'the standby' 1 4
eventually holds 4 "SELECT count(DISTINCT group_id) > 1 FROM cairn_tablets WHERE relation = 'narrowed'::regclass"
check 'the standby has loaded its tables once' 0 "$(grep -c 'again, because' "$(node_store 4).log")"
at 1 0 '"findings":[],"skipped":[]' check --json
end_rounds
