#!/bin/sh
# A node restarts far behind the others, so its replicas lack some healthy tables and indexes. It
# must not try to repair them.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
one=$(node_url 1)
sql "$one" -c 'CREATE TABLE heavy (id int PRIMARY KEY, t text)' -c 'CREATE TABLE emptied (a int)' -c 'CREATE TABLE indexed (a int)' \
    -c 'INSERT INTO emptied VALUES (1)' -c 'INSERT INTO indexed SELECT generate_series(1, 100)'
wait_healthy
kill_node 3
sql "$one" -c "INSERT INTO heavy SELECT i, repeat(md5(i::text), 20) FROM generate_series(1, 100000) AS i" \
    -c 'TRUNCATE emptied' -c 'INSERT INTO emptied VALUES (2)' -c 'CREATE INDEX ON indexed (a)' -c 'ALTER TABLE indexed ADD b int'
lines=$(wc -l <"$(node_store 3).log")
start_node 3
wait_healthy
round_is "the node catches up" $?
# There is no event to wait for. The node checks its tables every second until it has caught up.
sleep 1.5
tail -n +"$((lines + 1))" "$(node_store 3).log" >"$DIR/since"
grep -q event=ready "$DIR/since" && ! grep -E 'table_(mended|unfit)' "$DIR/since"
round_is "and mends nothing" $?
[ "$(sql "$(node_url 3)" -c 'SELECT a FROM emptied' -c 'SELECT count(*), count(b) FROM indexed WHERE a > 0' | paste -sd' ')" = "2 100|0" ]
round_is "its tables are as the others have them" $?
end_rounds
