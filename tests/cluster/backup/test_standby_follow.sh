#!/bin/sh
# A standby of three nodes follows every kind of change of a single-node primary, over the loss of
# its follower's node and a restart. No query sees a part of a transaction. After the promotion, the
# old primary follows in turn.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200,standby_checkpoint_ms=0,standby_query_wait_ms=2000,archive_staged_bytes=0}"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
start_site 4
DEST=$DIR/archive
change() { check "$1" '' "$(on 4 "$1" "${2:-}")"; }

change "CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now());
    CREATE EXTENSION vector; CREATE ROLE reader LOGIN; CREATE TYPE mood AS ENUM ('calm');
    CREATE TABLE accounts (id serial PRIMARY KEY, balance int NOT NULL) WITH (tablets = 3);
    INSERT INTO accounts (balance) SELECT 100 FROM generate_series(1, 30); CREATE INDEX ON accounts (balance);
    CREATE TABLE docs (id int PRIMARY KEY, body jsonb, v vector(2), mood mood);
    INSERT INTO docs SELECT i, jsonb_build_object('k', i), ARRAY[i, 1], 'calm' FROM generate_series(1, 200) i;
    CREATE INDEX ON docs USING gin (body); CREATE INDEX ON docs USING hnsw (v vector_l2_ops);
    CREATE TABLE events (day int, note text) PARTITION BY LIST (day); CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1);
    CREATE TABLE keyless AS SELECT i FROM generate_series(1, 10) i"
for table in dropped truncated narrowed rewritten resharded swapped; do
    change "CREATE TABLE $table (id int PRIMARY KEY, n int, note text UNIQUE) WITH (tablets = 2);
        INSERT INTO $table SELECT i, i, md5(i::text) FROM generate_series(1, 300) i"
done
change 'DROP DATABASE postgres' # The first follower is connected to it.
change 'CREATE DATABASE doomed'
change 'CREATE TABLE inner_table AS SELECT 1 AS n' doomed
at 4 0 'continuous=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --wait
at 4 5 'it is a primary with relation' standby follow "$DEST"
at 1 2 'must be an absolute directory' standby follow archive
at 1 2 '--delay must be' standby follow "$DEST" --delay soon
at 1 0 'applied up to' standby follow "$DEST" --wait

# ---- changes of every kind, under transfers ----
while [ ! -e "$DIR/stop" ] && [ -d "$DIR" ]; do
    on 4 'UPDATE accounts SET balance = balance + CASE WHEN id <= 15 THEN 1 ELSE -1 END' >/dev/null
    sql "$(node_url 3)" -c 'SELECT sum(balance), count(*) FROM accounts' >>"$DIR/sums" 2>/dev/null
    sleep 0.2
done &
transfers=$!
change "DROP TABLE dropped; TRUNCATE truncated; INSERT INTO truncated VALUES (1, 1, 'again');
    ALTER TABLE narrowed DROP n, ADD extra int DEFAULT 7; UPDATE narrowed SET extra = id WHERE id < 9;
    CREATE TABLE events_2 PARTITION OF events FOR VALUES IN (2); INSERT INTO events VALUES (1, 'a'), (2, 'b');
    ALTER TABLE swapped RENAME TO spare; ALTER TABLE keyless RENAME TO swapped; ALTER TABLE spare RENAME TO keyless;
    DELETE FROM docs WHERE id % 3 = 0; GRANT SELECT ON docs TO reader; CREATE SEQUENCE tickets"
