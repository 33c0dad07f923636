#!/bin/sh
# Groups are added after a backup, and take tablets of a table and of a job's unfinished copy. The
# next backup reads only the changes. With a fourth node, a new table spreads before it commits.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},group_full_tablets=eager,spread_loads=normal,job_checkpoint_ms=1
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
use_ram_disk
SETTINGS='rebalance_delay = 100' start_cluster "$1"
ROWS="SELECT i / 4 AS id, string_agg(sha512(i::text::bytea), '') AS v FROM generate_series(4, 80003) i GROUP BY 1 ORDER BY 1"
groups_of() { echo "SELECT count(DISTINCT group_id) > 1 AND max(group_id) > 4 FROM cairn_tablets WHERE relation = '$1'::regclass"; }
is_spread() { [ "$(q "$(groups_of "$1")")" = t ]; }
count_moves() { cat "$DIR"/nodes/*.log | grep -c tablets_moved; }
has_new_moves() { [ "$(count_moves)" -gt $((moves + 1)) ]; }
sum_of() { q "SELECT count(*), sum(hashtext(id || v::text)) FROM $1"; }

q 'CREATE TABLE large (id int PRIMARY KEY, v bytea)'
q "INSERT INTO large $ROWS"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
q 'DELETE FROM large WHERE id % 1000 = 0'
q 'VACUUM FULL large'
SUM=$(sum_of large)
q "ALTER SYSTEM SET tablet_size_max = '400kB'"
eventually is_spread large
eventually status rebalance status
ends 0 ' changed rows' backup create "$DIR/backup" --pace 100
check 'these 20 rows, and at most a few of the catalog' 1 "$(grep -c ' 2[0-9] changed' "$DIR/said")"

# The job's lock keeps the source in place, so these moves are those of its staged tablets.
moves=$(count_moves)
job_start 1 'ALTER TABLE large ALTER id TYPE numeric' 90
eventually has_new_moves
job_restart_all
job_await_state "$JOB" succeeded
check 'the rewritten rows' "$SUM" "$(sum_of large)"
ends 0 'as of' restore "$DIR/backup" --table large --as restored
check 'the restored rows' "$SUM" "$(sum_of restored)"
q 'DROP TABLE restored'

machine 4
start_node 4
has_tablets_on_4() { status tablet ls large --plain | cut -f 6 | grep -q 4; }
eventually has_tablets_on_4
eventually status rebalance status
check 'a new table spreads' t "$(q "BEGIN; CREATE TABLE fresh AS TABLE large; $(groups_of fresh); COMMIT")"
check 'its rows' "$SUM" "$(sum_of fresh)"
end_rounds
