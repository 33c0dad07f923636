#!/bin/sh
# Checks that a lookup join through a secondary index switches to hashing when it fetches far more
# rows than expected, and that it then returns the rows of a hash join in the order of its input.
export NODES=1 CORES=2 SETTINGS='cost_model = analytic'
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
sql "$URLS" <<SQL || exit 1
CREATE TABLE offer (id int PRIMARY KEY, code text, part int);
INSERT INTO offer SELECT i, 'c' || i, i % 2 FROM generate_series(0, 9999) i;
CREATE TABLE sale (id int PRIMARY KEY, offer int, code text, part int, amount int);
INSERT INTO sale SELECT i, k, 'c' || k, CASE WHEN i % 11 > 0 THEN k % 2 END, i % 4999
    FROM generate_series(1, 40000) i,
    LATERAL (SELECT CASE WHEN i % 13 = 0 THEN NULL WHEN i % 3 > 0 THEN i % 4 ELSE i * 7919 % 10000 END AS k) x;
CREATE TABLE scan (id int PRIMARY KEY, offer int, amount int);
INSERT INTO scan SELECT i, i * 7919 % 10000, i % 4999 FROM generate_series(1, 40000) i;
CREATE INDEX ON sale (offer);
CREATE INDEX ON sale (code, part);
CREATE INDEX ON scan (offer);
CREATE TABLE note (id int PRIMARY KEY, offer int, kind text, body text);
INSERT INTO note SELECT id, offer, CASE WHEN id % 7 > 0 THEN 'number' END,
    CASE WHEN id % 7 > 0 THEN amount::text ELSE 'none' END FROM sale;
CREATE INDEX ON note (offer) WHERE lower(trim(kind)) = 'number';
ANALYZE;
SQL

# joins METHOD QUERY compares a query with a variant that cannot use the index. The query has @ behind
# each indexed integer column, and # behind each indexed text column.
joins() {
    query=$(echo "$2" | tr -d '@#')
    method=$(sql "$URLS" -c "EXPLAIN ANALYZE $query" |
        awk '/Lookup Join/ { m = "lookup" } /Method: hashed/ { h = 1 } END { print h ? "hashed" : m }')
    [ -n "${OPTIMIZATIONS:-}" ] || check "the method of $query" "$1" "$method"
    check "$query" "$(sql "$URLS" -c "$(echo "$2" | sed "s/@/ + 0/g; s/#/ || ''/g")" | cksum)" \
        "$(sql "$URLS" -c "$query" | cksum)"
}

# The planner sees neither the keys nor that they are common.
hot='(SELECT id / 1000 AS id, substr(code, 1, 2) AS code, id / 1000 % 2 AS part FROM offer WHERE id IN (0, 2000, 3000, 9000)) o'
sums='SELECT count(*), count(s.id), sum(s.amount)'
joins hashed "$sums FROM $hot JOIN sale s ON s.offer@ = o.id"
joins hashed "$sums FROM $hot LEFT JOIN sale s ON s.offer@ = o.id AND length(s.code) > s.part + 1"
joins hashed "$sums FROM $hot LEFT JOIN sale s ON s.offer@ = o.id AND s.amount <> o.id AND s.part IS NULL"
joins hashed "$sums FROM $hot JOIN sale s ON s.code# = o.code"
joins hashed "$sums, max(s.ctid) IS NULL FROM $hot LEFT JOIN sale s ON s.code# = o.code AND s.part@ = o.part"

# A filter that can fail must not see the rows that a partial index leaves out.
notes="SELECT count(*), max(n.body) FROM $hot JOIN note n ON n.offer = o.id"
numbers="lower(trim(n.kind)) = 'number'"
[ -n "${OPTIMIZATIONS:-}" ] || check 'a cast that fails outside a partial index' \
    "$(sql "$URLS" -c "$notes AND $numbers")" \
    "$(sql "$URLS" -c "$notes AND n.body::int >= 0 AND $numbers" 2>&1)"

# A filter that rarely holds delays the LIMIT.
page='SELECT o.id, s.id FROM offer o JOIN scan s ON s.offer@ = o.id WHERE'
joins hashed "$page s.amount & 8191 < 1 ORDER BY o.id DESC LIMIT 20"
joins hashed "$page s.amount + o.part < 1 ORDER BY o.id LIMIT 20"
joins lookup "SELECT o.id FROM offer o JOIN scan s ON s.offer@ = o.id WHERE s.amount & 1 < 1 ORDER BY o.id LIMIT 20"
end_rounds