change "ALTER TYPE mood ADD VALUE 'cross'"
change "UPDATE docs SET mood = 'cross', body = '{\"k\": 0}', v = '[0,0]' WHERE id = 1"
change 'ALTER TABLE rewritten ALTER n TYPE text'
change 'DROP DATABASE doomed'
change "CREATE TABLESPACE near LOCATION ''"
change 'ALTER TABLE keyless SET TABLESPACE near'
change 'CREATE DATABASE shop'
change "CREATE TABLE items AS SELECT lo_from_bytea(7001, 'large') AS picture" shop
await_applied 2 4
job_kill_node 1
change 'ALTER TABLE resharded SET (tablets = 5)'
change 'ALTER TABLE accounts SET (tablets = 2)'
change 'CREATE INDEX CONCURRENTLY ON narrowed (extra)'
change 'REINDEX INDEX CONCURRENTLY swapped_note_key'
change "ALTER SYSTEM SET lock_timeout = '7min'"
change 'ANALYZE docs'
await_applied 2 4
start_node 1
at 4 0 'continuous=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --full-every 1s --wait
has_chains() { [ "$(find "$DEST" -maxdepth 1 -name '2*' | wc -l)" -ge 3 ]; }
eventually has_chains
at 4 0 'continuous=on' backup schedule "$DEST" --full-every '' --wait
wait_healthy
job_restart_all --region west
touch "$DIR/stop"
wait "$transfers"
check 'the sequence' 1 "$(on 4 "SELECT nextval('tickets')")"
await_applied 2 4
check 'every query saw whole transfers' '3000|30' "$(sort -u "$DIR/sums")"
check 'new chains are skipped' 0 "$(cat "$DIR"/nodes/n[123].log | grep -ac standby_reloads)"
same_dumps 'all changes' 4 3
check 'settings follow, except the schedule' '7min|' "$(on 1 "SELECT current_setting('lock_timeout'), cairn_status() #>> '{backup,schedule}'")"
check "the primary's role reads through copied indexes" '1|1' "$(on 3 "SET ROLE reader; SET enable_seqscan = off;
    SELECT (SELECT id FROM docs WHERE body @> '{\"k\": 0}'), (SELECT id FROM docs ORDER BY v <-> '[0,0]' LIMIT 1)")"

# ---- a query that blocks a schema change is ended ----
on 2 'BEGIN; SELECT count(*) FROM truncated; SELECT pg_sleep(600)' >"$DIR/blocker" &
blocker=$!
eventually holds 2 "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
change 'DROP TABLE truncated'
await_applied 2 4
wait "$blocker"
check 'the blocking session' 1 "$(grep -c 'terminating connection due to conflict with recovery' "$DIR/blocker")"

# ---- promotion ----
check 'a slot' old "$(on 4 "SELECT slot_name FROM pg_create_logical_replication_slot('old', 'pgoutput')")"
change "BEGIN; INSERT INTO docs (id) VALUES (999); PREPARE TRANSACTION 'undecided'"
await_applied 2 4
stop_node 4
at 2 0 'promoted to generation 2' standby promote
check 'the prepared transaction' '' "$(on 3 "ROLLBACK PREPARED 'undecided'")"
at 2 0 'primary already' standby promote
check 'the role' 'primary|2' "$(on 3 'SELECT role, generation FROM cairn_stat_standby')"
check 'sequences and row IDs continue' 't|t|11' "$(on 1 "INSERT INTO swapped VALUES (11); INSERT INTO accounts (balance) VALUES (0);
    SELECT nextval('tickets') > 1, (SELECT max(id) > 30 FROM accounts), (SELECT count(*) FROM swapped)")"
check 'OIDs continue' t "$(on 3 "CREATE TABLE newest (n int); SELECT max(oid) = 'newest'::regclass FROM pg_class")"
at 1 0 '' check

# ---- the old primary finds the marker, and follows in turn ----
start_site 4
eventually holds 4 "SELECT role = 'demoted' FROM cairn_stat_standby"
at 1 0 'continuous=on' backup schedule "$DIR/return" --continuous --with-indexes --pace 100 --wait
at 4 5 'any commits of this former primary' standby follow "$DIR/return"
check 'the refusal names the slot' 1 "$(grep -c 'replication slot "old"' "$DIR/said")"
check 'the refusal changes nothing' demoted "$(on 4 'SELECT role FROM cairn_stat_standby')"
at 4 5 "the archive is this cluster's own" standby follow "$DEST" --wait --accept-loss
at 4 0 'applied up to' standby follow "$DIR/return" --wait
await_applied 4 1
same_dumps 'the failback' 1 4
check 'a policy' '' "$(on 1 "ALTER TABLESPACE near SET (regions = 'west')" | grep ERROR)"
await_applied 4 1
check 'which the standby cannot meet' t "$(on 4 "SELECT warning LIKE '%placement policy%near%' FROM cairn_stat_standby")"
at 4 0 'promoted to generation 3' standby promote
check 'its cached OIDs are void' t "$(on 4 "CREATE TABLE last (n int); SELECT max(oid) = 'last'::regclass FROM pg_class")"
check 'its slot is lost' lost "$(on 4 'SELECT wal_status FROM pg_replication_slots')"
at 4 0 '' check
end_rounds
