#!/bin/sh
# A statement that needs another snapshot runs again as a whole, and max_read_staleness never
# supplies the values of a write (transactions.md, R18 and F8).
. "$(dirname "$0")/../support/common.sh"
FIXED_LEADERS=1 start_cluster "$1"
sql "$(node_url 1)" <<'EOF' || exit 1
CREATE TABLE price (v int);
INSERT INTO price VALUES (0);
CREATE TABLE sale (v int);
CREATE FUNCTION price_now() RETURNS int STABLE LANGUAGE sql AS 'SELECT v FROM price';
CREATE FUNCTION sell(int) RETURNS int LANGUAGE sql AS 'INSERT INTO sale VALUES ($1) RETURNING v';
CREATE FUNCTION read_and_sell() RETURNS int LANGUAGE plpgsql
    AS 'DECLARE p int := (SELECT v FROM price); BEGIN RETURN sell(p); END';
CREATE FUNCTION calls_reader() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN read_and_sell(); END';
CREATE FUNCTION passes_value() RETURNS int STABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN sell(price_now()); EXCEPTION WHEN OTHERS THEN RETURN -1; END';
CREATE PROCEDURE sell_at(INOUT p int) LANGUAGE sql AS 'SELECT sell(p)';
EOF

# after_update STATEMENT raises the price through a node that does not lead it, runs the statement,
# and prints by how much the last result is behind.
after_update() {
    sql "$(node_url $(($(leader_of price) % 3 + 1)))" -c "SET max_read_staleness = '30s'" \
        -c 'PREPARE store (int) AS INSERT INTO sale VALUES ($1) RETURNING v' \
        -c 'UPDATE price SET v = v + 1 RETURNING v' -c "$1" -c "${2:-}" 2>&1 |
        awk 'NR == 1 { price = $0 } { last = $0 } END { print (NR > 1 && last ~ /^[0-9]+$/) ? price - last : "failed: " last }'
}
reads_stale() { [ "$(after_update 'SELECT price_now()')" -gt 0 ]; }
eventually reads_stale
for statement in 'EXECUTE store (price_now())' 'SELECT calls_reader()' 'SELECT passes_value()' \
    'COPY (SELECT passes_value()) TO STDOUT' 'CALL sell_at(price_now())'; do
    check "$statement" 0 "$(after_update "$statement")"
done
for statement in 'EXECUTE store (price_now())' 'SELECT passes_value()'; do
    check "EXPLAIN $statement" 0 "$(after_update "EXPLAIN ANALYZE $statement" 'BEGIN; SELECT max(v) FROM sale')"
done
check 'CREATE TABLE AS' 0 "$(after_update 'CREATE TABLE copied AS SELECT price_now()' 'BEGIN; TABLE copied')"
check 'each write happened once' 7 "$(sql "$(node_url 1)" -c 'SELECT count(*) FROM sale')"

# A rewritten table has no rows for the older snapshot. PostgreSQL would read it as empty.
cat >"$DIR/rewrite.iso" <<'EOF'
b> BEGIN; UPDATE price SET v = 100; UPDATE sale SET v = 100; ALTER TABLE price ADD r float DEFAULT random()
BEGIN
UPDATE 1
UPDATE 7
ALTER TABLE
a> BEGIN
BEGIN
a> SELECT max(v), price_now() FROM sale
waits
b> COMMIT
COMMIT
a<
100|100
SELECT 1
EOF
"$1/tests/sql/iso" --url "$URLS" "$DIR/rewrite.iso"
round_is 'a table is rewritten before a STABLE function reads it' $?
end_rounds
