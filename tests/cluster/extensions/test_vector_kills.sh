#!/bin/sh
# While partitions of a vector index are split, no client gets an error, and a search of all
# partitions equals a table scan. The searches also agree after the maintaining node has been killed,
# at old snapshots too. ROUNDS is the number of kills.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},vector_partition_rows=16,vector_step_rows=32,index_scan=eager
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
A=$(node_url 1)

# A search that runs out of entries falls back on the table, which would hide a missing one. Each
# search therefore asks for a third of the rows, and together they cover all directions.
sql "$A" <<'SQL' || exit 1
CREATE EXTENSION vector;
CREATE TABLE item (id int PRIMARY KEY, v vector(4)) WITH (tablets = 3);
CREATE INDEX nearest ON item USING hnsw (v vector_l2_ops);
CREATE FUNCTION near(topic int) RETURNS vector RETURN
    ARRAY[sin(topic) * 3 + random(), cos(topic) * 3 + random(), random(), random()]::vector;
CREATE FUNCTION count_missed(q vector) RETURNS bigint STABLE LANGUAGE plpgsql SET hnsw.ef_search = 1000 AS $$
DECLARE n int := (SELECT count(*) / 3 FROM item);
BEGIN
    RETURN count(*) FROM unnest(ARRAY(SELECT v <-> q FROM item ORDER BY (v <-> q) + 0 LIMIT n),
        ARRAY(SELECT v <-> q FROM item ORDER BY v <-> q LIMIT n)) AS found (in_table, in_index)
        WHERE in_table IS DISTINCT FROM in_index;
END $$;
CREATE VIEW missed AS SELECT sum(count_missed(near(topic))) FROM generate_series(0, 5) topic;
INSERT INTO item SELECT i, near(0) FROM generate_series(0, 299) i;
SQL
check_plan() {
    check 'the index alone answers such a search' 1 "$(sql "$1" -c 'SET hnsw.ef_search = 1000' \
        -c "EXPLAIN ANALYZE SELECT id FROM item ORDER BY v <-> '[0,0,0,0]' LIMIT $2" | grep -c 'Seq Scan.*never executed')"
}
count_splits() { curl -s "http://$(node_http "$1")/metrics" | awk '/^cairn_vector_index_splits/ { n += $2 } END { print n + 0 }'; }
# Rebalancing may give the index to another node first.
has_split() { [ "$(count_splits "$1")" -gt "$2" ] || [ "$(leader_of item)" != "$1" ]; }

# Each client writes its own rows, so only maintenance could make it fail.
for level in 'READ COMMITTED' 'REPEATABLE READ' SERIALIZABLE; do
    cat <<SQL
\set id random(1, 60) * 4 + :client_id
BEGIN ISOLATION LEVEL $level;
SELECT v FROM item WHERE id = :id;
\sleep 10 ms
UPDATE item SET v = near(:id % 3) WHERE id = :id;
DELETE FROM item WHERE id = :id + 4;
INSERT INTO item VALUES (:id + 4, near(:id % 3));
COMMIT;
SQL
done >"$DIR/writer.sql"
printf '%s\n' 'SELECT 1 / (count_missed(near(:id)) = 0)::int;' >>"$DIR/writer.sql"
start_writers() {
    pgbench -n -c 3 -T 100000 --verbose-errors -f "$DIR/writer.sql" "$1" >"$DIR/writers" 2>&1 &
    LOAD_PID=$!
}
stop_writers() {
    kill -ALRM "$LOAD_PID" # This ends pgbench as its time limit would.
    wait "$LOAD_PID"
    check 'no writer gets a wrong answer or is aborted' '0 ' "$? $(grep aborted "$DIR/writers")"
    LOAD_PID=
}
# The session reads descriptor 8, and keeps one snapshot.
open_snapshot() {
    feed 8 sql "$1" >"$DIR/old" 2>&1
    session=$!
    echo 'BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE missed;' >&8
    eventually test -s "$DIR/old"
}
close_snapshot() {
    printf '%s\n' 'TABLE missed; UPDATE item SET v = near(0) WHERE id BETWEEN 260 AND 299; TABLE missed; COMMIT;' '\q' >&8
    exec 8>&-
    wait "$session"
    check 'an old snapshot, before and after its own writes' '0 0 0' "$(paste -sd ' ' "$DIR/old")"
}
# Replaces the rows of an earlier topic with new ones, so that partitions are split and merged.
add_topic() {
    sql "$1" -c "DELETE FROM item WHERE id BETWEEN 1000 AND $2 * 1000 - 1001;
        INSERT INTO item SELECT $2 * 1000 + i, near($2) FROM generate_series(1, 600) i" || exit 1
}
is_even() {
    grep -ah 'vector_index_maintained index=nearest ' "$DIR"/nodes/*.log | sort | tail -n 1 |
        grep -E "entries=$1 largest=[0-9][0-9] "
}

open_snapshot "$A"
start_writers "$(node_url 2)"
sql "$A" -c 'CREATE INDEX CONCURRENTLY second ON item USING ivfflat (v vector_ip_ops)'
add_topic "$A" 1
eventually is_even '(89|90).'
close_snapshot
stop_writers
check_plan "$A" 300
check 'no writer has a conflict' '' "$(grep ERROR "$DIR/writers")"
ends 0 'findings: 0, skipped: 0' check --database cairn
sql "$A" -c 'DROP INDEX second'

for topic in $(seq 2 $((${ROUNDS:-1} + 1))); do
    victim=$(leader_of item)
    B=$(node_url $((victim % 3 + 1)))
    # The prepared transaction keeps one split unfinished until after the kill.
    sql "$B" -c BEGIN -c "INSERT INTO item VALUES (-$topic, near($topic))" -c "PREPARE TRANSACTION 'pin'"
    start_writers "$B"
    open_snapshot "$B"
    splits=$(count_splits "$victim")
    add_topic "$B" "$topic"
    eventually has_split "$victim" "$splits"
    kill_node "$victim"
    check 'a search after the kill' 0 "$(sql "$B" -c 'TABLE missed')"
    check_plan "$B" 500
    sql "$B" -c "COMMIT PREPARED 'pin'"
    close_snapshot
    start_node "$victim"
    wait_healthy
    eventually is_even '1[45]..'
    stop_writers
    check 'a search after the splits' 0 "$(sql "$B" -c 'TABLE missed')"
    ends 0 'findings: 0, skipped: 0' check --database cairn
done
end_rounds
