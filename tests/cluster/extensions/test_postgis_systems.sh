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

check 'the extension' '' "$(q 1 'CREATE EXTENSION postgis')"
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
end_rounds
