#!/bin/sh
# A table whose ranges are in several groups has the right size and statistics on every node.
# cairn_tablets and "cairnctl tablet ls" show its ranges, and their keys only to those who may read
# them.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=4 FIXED_LEADERS=1 SETTINGS='tablet_size_max = 0' start_cluster "$1"
is_true() { [ "$(q "SELECT $1" "${2:-1}" | tee "$DIR/last")" = t ] || ! cat "$DIR/last"; }
settles() { # NAME CONDITION [NODE]
    eventually is_true "$2" "${3:-1}"
    round_is "$1" 0
}
EVENT="FROM cairn_tablets WHERE relation = 'event'::regclass AND index_name IS NULL"

# Each row has 1 kB that cannot be compressed.
sql "$(node_url 1)" <<'END' || exit 1
CREATE TABLE event (id int PRIMARY KEY, body bytea);
CREATE TABLE note (title text PRIMARY KEY, body bytea);
INSERT INTO event SELECT i, (SELECT string_agg(sha512(int4send(16 * i + k)), '') FROM generate_series(1, 16) k)
    FROM generate_series(1, 12000) i;
INSERT INTO note SELECT E'it''s\t\033"<b>' || id, body FROM event WHERE id <= 20;
CREATE ROLE reader LOGIN;
VACUUM event;
SELECT count(cairn_tablet_split('event', ARRAY[k::text])) FROM unnest('{100,200,3000,11000}'::int[]) k;
SELECT cairn_tablet_split('note', ARRAY[max(title)]) FROM note;
SELECT cairn_tablet_move('event', '{100}', 2), cairn_tablet_move('event', '{200}', 3), cairn_tablet_move('event', '{3000}', 4);
END
settles 'the rows of each tablet' "bool_and(row_count / ('{99,100,2800,8000,1001}'::float8[])[range_number + 1] BETWEEN 0.9 AND 1.1) AND count(DISTINCT group_id) >= 3 $EVENT"

# ---- sizes and statistics ----
for node in 1 2 3 4; do
    settles "the tablets through node $node" "sum(row_count) BETWEEN 11000 AND 13000 AND sum(bytes) BETWEEN 11e6 AND 15e6 $EVENT" $node
    settles 'the size' "pg_table_size('event') BETWEEN 11e6 AND 16e6" $node
    settles 'the live rows' "n_live_tup BETWEEN 11000 AND 13000 FROM pg_stat_user_tables WHERE relname = 'event'" $node
    settles 'the estimate' "reltuples BETWEEN 11000 AND 13000 FROM pg_class WHERE relname = 'event'" $node
    check 'the histogram' '1|t|12000' "$(q "ANALYZE event; SELECT b[1], b[cardinality(b) / 2 + 1] BETWEEN 5000 AND 7000, b[cardinality(b)]
        FROM pg_stats, CAST(histogram_bounds::text AS int[]) b WHERE tablename = 'event' AND attname = 'id'" $node)"
done
settles 'the placement' "groups = (SELECT array_agg(DISTINCT group_id) $EVENT) FROM cairn_table_placement WHERE relation = 'event'::regclass"

# ---- load ----
shows_load() {
    q 'UPDATE event SET body = body WHERE id = 1'
    is_true "bool_and((writes_per_second > 0 AND reads_per_second > 0) = (range_number = 0)) $EVENT AND range_number < 3"
}
eventually shows_load

# ---- ranges ----
lists_ranges() {
    [ "$(status tablet ls event --plain | cut -f 4,12,13 | tr '\t' '|')" = "$(q "SELECT group_id, start_key, end_key $EVENT ORDER BY range_number")" ]
}
eventually lists_ranges
check 'the ranges adjoin' t "$(q "SELECT bool_and(start_key = before AND start_key ~ '^\(\d+\)\$') FROM (SELECT start_key, lag(end_key) OVER (ORDER BY range_number) before $EVENT) r")"
key=$(status tablet ls note --plain | sed -n 2p | cut -f 12)
check "the key $key is a SQL value" 1 "$(q "SELECT count(*) FROM note WHERE title = $key")"
check 'it is the same in JSON' "$key" "$(echo "SELECT :'j'::json #>> '{tablets,1,start_key}'" | sql "$(node_url 1)" -v "j=$(status tablet ls note --json)")"
check_absent 'the status has no keys' '<b>' status status --json

# A tablet that is changing its group is listed exactly once.
for round in $(seq 12); do
    q "SELECT cairn_tablet_move('event', '{100}', 2 + $round % 3)" >/dev/null &
    mover=$!
    for _ in 1 2 3 4; do status tablet ls event --plain | wc -l; done
    wait $mover
done >"$DIR/counts"
check 'the list during moves' 5 "$(sort -u "$DIR/counts")"

# ---- privileges ----
sees_keys() { q "$1; SET ROLE reader; SELECT count(start_key) + count(end_key) > 0, count(*) > 1 $EVENT"; }
check 'another column' 'f|t' "$(sees_keys 'GRANT SELECT (body) ON event TO reader')"
check 'cairnctl without the privilege' '' "$(PGUSER=reader && export PGUSER && status tablet ls event --plain | cut -f 12,13 | tr -d '\t\n')"
check 'the key column' 't|t' "$(sees_keys 'GRANT SELECT (id) ON event TO reader')"
check 'an unreadable table that shares the bounds' 'f|t' "$(sees_keys 'CREATE TABLE detail (id int PRIMARY KEY REFERENCES event, n int)')"
check 'its shared column' 't|t' "$(sees_keys 'GRANT SELECT (id) ON detail TO reader')"
check 'its row security' 'f|t' "$(sees_keys 'ALTER TABLE detail ENABLE ROW LEVEL SECURITY')"
check 'without that table' 't|t' "$(sees_keys 'DROP TABLE detail')"
check 'row security' 'f|t' "$(sees_keys 'ALTER TABLE event ENABLE ROW LEVEL SECURITY')"
end_rounds
