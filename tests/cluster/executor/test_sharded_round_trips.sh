#!/bin/sh
# Statements on tables with 12 tablets whose leaders are on all nodes. Their round trips depend
# neither on the number of rows nor on the number of tablets or indexes.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1 SETTINGS="rebalance_delay = 100
cost_model = analytic"
# Forced closed snapshots do not pause after the commits that load the tables.
OPTIMIZATIONS=normal,closed_snapshots=eager start_cluster "$1"
URL=$(node_url 1)
sql "$URL" <<'EOF' || exit 1
CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, a int, b int, tags int[], more int[]) WITH (tablets = 12);
CREATE TABLE child (id int PRIMARY KEY, body text,
    parent int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE) WITH (tablets = 12);
CREATE TABLE note (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE SET NULL ON UPDATE SET NULL) WITH (tablets = 12);
CREATE TABLE awake (id int PRIMARY KEY, v int) WITH (tablets = 12);
INSERT INTO awake SELECT generate_series(1, 24), 0;
CREATE INDEX ON parent (a);
CREATE INDEX ON parent (b);
CREATE INDEX ON parent USING gin (tags);
CREATE INDEX ON parent USING gin (more);
CREATE INDEX ON child (parent);
CREATE INDEX ON note (parent);
INSERT INTO parent SELECT n, n, n % 500, n, ARRAY[n, -n], ARRAY[n] FROM generate_series(1, 2000) n;
INSERT INTO child SELECT n, n, n % 2000 + 1 FROM generate_series(1, 4000) n;
INSERT INTO note SELECT n, n FROM generate_series(1, 2000) n;
CREATE FUNCTION children(int) RETURNS bigint STABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN (SELECT count(*) FROM child WHERE parent = $1); END';
ANALYZE parent, child, note;
EOF
wait_healthy || exit 1
is_spread() { [ "$(status tablet ls parent --plain | cut -f 5 | sort -u | xargs)" = '1 2 3' ]; }
eventually is_spread
FEW="ANY ('{$(seq -s , 1 7 280)}')" MANY="ANY ('{$(seq -s , 1 7 1400)}')"

trips() { sql "$URL" -c BEGIN -c "EXPLAIN ANALYZE $1" -c ROLLBACK | sed -n 's/^Round Trips: //p'; }
# A replica serves a snapshot only below its leader's read limit, which heartbeats keep 250 ms ahead
# (transactions.md, R6 and F10). A group without log entries stops its heartbeats after five seconds,
# and the next statement reads at the leader. These commits keep every group awake.
wake_groups() { seq -f 'UPDATE awake SET v = v + 1 WHERE id = %g;' 24 | sql "$URL"; }
# takes LIMIT NAME STATEMENT. An overloaded machine can still delay a heartbeat by 250 ms or a replica
# by 100 ms (F4). That allows two retries, which the test runner counts.
takes() {
    for attempt in 1 2 3; do
        [ "$attempt" = 1 ] || record_retry "$2 took $count round trips"
        wake_groups
        count=$(trips "$3")
        [ "$count" -le "$1" ] && break
    done
    [ "$count" -le "$1" ]
    round_is "$2 takes $count round trips, and the limit is $1" $?
}
takes 1 'a lookup of many keys' "SELECT * FROM parent WHERE id = $FEW"
takes 1 'a join through indexes' 'SELECT body, b FROM parent p JOIN child ON parent = p.id WHERE a IN (1, 2, 3)'
trips "SELECT children(id) FROM parent WHERE id = $FEW" >/dev/null # The first run takes one more.
takes 1 'a STABLE function' "SELECT children(id) FROM parent WHERE id = $FEW"
takes 3 'a sorted FOR UPDATE' "SELECT FROM parent WHERE id = $FEW ORDER BY id FOR UPDATE"
takes 3 'FOR UPDATE' "SELECT FROM parent WHERE id = $FEW FOR UPDATE"
for keys in "$FEW" "$MANY"; do
    takes 4 'an UPDATE' "UPDATE parent SET b = -b, tags = tags || 0, more = NULL WHERE id = $keys"
    takes 12 'a cascading DELETE' "DELETE FROM parent WHERE id = $keys"
    takes 15 'a cascading UPDATE' "UPDATE parent SET id = -id WHERE id = $keys"
    takes 3 'INSERT from a query' "INSERT INTO child SELECT -id, '', id FROM parent WHERE id = $keys"
    takes 6 'ON CONFLICT' "INSERT INTO parent SELECT -id, -code, a, b, tags, more FROM parent WHERE id = $keys ON CONFLICT DO NOTHING"
done
takes 4 'an UPDATE without an index' "UPDATE child SET body = '' WHERE body LIKE '%00'"

check 'a lookup counts its tablets' 'tablets=12' "$(sql "$URL" -c 'EXPLAIN ANALYZE SELECT body FROM child WHERE parent < 40' \
    | grep -A 3 Lookup | grep -o -m 1 'tablets=[0-9]*')"
check 'the rows that cascades leave' '3920 1960 160 160' "$(sql "$URL" -c "DELETE FROM parent WHERE id = $FEW" \
    -c 'SELECT count(*) FROM child' -c 'SELECT count(parent) FROM note' \
    -c "UPDATE parent SET id = -id, tags = '{0}' WHERE id = $MANY" -c 'SET enable_seqscan = off' \
    -c 'SELECT count(DISTINCT parent) FROM child WHERE parent < 0' -c "SELECT count(*) FROM parent WHERE tags @> '{0}'" | xargs)"

KEYS="ANY ('{$(seq -s , 1501 1530)}')"
for n in 1 2 3 4 5 6; do
    sql "$(node_url $((n % 3 + 1)))" -c "UPDATE parent SET b = $n WHERE id = $KEYS"
    check 'another node reads the last commit' $((30 * n)) \
        "$(sql "$(node_url $(((n + 1) % 3 + 1)))" -c "SELECT sum(b) FROM parent WHERE id = $KEYS")"
done

# Each node would win the locks in its own group if all groups were asked at once.
clients=
for n in 1 2 3; do
    yes "BEGIN; UPDATE parent SET b = b + 1 WHERE id = $KEYS; COMMIT;
BEGIN; SELECT FROM parent WHERE id = $KEYS ORDER BY id FOR UPDATE; COMMIT;" | head -n 20 |
        sql "$(node_url $n)" >/dev/null 2>>"$DIR/errors" &
    clients="$clients $!"
done
# shellcheck disable=SC2086 # there are several process ids
wait $clients
check 'statements on the same rows do not deadlock' 1080 \
    "$(cat "$DIR/errors" && sql "$URL" -c "SELECT sum(b) FROM parent WHERE id = $KEYS")"
end_rounds
