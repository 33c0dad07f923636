#!/bin/sh
# Rows that users add to spatial_ref_sys apply to ST_Transform on every node, and survive a dump and
# a backup. A definition cannot read a file of the node.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
q() { psql -XAtq -v VERBOSITY=sqlstate "$(node_url "$1")" -c "$2" 2>&1; }
# Each system moves the origin by its false easting.
row() { echo "INSERT INTO spatial_ref_sys (srid, proj4text) VALUES ($1, '+proj=eqc +x_0=$2')"; }
east() { echo "SELECT ST_X(ST_Transform(ST_Point(0, 0, 4326), $1))"; }

check_silent 'the extension' q 1 'CREATE EXTENSION postgis'
check 'a system in its own transaction' 5 "$(q 1 "BEGIN; $(row 77 5); $(east 77); ROLLBACK")"
check 'after a rollback' 'ERROR:  XX000' "$(q 1 "$(east 77)")"
q 1 "$(row 77 7)" >"$DIR/first" &
first=$!
q 2 "$(row 78 8)" >"$DIR/second"
wait "$first"
check 'concurrent inserts' '' "$(cat "$DIR/first" "$DIR/second")"
check 'both systems on another node' '7 8' "$(q 3 "$(east 77); $(east 78)" | xargs)"
check 'a prepared statement sees an update' '8 9' "$(q 3 "PREPARE p AS $(east 78); EXECUTE p;
    UPDATE spatial_ref_sys SET proj4text = '+proj=eqc +x_0=9' WHERE srid = 78; EXECUTE p" | xargs)"
check 'after a delete' 'ERROR:  XX000' "$(q 2 'DELETE FROM spatial_ref_sys WHERE srid = 78'; q 3 "$(east 78)")"
check 'an index and a scan' 7000 "$(q 2 "
    CREATE TABLE place AS SELECT i, ST_Point(0, i / 20.0, 4326) g FROM generate_series(1, 1000) i;
    CREATE INDEX ON place (ST_Y(ST_Transform(g, 77)));
    SELECT sum(ST_X(ST_Transform(g, 77))) FROM place")"
change="UPDATE spatial_ref_sys SET proj4text = '+proj=eqc +y_0=1' WHERE srid = 77"
for statement in "$change" "DELETE FROM spatial_ref_sys WHERE srid = 3857; $(row 3857 1)" \
    "DROP INDEX place_st_y_idx; CREATE FUNCTION inner_y(g geometry) RETURNS float8 IMMUTABLE RETURN ST_Y(ST_Transform(g, 77));
     CREATE FUNCTION outer_y(g geometry) RETURNS float8 IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN public.inner_y(g); END';
     CREATE INDEX ON place (i) WHERE outer_y(g) > 0; $change"; do
    check "under an index: $statement" 'ERROR:  55006' "$(q 1 "$statement")"
done
check 'TRUNCATE cannot remove a system' 'ERROR:  0A000' "$(q 1 'TRUNCATE spatial_ref_sys')"
check 'a new system and an unchanged one under an index' '' \
    "$(q 1 "BEGIN; $(row 80 1); UPDATE spatial_ref_sys SET srtext = srtext WHERE srid = 77; ROLLBACK")"
# Runs the second statement on another node, and commits the first when the second waits for it.
overlap() {
    rm -f "$DIR/commit"
    { echo "BEGIN; $1; SELECT 'is open';"; eventually test -e "$DIR/commit"; echo COMMIT; } | sql "$(node_url 1)" >"$DIR/first" 2>&1 &
    first=$!
    eventually finds 1 "state = 'idle in transaction' AND query LIKE '%is open%'"
    q 2 "BEGIN ISOLATION LEVEL REPEATABLE READ; $2; COMMIT" &
    eventually waits_or_ended $!
    touch "$DIR/commit"
    wait "$first" $!
}
finds() { [ "$(q "$1" "SELECT count(*) FROM pg_stat_activity WHERE $2")" != 0 ]; }
waits_or_ended() { finds 2 "wait_event_type = 'Lock'" || ! kill -0 "$1" 2>/dev/null; }
index='CREATE INDEX ON place (ST_Y(ST_Transform(g, 77)))'
q 1 'DROP INDEX place_st_y_idx'
check 'a change waits for a new index' 'ERROR:  55006' "$(overlap "$index" "$change")"
q 1 "DROP INDEX place_st_y_idx; UPDATE spatial_ref_sys SET proj4text = '+proj=eqc +y_0=-1e7' WHERE srid = 77"
check 'a new index waits for a change' 1 \
    "$(overlap "UPDATE spatial_ref_sys SET proj4text = '+proj=eqc +x_0=7' WHERE srid = 77" "$index"
        q 3 'ANALYZE place; SELECT i FROM place WHERE ST_Y(ST_Transform(g, 77)) BETWEEN 5000 AND 6000')"
check 'ST_Transform is inlined' 1 \
    "$(q 1 'EXPLAIN SELECT FROM place WHERE ST_X(ST_Transform(g, 3857)) > 0' | grep -c ' (st_x(_st_transform')"

echo '<own> +proj=eqc +x_0=3 <>' >"$DIR/systems"
for path in "$DIR/systems" "../../..$DIR/systems"; do
    check "the file $path" 'ERROR:  XX000' "$(q 1 "$(east "'+init=$path:own'")")"
done

pg_dump -O "$(node_url 1)" >"$DIR/dump.sql"
check 'a dump has only the rows of users' 77 \
    "$(sed -n '/^COPY public.spatial_ref_sys/,/^\\\./p' "$DIR/dump.sql" | grep -o '^[0-9][0-9]*')"
q 1 'CREATE DATABASE copy'
COPY=$(node_url 2 | sed 's#[^/]*$#copy#')
check 'the dump loads' '' "$(sql -o /dev/null "$COPY" <"$DIR/dump.sql" 2>&1)"
check 'the system of the dump' 7 "$(psql -XAtq "$COPY" -c "$(east 77)" 2>&1)"
q 1 'DROP DATABASE copy WITH (FORCE)'

ends 0 'as of' backup create "$DIR/backup"
stop_cluster
rm -r "$DIR/nodes"
NODES=1 start_cluster "$1"
ends 0 'restored as of' restore "$DIR/backup"
check 'the restored system' '7 4' "$(q 1 "$(east 77); $(row 79 4); $(east 79)" | xargs)"

# The restored index records the version of PROJ's database, although ST_Transform is written in SQL.
mkdir "$DIR/proj"
LC_ALL=C sed 's/EPSG.VERSIONv/EPSG.VERSIONw/' /usr/share/proj/proj.db >"$DIR/proj/proj.db"
stop_node 1
PROJ_DATA=$DIR/proj start_node 1
eventually sql "$(node_url 1)" -c 'SELECT count(*) FROM place'
check 'another version of PROJ' 1 "$(q 1 'DELETE FROM place WHERE i = 1 RETURNING i')"
is_rebuilt() { q 1 "SELECT 'rebuilt' FROM cairn_jobs WHERE kind = 'index' AND state = 'succeeded'" | grep -x rebuilt; }
eventually is_rebuilt
ends 0 'findings: 0, skipped: 0' check
end_rounds
