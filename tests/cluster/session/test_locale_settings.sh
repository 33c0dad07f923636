#!/bin/sh
# A session may select any locale. Only an operation that needs its formats fails, on every node.
. "$(dirname "$0")/../support/common.sh"
export SETTINGS="lc_time = 'de_DE.UTF-8'"
start_cluster "$1"
wait_healthy
sql "$(node_url 1)" <<'EOF' || exit 1
CREATE TABLE price (id int PRIMARY KEY, amount money DEFAULT '1.50' CHECK (amount > '0'),
    day date DEFAULT '2024-03-01', at text DEFAULT '2024-01-10 12:00 IST');
INSERT INTO price SELECT generate_series(1, 100);
CREATE VIEW cheap AS SELECT id FROM price WHERE amount < '2.00';
CREATE TABLE coin (worth money PRIMARY KEY);
CREATE TABLE purse (worth money REFERENCES coin) PARTITION BY RANGE (worth);
CREATE TABLE light PARTITION OF purse FOR VALUES FROM ('0') TO ('5');
CREATE TABLE heavy PARTITION OF purse DEFAULT;
INSERT INTO coin VALUES (1);
EOF

# gives WANTED SETTING STATEMENT... expects the rows or SQLSTATEs of the statements.
gives() {
    expected=$1 setting=$2
    shift 2
    check "$setting: $* on node $node" "$expected" "$(printf '%s;\n' "SET $setting" "$@" |
        psql -XAtq -v VERBOSITY=sqlstate "$(node_url "$node")" 2>&1 | sed 's/^ERROR: *//' | xargs)"
}
month="SELECT to_char(day, 'TMMonth') FROM price WHERE id = 1"
for node in 1 2 3; do
    gives '0A000 0A000 0A000 0A000' "lc_monetary = 'de_DE.UTF-8'" "SELECT '1,50'::money" \
        'SELECT amount FROM price WHERE id = 1' 'SELECT max(amount::text) FROM price' "SELECT to_char(1, 'L9')"
    gives '100 150.00 t 23505' "lc_monetary = 'de_DE.UTF-8'" 'UPDATE price SET amount = DEFAULT' 'ANALYZE price' \
        'SELECT count(*) FROM cheap' 'SELECT sum(amount)::numeric FROM price' \
        "SELECT pg_get_viewdef('cheap') LIKE '%2.00%'" 'INSERT INTO purse VALUES (1)' 'INSERT INTO coin VALUES (1)'
    gives "$node 23514 42P17" 'lc_monetary = de_DE' 'SELECT count(*) FROM purse WHERE worth < 2::money' \
        'INSERT INTO heavy VALUES (1)' 'CREATE TABLE more PARTITION OF purse FOR VALUES FROM (4) TO (10)'
    gives '0A000 0A000' 'lc_monetary = ja_JP' 'SELECT 1::money IS NULL' 'SELECT sum(amount::numeric) FROM price'
    gives '0A000 0A000 1,234.5' 'lc_numeric = de_DE' "SELECT max(to_char(id, '9G999')) FROM price" \
        "SELECT to_number('1,5', '9D9')" "SELECT to_char(1234.5, '9,999.9')"
    gives '0A000 0A000 March March' 'lc_time = fr_FR' "$month" "SELECT to_date('mars', 'TMMonth')" \
        "SELECT to_char(min(day), 'Month') FROM price" 'SET lc_time = "C"' "$month"
    gives 'March 0A000' 'lc_time = "C"' "$month" 'RESET lc_time' "$month" # The settings file has de_DE.
    gives 'March March 0A000' 'lc_time = en_GB' "$month" "$month" 'SET lc_time = fr_FR' "$month"
    gives '06:30:00 06:30:00' 'timezone_abbreviations = India' 'SELECT max(at::timestamptz)::time FROM price' \
        'SELECT at::timestamptz::time FROM price WHERE id = 1'
done
check 'a locale among the startup options' de_DE "$(PGOPTIONS='-c lc_monetary=de_DE' sql "$(node_url 1)" -c 'SHOW lc_monetary')"
end_rounds
