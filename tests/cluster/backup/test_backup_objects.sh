#!/bin/sh
# A backup carries types, routines, triggers and every kind of index, and leaves temporary tables out.
. "$(dirname "$0")/../support/common.sh"
HERE=$(dirname "$0")/backups
NODES=1 start_cluster "$1"
BAK=$DIR/backup
look() {
    sql "$(node_url 1)" -f "$HERE/objects_look.sql" 2>&1
    pg_dump "$(node_url 1)" 2>&1 | grep -v 'restrict '
}
has_lines() { [ "$(wc -l <"$DIR/rounds")" -ge "$1" ]; }
await_round() { eventually has_lines $(($(wc -l <"$DIR/rounds") + 2)); }
new_cluster() {
    stop_cluster
    rm -rf "$DIR/nodes"
    NODES=$1 start_cluster "$BUILD"
}

sql "$(node_url 1)" -f "$HERE/objects.sql" >/dev/null || exit 1
look >"$DIR/before"
check 'what is looked at' '23505 23514 2BP01 23P01 23505 23514 2BP01 44000 55000' "$(sed -n 's/.*ERROR:  //p' "$DIR/before" | xargs)"
check 'and dumped' 1 "$(grep -c '^CREATE TRIGGER noted' "$DIR/before")"

# Create and drop temporary tables during archiving, and leave one in place.
feed 3 sql "$(node_url 1)"
echo "CREATE TEMP TABLE scratch AS SELECT generate_series(1, 1000) i; SELECT 1 \g $DIR/made" >&3
eventually test -s "$DIR/made"
: >"$DIR/rounds"
"$BUILD/cairnctl" backup archive "$BAK" --every 0.05 --pace 100 --json --url "$(node_http 1)" >>"$DIR/rounds" 3>&- &
archive=$!
STARTED="$STARTED $archive"
await_round
kill -STOP "$archive"
q 'CREATE TEMP TABLE brief AS SELECT 1 AS a'
q 'CREATE TEMP TABLE briefer (a int); TRUNCATE briefer'
kill -CONT "$archive"
await_round
kill -TERM "$archive"
wait "$archive"
exec 3>&-
check 'no gap' 1 "$(status backup ls "$BAK" --json | grep -o '"from"' | wc -l)"
check 'none of their rows' 0 "$(grep -c '"rows":1[0-9][0-9][0-9]' "$DIR/rounds")"

q "ALTER TYPE hue ADD VALUE 'black' BEFORE 'red'"
ends 0 'restored public.paint2' restore "$BAK" --table paint --as paint2
check 'one table' 19 "$(q 'SELECT count(*) FROM paint p JOIN paint2 r USING (id) WHERE p::text = r::text')"
check 'its index on an expression' 1 "$(q "INSERT INTO paint2 (id, name, hue) VALUES (21, 'PAINT 4', 'blue')" | grep -c 'duplicate key')"
ends 0 'restored public.booking2' restore "$BAK" --table booking --as booking2
check 'without triggers and checks' 1 "$(q 'INSERT INTO booking2 (id) VALUES (50); SELECT count(*) FROM audit')"
check 'with its exclusion' 1 "$(q "INSERT INTO booking2 (id, during) VALUES (20, '[11,12)')" | grep -c 'ERROR.*"booking2_during_excl"')"
check 'and its deferrable key' 1 "$(q "INSERT INTO booking2 (id, seat) VALUES (20, 1)" | grep -c 'ERROR.*"booking2_seat_key"')"
ends 0 ': 9 rows' restore "$BAK" --table reading_early --as early2
ends 0 ': 15 rows' restore "$BAK" --table reading --as reading2
ends 0 ': 3 rows' restore "$BAK" --table per_hue --as per_hue2
check 'a materialized view as a table' 'r' "$(q "DELETE FROM per_hue2; SELECT relkind FROM pg_class WHERE relname = 'per_hue2'")"
q "ALTER TYPE hue RENAME VALUE 'red' TO 'white'"
ends 0 'restored public.paint3' restore "$BAK" --table paint --as paint3
check 'a renamed label' 19 "$(q 'SELECT count(*) FROM paint p JOIN paint3 r USING (id) WHERE p::text = r::text')"

new_cluster 1
q "CREATE TABLE paint (id int PRIMARY KEY); CREATE TYPE hue AS ENUM ('other')"
ends 5 'is missing or has changed since the backup' restore "$BAK" --table paint --as paint2
q 'CREATE EXTENSION pg_trgm'
ends 0 'created: type "hue" as "public.hue1"' restore "$BAK" --table paint --as paint2
ends 5 'it depends on "citext"' restore "$BAK" --table booking

new_cluster 3
ends 0 'restored as of' restore "$BAK"
check 'nothing temporary' 0 "$(q "SELECT count(*) FROM pg_class WHERE relname = 'scratch'")"
check 'all of it' '' "$(look | diff "$DIR/before" -)"

new_cluster 1
ends 0 'restored as of' restore "$HERE/level-7"
check 'a backup of level 7' '' "$(sql "$(node_url 1)" <"$HERE/objects_look.sql" 2>&1 | diff "$HERE/objects.out" -)"

# A restore must build an index in its table's database, not in the one that it is connected to.
other() { sql "$(node_url 1 | sed 's|/[^/]*$|/other|')" -c "$1" 2>&1; }
new_cluster 1
q 'CREATE DATABASE other'
other "CREATE EXTENSION hstore; CREATE TABLE t AS SELECT 'k=>v'::hstore AS h; CREATE UNIQUE INDEX ON t ((h -> 'k'))"
other "CREATE EXTENSION unaccent; CREATE TEXT SEARCH CONFIGURATION plain (COPY = simple);
    ALTER TEXT SEARCH CONFIGURATION plain ALTER MAPPING FOR word WITH unaccent, simple;
    CREATE TABLE w AS SELECT 'été' AS word, lo_from_bytea(0, 'kept') AS lo; CREATE UNIQUE INDEX ON w (to_tsvector('plain', word))"
ends 0 'whole as of' backup create "$DIR/other"
new_cluster 1
ends 0 'restored as of' restore "$DIR/other"
check 'an index with an operator of an extension' 1 "$(other "INSERT INTO t VALUES ('k=>v, l=>w')" | grep -c 'duplicate key')"
check 'one with a configuration of text search' 1 "$(other "INSERT INTO w VALUES ('ete')" | grep -c 'duplicate key')"
check 'a large object' kept "$(other "SELECT encode(lo_get(lo), 'escape') FROM w")"
end_rounds
