#!/bin/sh
# Tables stay in the regions of their tablespaces, and move to others under writes. The policies
# survive rollbacks, dumps and backups. Nodes 1 to 3 are in fra, and nodes 4 to 6 are in iad.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
use_ram_disk
NODES=6 REGIONS=fra,iad start_cluster "$1"
A=$(node_url 1) B=$(node_url 5)
SHOP=${A%/*}/shop
run() { sql_across_elections "$A" -c 'SET client_min_messages = warning' -c "$1" || exit 1; }
state_of() { psql -X -q -A -t -v VERBOSITY=sqlstate "$A" -c "$1" 2>&1; }
places() { sql "${2:-$B}" -c "SELECT string_agg(DISTINCT tablespace || regions::text, ' ') FROM cairn_table_placement WHERE relation::text ~ '$1'"; }
is_in() { [ "$(places "$1" "${3:-$B}")" = "$2" ]; }
groups_of() { sql "$A" -c "SELECT groups FROM cairn_table_placement WHERE relation = '$1'::regclass"; }
is_true() { [ "$(sql "$B" -c "SELECT $1")" = t ]; }

check 'an unknown region' 'ERROR:  55000' "$(state_of "CREATE TABLESPACE no LOCATION '' WITH (regions = 'ams')")"
check 'too few regions' 'ERROR:  22023' "$(state_of "CREATE TABLESPACE no LOCATION '' WITH (regions = 'fra,iad', survive = 'region')")"
run "CREATE TABLESPACE eu LOCATION '' WITH (regions = 'fra')"
run "CREATE TABLESPACE us LOCATION '' WITH (regions = 'iad', leaders = 'iad', survive = 'zone')"

# ---- Every statement that chooses groups ----

run 'CREATE TABLE eu_item (id int PRIMARY KEY, n int UNIQUE) WITH (distribute_by = id) TABLESPACE eu;
    CREATE TABLE eu_part (id int REFERENCES eu_item) WITH (distribute_by = id, colocate_with = eu_item);
    CREATE TABLE eu_bare (id int, n int) TABLESPACE eu; CREATE TABLE usual (id int) WITH (tablets = 8);
    CREATE MATERIALIZED VIEW eu_sum TABLESPACE eu AS SELECT sum(n) FROM eu_item;
    INSERT INTO eu_item SELECT i, i FROM generate_series(1, 100) i; INSERT INTO eu_part VALUES (1), (2)'
for statement in 'TRUNCATE eu_bare' 'ALTER TABLE eu_bare ADD PRIMARY KEY (id)' 'ALTER TABLE eu_bare ALTER n TYPE text' \
    'ALTER TABLE eu_bare SET (tablets = 4)' 'ALTER TABLE eu_item SET (tablets = 2)' 'REFRESH MATERIALIZED VIEW eu_sum'; do
    run "$statement"
    check "$statement" 'eu{fra}' "$(places ^eu_)"
done
check 'no group has two tablespaces' t "$(sql "$B" -c 'SELECT count(DISTINCT g) = count(DISTINCT (g, tablespace)) FROM cairn_table_placement, unnest(groups) g')"
check 'co-location across tablespaces' 'ERROR:  55000' \
    "$(state_of 'CREATE TABLE no (id int) WITH (distribute_by = id, colocate_with = eu_item) TABLESPACE us')"
run 'ALTER TABLE eu_part SET TABLESPACE us'
check 'a family moves together' "us{iad} $(groups_of eu_part)" "$(places '^eu_(item|part)') $(groups_of eu_item)"

# ---- A removed key is found in the partition that can hold it ----

run 'CREATE TABLE top (x text, k int PRIMARY KEY); INSERT INTO top (k) VALUES (1), (2), (11), (12);
    CREATE TABLE below (k int REFERENCES top) PARTITION BY RANGE (k);
    CREATE TABLE below_low PARTITION OF below FOR VALUES FROM (0) TO (10) TABLESPACE us;
    CREATE TABLE below_rest PARTITION OF below DEFAULT TABLESPACE us; INSERT INTO below VALUES (1), (11)'
for key in 1 11; do
    check "the referenced key $key" 'ERROR:  23503' "$(state_of "DELETE FROM top WHERE k = $key")"
done
run 'DELETE FROM top WHERE k IN (2, 12); DROP TABLE below, top'

# ---- Moves under writes ----

TENANTS="CREATE TABLE sale (tenant int, id bigint GENERATED ALWAYS AS IDENTITY, n int, PRIMARY KEY (tenant, id)) PARTITION BY LIST (tenant);
    CREATE TABLE sale_1 PARTITION OF sale FOR VALUES IN (1); CREATE TABLE sale_2 PARTITION OF sale FOR VALUES IN (2);
    CREATE INDEX ON sale (n); CREATE TABLE tally (id int PRIMARY KEY, n int); INSERT INTO tally VALUES (1, 0);
    INSERT INTO sale (tenant, n) SELECT 1 + i % 2, 0 FROM generate_series(1, ${ROWS:-4000}) i"
run 'CREATE DATABASE shop TABLESPACE eu'
sql_across_elections "$SHOP" -c "$TENANTS" || exit 1
# write URL repeats a transaction until the file "stop" exists. It sends one only while the two
# writers keep up, so that none is left waiting in the pipe.
write() {
    sent=0
    while sleep 0.05 && [ ! -e "$DIR/stop" ]; do
        has_written $((2 * sent - 2)) || continue
        echo 'BEGIN; INSERT INTO sale (tenant, n) VALUES (1, 1); UPDATE tally SET n = n + 1; COMMIT; SELECT 1;'
        sent=$((sent + 1))
    done | psql -X -q -A -t -v VERBOSITY=sqlstate "${1%/*}/shop" >>"$DIR/written" 2>&1
}
has_written() { [ "$(wc -l <"$DIR/written")" -ge "$1" ]; }
move() { # STATEMENT
    eventually has_written $(($(wc -l <"$DIR/written") + 4))
    (sql_across_elections "$SHOP" -c 'SET client_min_messages = warning' -c "$1") || exit 1
    eventually has_written $(($(wc -l <"$DIR/written") + 4))
}
eventually is_true 'bool_and(policy_met) FROM cairn_table_placement'
: >"$DIR/written"
note_leaders
write "$A" &
first=$!
write "$B" &
second=$!
move 'ALTER TABLE sale_1 SET TABLESPACE us'
check 'a partition has moved' 'us{iad} eu{fra}' "$(places sale_1 "$SHOP") $(places 'sale_2|tally' "$SHOP")"
move 'ALTER DATABASE shop SET TABLESPACE us'
check 'a database has moved' 'us{iad}' "$(places . "$SHOP")"
touch "$DIR/stop"
wait "$first" "$second"
count=$(grep -cx 1 "$DIR/written")
aborts=$(grep -c 'ERROR:  40001' "$DIR/written")
if [ "$aborts" -gt 0 ] && may_retry "$aborts transactions of the writers"; then
    count=$((count - aborts))
    sed -i '/ERROR:  40001/d; /ERROR:  25P02/d' "$DIR/written"
fi
check 'the writers saw no error' 1 "$(sort -u "$DIR/written")"
check 'no write is lost' "$count|$count" "$(sql "$SHOP" -c 'SELECT (SELECT count(*) FROM sale WHERE n = 1), n FROM tally')"
check 'the indexes' 0 "$(ctl check sale_1 --database shop | cut -d ' ' -f 1)"

# ---- The membership record follows the catalog ----

run "CREATE TABLESPACE brief LOCATION '' WITH (regions = 'fra')"
run 'CREATE TABLE brief_item (id int) WITH (tablets = 3) TABLESPACE brief'
run "BEGIN; ALTER TABLESPACE brief SET (regions = 'iad'); ROLLBACK"
check 'a rollback' 'brief{fra}' "$(places brief)"
run "BEGIN; ALTER TABLESPACE brief SET (regions = 'iad'); COMMIT"
eventually is_in brief 'brief{iad}'
run 'DROP TABLE brief_item'
job_start 1 'ALTER TABLE eu_item SET TABLESPACE brief' 1
run "SELECT cairn_job_pause($JOB)" >/dev/null
job_await_state "$JOB" paused
lists() { status tablet ls --plain | tr '\t' '|' | grep "$1"; }
eventually lists "^(being filled by job $JOB)|"
check 'DROP during a paused move' 'ERROR:  55000' "$(state_of 'DROP TABLESPACE brief')"
for other in eu us; do
    check "a second move, to $other" 'ERROR:  55006' "$(state_of "ALTER TABLE eu_item SET TABLESPACE $other")"
done
run "SELECT cairn_job_resume($JOB)" >/dev/null
job_await_state "$JOB" succeeded
check 'a resumed move' 'brief{iad}' "$(places '^eu_(item|part)')"
run 'ALTER TABLE ALL IN TABLESPACE brief SET TABLESPACE us'
check 'DROP waits for a table that is being created' 'ERROR:  55P03' "$(sql "$A" -c BEGIN -c 'CREATE TABLE late () TABLESPACE brief' \
    -c "\\! psql -Xq -v VERBOSITY=sqlstate $B -c 'SET lock_timeout = 300' -c 'DROP TABLESPACE brief' 2>&1" -c ROLLBACK)"
run 'DROP TABLESPACE brief'

# ---- Dumps and backups ----

run "ALTER TABLESPACE eu SET (regions = 'fra, iad')"
pg_dumpall -d "$A" --tablespaces-only | grep ' TABLESPACE eu ' | sed 's/TABLESPACE eu/TABLESPACE loaded/' | sql "$A"
check 'pg_dumpall' "{\"regions='fra, iad'\"}" "$(sql "$B" -c "SELECT spcoptions FROM pg_tablespace WHERE spcname = 'loaded'")"
run 'CREATE DATABASE dumped'
pg_dump "$A" | sql "${A%/*}/dumped" >/dev/null
LIST="SELECT string_agg(relation || '=' || tablespace, ' ' ORDER BY relation::text) FROM cairn_table_placement"
placed=$(sql "$A" -c "$LIST")
check 'pg_dump' "$placed" "$(sql "${B%/*}/dumped" -c "$LIST")"
ends 0 'as of' backup create "$DIR/backup"
ends 0 'restored database' restore "$DIR/backup" --database shop --as again
check 'a restored database' 'us{iad}' "$(places . "${B%/*}/again")"

# ---- A table that has moved does not need its old region ----

run 'CREATE TABLE ticket (id serial) TABLESPACE us'
run 'INSERT INTO ticket DEFAULT VALUES'
run 'ALTER TABLE ticket SET TABLESPACE eu'
oid=$(sql "$A" -c "SELECT 'ticket_id_seq'::regclass::oid")
has_sequence_moved() { grep -q "event=sequence_moved oid=$oid " "$DIR"/nodes/*.log; }
eventually has_sequence_moved
run 'CREATE TABLE visit (k int PRIMARY KEY) PARTITION BY LIST (k) TABLESPACE eu;
    CREATE TABLE visit_eu PARTITION OF visit FOR VALUES IN (1);
    CREATE TABLE visit_us PARTITION OF visit FOR VALUES IN (2) TABLESPACE us'
# The leader survives, so node 1 still takes it for the leader after it has resigned.
run 'INSERT INTO visit VALUES (2)'
survivor=$(sql "$A" -c "SELECT leader FROM cairn_tablets WHERE relation = 'visit_us'::regclass LIMIT 1")
group=$(groups_of visit_us | tr -d '{}')
lost=$(printf '%s\n' 4 5 6 | grep -vx "$survivor")
for node in $lost; do
    kill_node "$node"
done
draws() { sql "$A" -c 'SET statement_timeout = 5000' -c "SELECT nextval('ticket_id_seq')" >"$DIR/drawn"; }
eventually draws
check 'its sequence continues' t "$(sql "$A" -c "SELECT $(cat "$DIR/drawn") > 1")"

# ---- The tablets of the lost region are listed ----

has_noticed() { grep -aE "event=node_(lost|alive) peer=$1" "$(node_store 1).log" | tail -n 1 | grep -q lost; }
for node in $lost; do
    eventually has_noticed "$node"
done
has_resigned() {
    curl -s --noproxy '*' "http://$(node_http "$survivor")/status" |
        grep -qE "\"id\":$group,\"core\":[0-9]+,\"role\":\"(follower|pre-candidate|candidate)\""
}
eventually has_resigned
check 'cairn_tablets' 'visit_us||' \
    "$(state_of "SELECT DISTINCT relation, leader, bytes FROM cairn_tablets WHERE relation = 'visit_us'::regclass")"

# ---- DDL does not wait for the lost region while it blocks others ----

eventually sql "$A" -c 'CREATE TABLE IF NOT EXISTS serves () TABLESPACE eu'
# A request looks for a leader for ten seconds, and would run into this timeout.
TIMEOUT='SET statement_timeout = 8000'
for statement in 'ALTER TABLE visit ADD n int' 'ALTER TABLE visit DETACH PARTITION visit_us' 'TRUNCATE visit' 'DROP TABLE visit' \
    'CREATE TABLE visit_3 PARTITION OF visit FOR VALUES IN (3) TABLESPACE us'; do
    check "$statement" 'ERROR:  58000' "$(state_of "$TIMEOUT; $statement")"
done
check 'DDL behind a user of the table' 'ERROR:  58000' "$(sql "$A" -c BEGIN -c 'INSERT INTO visit VALUES (1)' \
    -c "\\! psql -Xq -v VERBOSITY=sqlstate $A -c '$TIMEOUT' -c 'ALTER TABLE visit ADD n int' 2>&1" -c COMMIT)"
check 'DDL without the lost partition' '' "$(state_of 'ALTER TABLE visit DETACH PARTITION visit_eu')"

# ---- A group without any replica is listed too ----

kill_node "$survivor"
eventually lists '^visit_us|.*|no quorum: 0 of 3 replicas|?|?|'

stop_cluster
rm -r "$DIR/nodes"
NODES=3 REGIONS='' start_cluster "$1"
A=$(node_url 1)
ends 5 --no-tablespaces restore "$DIR/backup"
ends 0 'restored as of' restore "$DIR/backup" --no-tablespaces
check 'a cluster without regions' "$placed $count" "$(sql "$A" -c "$LIST") $(sql "${A%/*}/shop" -c 'SELECT n FROM tally')"
run 'ALTER TABLESPACE us RENAME TO other'
ends 5 'tablespace "us" does not exist' restore "$DIR/backup" --database shop --as again
ends 0 'restored database' restore "$DIR/backup" --database shop --as again --no-tablespaces
check 'a database without its tablespace' 'pg_default{}' "$(places . "${A%/*}/again")"
end_rounds
