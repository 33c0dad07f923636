#!/bin/sh
# upgrade_grids.sh NEW OLD upgrades a cluster with indexes on ST_Transform. OLD is release 0.14, whose stamps
# ignore PROJ's datum grids. It runs without them, as in its image, and NEW runs with them. The grids change
# the results for the system 27200, but not for 3857. `make upgrade-test` runs this script.
[ $# -eq 2 ] || { echo "usage: $0 NEW_BUILD_DIR OLD_BUILD_DIR" >&2; exit 2; }
. "$(dirname "$0")/../support/common.sh"
new=$1 old=$2
export FIXED_LEADERS=1
use_ram_disk
[ -n "$DIR" ] || DIR=$(mktemp -d)
mkdir "$DIR/bare"
ln -s /usr/share/proj/proj.db "$DIR/bare"
PROJ_DATA=$DIR/bare start_cluster "$old"
export BUILD="$new"
switch_to() { # BUILD_DIR NODE
    stop_node "$2"
    if [ "$1" = "$old" ]; then
        BUILD=$old PROJ_DATA=$DIR/bare start_node "$2"
    else
        start_node "$2"
    fi
    BUILD=$new
    eventually sql "$(node_url "$2")" -c 'SELECT count(*) FROM plain_3857'
    wait_healthy
}
state_of() { sql "$(node_url "$2")" -v VERBOSITY=sqlstate -c "$1" 2>&1; }
search() { echo "SELECT id FROM plain_$1 WHERE ST_DWithin(ST_Transform(at, $1), ST_Transform(spot($2), $1), 0.1)"; }
finds() { for n in 1 2 3; do q "$(search "$1" "$2")" $n; done | xargs; }
readers() { for n in 1 2 3; do q "EXPLAIN $(search "$1" 7)" $n | grep -c 'Index Search'; done | xargs; }
add() { state_of "INSERT INTO $1 VALUES ($2, spot($2))" "$3"; }
is_current() { ! q 'SELECT cairn_status()' "$1" | grep stale_index; }

q "CREATE EXTENSION postgis;
   CREATE FUNCTION spot(i int) RETURNS geometry IMMUTABLE RETURN ST_SetSRID(ST_Point(174.7 + i * 0.0001, -41.3), 4326)"
for srid in 3857 27200; do
    q "CREATE TABLE plain_$srid AS SELECT i id, spot(i) at FROM generate_series(1, 2000) i;
       CREATE INDEX ON plain_$srid USING gist (ST_Transform(at, $srid)); ANALYZE plain_$srid;
       CREATE TABLE unique_$srid AS SELECT * FROM plain_$srid WHERE id <= 20;
       CREATE UNIQUE INDEX ON unique_$srid (round(ST_X(ST_Transform(at, $srid))))"
done

switch_to "$new" 3
check 'the new node trusts no index' '1 1 0 1 1 0' "$(readers 3857) $(readers 27200)"
check 'and says why' 1 "$(q 'SELECT cairn_status()' 3 | grep -c 'plain_27200_st_transform_idx[^"]*upgrade is finalized')"
check 'a check compares their keys' 'plain_27200_st_transform_idx unique_27200_round_idx' \
    "$(q 'SELECT cairn_check()' 3 | grep -o '"object":"[a-z_0-9]*' | cut -d '"' -f 4 | sort | xargs)"
check 'it writes' '' "$(add plain_3857 3001 3)$(add plain_27200 3001 3)$(add unique_3857 21 3)"
check 'old nodes read only the index whose keys agree' '1 1 0 0 0 0' "$(readers 3857) $(readers 27200)"
check 'and write all of them' '' "$(add plain_3857 3002 1)$(add plain_27200 3002 1)$(add unique_3857 22 1)"
check 'ON CONFLICT works on an old node' '' \
    "$(q 'INSERT INTO unique_3857 VALUES (0, spot(21)) ON CONFLICT (round(ST_X(ST_Transform(at, 3857)))) DO NOTHING RETURNING id')"
check 'other unique keys refuse only the new node' 'ERROR:  55000' "$(add unique_27200 21 3)$(add unique_27200 21 1)"

switch_to "$old" 3
check 'a downgrade' '1 1 1' "$(readers 3857)$(add plain_3857 3003 3)$(add unique_3857 23 3)"
# An old node that changes a table drops the notes, and its hidden index stays invalid.
q 'ALTER TABLE plain_27200 ADD note text'
for n in 3 2 1; do
    switch_to "$new" $n
    check "a write after the upgrade of node $n" '' "$(add plain_27200 300$((n + 3)) $n)"
    check "searches after the upgrade of node $n" '7 7 7 3001 3001 3001 3002 3002 3002' \
        "$(finds 27200 7) $(finds 27200 3001) $(finds 27200 3002)"
done
eventually sql "$(node_url 2)" -c 'INSERT INTO unique_27200 VALUES (22, spot(22))'
check 'the unique index is rebuilt before the finalization' 'ERROR:  23505' "$(add unique_27200 5 3)"

ends 0 'is finalized' upgrade finalize --wait
for n in 1 2 3; do eventually is_current $n; done
check 'all indexes are rebuilt' '1 1 1 1 1 1' "$(readers 3857) $(readers 27200)"
check 'and have all rows' '7 7 7 3001 3001 3001 3002 3002 3002' "$(finds 27200 7) $(finds 27200 3001) $(finds 27200 3002)"
ends 0 'findings: 0, skipped: 0' check
end_rounds
