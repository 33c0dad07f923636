#!/bin/sh
# A statement that must not write a row twice remembers the keys of its rows. They take several times
# the statement's memory here, and the repeated rows come long after the first ones.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
ROWS=150000
prepare() { sql "$URLS" -c "$1"; }
# Runs the statement, then the query, and rolls back.
answer() {
    sql "$URLS" -v VERBOSITY=sqlstate -c "SET statement_mem_limit = '8MB'" -c BEGIN -c "$1" \
        -c "${2:-}" -c ROLLBACK 2>&1 | grep -v '^\(UPDATE\|DELETE\|INSERT\|MERGE\) '
}

# The keys come in a random order, and are too long to be stored inline.
prepare "CREATE TABLE source AS SELECT i, md5(i::text) AS key FROM generate_series(1, $ROWS) i"
prepare 'CREATE TABLE plain (key text PRIMARY KEY, changes int)'
prepare 'INSERT INTO plain SELECT key, 0 FROM source'
prepare 'CREATE TABLE parts (part int, i int, changes int) PARTITION BY LIST (part)'
prepare 'CREATE TABLE part0 PARTITION OF parts (PRIMARY KEY (i)) FOR VALUES IN (0)'
prepare 'CREATE TABLE part1 PARTITION OF parts (PRIMARY KEY (i)) FOR VALUES IN (1)'
prepare 'INSERT INTO parts SELECT i % 2, i / 2, 0 FROM source'
twice='(SELECT * FROM source UNION ALL SELECT * FROM source)'
one_twice='(SELECT * FROM source UNION ALL SELECT * FROM source WHERE i = 7)'
changes='SELECT count(*), min(changes), max(changes) FROM'

check 'UPDATE FROM' "$ROWS|1|1" \
    "$(answer "UPDATE plain p SET changes = changes + 1 FROM $twice s WHERE s.key = p.key" "$changes plain")"
check 'DELETE USING' "$ROWS" "$(answer "WITH gone AS (DELETE FROM plain p USING $twice s WHERE s.key = p.key
    RETURNING 1) SELECT count(*) FROM gone")"
check 'two WITH queries' "$ROWS" "$(answer "WITH
    one AS (UPDATE plain SET changes = 1 WHERE key > '4' RETURNING 1), two AS (UPDATE plain SET changes = 2 RETURNING 1)
    SELECT (SELECT count(*) FROM one) + (SELECT count(*) FROM two)")"

upsert() {
    answer "INSERT INTO plain SELECT key, 0 FROM $1 s ON CONFLICT (key) DO UPDATE SET changes = plain.changes + 1" "${2:-}"
}
check 'ON CONFLICT' "$ROWS|1|1" "$(upsert source "$changes plain")"
check 'ON CONFLICT with a repeated row' 'ERROR:  21000' "$(upsert "$one_twice")"

# The two partitions have the same keys.
merge() {
    answer "MERGE INTO parts p USING $1 s ON p.part = s.i % 2 AND p.i = s.i / 2
        WHEN MATCHED THEN UPDATE SET changes = changes + 1" "${2:-}"
}
check 'MERGE' "$ROWS|1|1" "$(merge source "$changes parts")"
check 'MERGE with a repeated row' 'ERROR:  21000' "$(merge "$one_twice")"

prepare 'CREATE TABLE long_keys (key text PRIMARY KEY, changes int)'
check 'long keys' '5000|0|0' "$(answer "INSERT INTO long_keys SELECT md5(i::text) || repeat('x', 1000), 0
    FROM generate_series(1, 5000) i ON CONFLICT (key) DO UPDATE SET changes = 1" "$changes long_keys")"

# No partition has enough keys to spill them by itself.
prepare 'CREATE TABLE ranges (i int PRIMARY KEY, changes int) PARTITION BY RANGE (i)'
prepare "DO \$\$ BEGIN FOR n IN 0..39 LOOP EXECUTE format('CREATE TABLE range%s PARTITION OF ranges
    FOR VALUES FROM (%s) TO (%s)', n, n * 4000, n * 4000 + 4000); END LOOP; END \$\$"
check 'many partitions' "$ROWS|0|0" "$(answer "INSERT INTO ranges SELECT i, 0 FROM generate_series(1, $ROWS) i
    ON CONFLICT (i) DO UPDATE SET changes = 1" "$changes ranges")"

check 'no temporary file remains' '' "$(ls "$(node_store 1)/temp")"
end_rounds
