#!/bin/sh
# An index with few or unevenly used leading values is spread over its tablets, whether it is built,
# resharded, copied, restored or grows. A selective index keeps its lookups in one tablet.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 OPTIMIZATIONS=skewed_index_entries=1000,skewed_tablet_entries=10000 start_cluster "$1"
A=$(node_url 1) B=$(node_url 2)
ask() { sql "$B" -v VERBOSITY=sqlstate -c 'SET enable_seqscan = off' -c "$1" 2>&1 | paste -sd ' '; }
# Prints the number of tablets that a search of an index visits.
visited() { ask "EXPLAIN ANALYZE SELECT 1 FROM $1 WHERE $2 LIMIT 100000" | grep -o 'tablets=[0-9]*' | tail -n 1 | cut -d = -f 2; }
lookups() {
    for term in "status = 'new'" "status = 'new' AND at = 50" 'customer = 7' 'coupon = 50' 'coupon IS NULL' \
        'kind = 1 AND number = 7' 'id % 3 = 1'; do
        visited "$1" "$term"
    done | paste -sd ' '
}
answers() {
    ask "SELECT count(*), sum(at) FROM $1 WHERE status = 'new';
        SELECT at FROM $1 WHERE status = 'done' ORDER BY at DESC LIMIT 3;
        SELECT count(*) FROM $1 WHERE coupon IS NULL;
        SELECT (SELECT min(at) FROM $1 WHERE status = s) FROM unnest('{new,done}'::text[]) s;
        SELECT sum((SELECT min(id) FROM $1 WHERE coupon IS NULL AND id > i)) FROM generate_series(1, 100) i"
}
# Prints the indexes that have a tablet with more than three times the average number of entries.
uneven() {
    status tablet ls "$1" --plain | awk -F '\t' '{ n[$2]++; sum[$2] += $8; if ($8 > most[$2]) most[$2] = $8 }
        END { for (x in n) if (!sum[x] || most[x] * n[x] > 3 * sum[x]) print x; if (!NR) print "no tablets" }'
}
is_even() { ! uneven "$1" | grep .; }
check_table() {
    check "lookups $1" '12 1 1 1 12 1 12' "$(lookups "$2")"
    check "answers $1" '60|91500 2999 2998 2997 2940 50 1 5152' "$(answers "$2")"
    check "uniqueness $1" 'ERROR:  23505 ERROR:  23505' \
        "$(ask "INSERT INTO $2 (id, kind, number) VALUES (0, 1, 7)") $(ask "INSERT INTO $2 (id, coupon) VALUES (0, 50)")"
}

sql "$A" -c 'CREATE DATABASE shop' || exit 1
A=${A%/*}/shop B=${B%/*}/shop
sql "$A" <<'SQL' || exit 1
CREATE TABLE built (id int PRIMARY KEY, status text, at int, customer int, coupon int, kind int, number int) WITH (tablets = 12);
INSERT INTO built SELECT i, CASE WHEN i % 50 = 0 THEN 'new' ELSE 'done' END, i, i / 5, CASE WHEN i % 50 = 0 THEN i END, i % 2, i
    FROM generate_series(1, 3000) i;
ANALYZE built;
CREATE INDEX CONCURRENTLY ON built (status, at);
CREATE INDEX ON built (customer);
CREATE UNIQUE INDEX ON built (coupon);
ALTER TABLE built ADD UNIQUE (kind, number);
CREATE INDEX ON built ((id % 3));
CREATE TABLE moved (LIKE built INCLUDING INDEXES);
INSERT INTO moved TABLE built;
ANALYZE moved;
ALTER TABLE moved SET (tablets = 12);
CREATE TABLE grown (id int PRIMARY KEY, status text, at int) WITH (tablets = 12);
CREATE INDEX ON grown (status, at);
INSERT INTO grown SELECT i, 'done', i FROM generate_series(1, 12000) i;
SQL
for table in built moved; do
    check_table "of $table" $table
    eventually is_even $table
done
is_spread() { [ "$(visited grown "status = 'new'")" = 12 ]; }
eventually is_spread
eventually is_even grown
check 'entries after growing' 12000 "$(ask "SELECT count(*) FROM grown WHERE status = 'done'")"
ask 'TRUNCATE moved; INSERT INTO moved TABLE built' >/dev/null
check_table 'after TRUNCATE' moved

# Each transaction inserts into the range that the other has found empty.
check 'write skew' 'ERROR:  40001' "$(sql "$A" -v VERBOSITY=sqlstate 2>&1 <<SQL | tail -n 1
BEGIN ISOLATION LEVEL SERIALIZABLE;
SET enable_seqscan = off;
SELECT at FROM moved WHERE status = 'a';
\! psql -Xq "$B" -c "BEGIN ISOLATION LEVEL SERIALIZABLE; SET enable_seqscan = off; SELECT at FROM moved WHERE status = 'b'; INSERT INTO moved VALUES (-1, 'a', 1); COMMIT"
INSERT INTO moved VALUES (-2, 'b', 2);
COMMIT;
SQL
)"
sql "$A" -c 'UPDATE moved SET status = id, coupon = CASE WHEN coupon IS NULL THEN id END' -c 'REINDEX INDEX moved_status_at_idx'
check 'an index that has become selective' 1 "$(visited moved "status = '7'")"
check 'indexes match their tables' 0 "$(ctl check | cut -c 1)"
sql "$A" -c 'DROP TABLE moved, grown'

sql "$(node_url 1)" -c 'CREATE DATABASE copied TEMPLATE shop'
B=${B%/*}/copied
check_table 'in a copied database' built
B=$(node_url 2)
pg_dump "$A" | sql "$B" >/dev/null
check_table 'from a dump' built
ends 0 '' backup create "$DIR/backup" --pace 100
ends 0 '' restore "$DIR/backup" --table built --as restored
check_table 'from a backup' restored
stop_cluster

# Nodes of the previous release may still be running until the upgrade is finalized.
rm -rf "$DIR"/nodes/n?
tar -xzSf tests/cluster/upgrade/stores/format8.tar.gz -C "$DIR/nodes" || exit 1
NODES=1 OPTIMIZATIONS=skewed_index_entries=1000 start_cluster "$1"
B=$(node_url 1)
sql "$B" -c 'CREATE TABLE old WITH (tablets = 12) AS SELECT 1 AS status FROM generate_series(1, 3000)' -c 'CREATE INDEX ON old (status)'
check 'before finalizing' 1 "$(visited old 'status = 2')"
ends 0 '' upgrade finalize
sql "$B" -c 'REINDEX TABLE old'
check 'after finalizing' 12 "$(visited old 'status = 2')"
end_rounds
