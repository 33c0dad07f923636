#!/bin/sh
# Checks that statements which sort by text read as few rows under a locale as under "C". The texts
# have the same order in both. tests/sql/locale/limits.slt has texts that do not.
# shellcheck disable=SC2154 # rows_read.sh sets url and sharded.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/rows_read.sh"

create_tables() {
    sql "$url" <<SQL || exit 1
CREATE EXTENSION IF NOT EXISTS citext;
CREATE TABLE person (id text PRIMARY KEY, name text, city varchar(9), email citext, code char(9)) $sharded;
INSERT INTO person SELECT 'p' || g, 'n' || g * 7919 % 6000, 'c' || g % 2000, 'e' || g, 'x' || g
    FROM generate_series(1, 6000) g;
CREATE INDEX ON person (name);
CREATE INDEX ON person (city, name);
CREATE INDEX ON person (email);
CREATE INDEX ON person (code);
CREATE TABLE former (id text PRIMARY KEY, city varchar(9), email citext) $sharded;
INSERT INTO former SELECT name, city, email || 'f' FROM person;
CREATE INDEX ON former (city);
CREATE INDEX ON former (email);
CREATE VIEW everyone AS SELECT id, city, email FROM person UNION ALL SELECT * FROM former;
CREATE VIEW listed AS SELECT * FROM person ORDER BY name;
CREATE VIEW detailed AS SELECT *, (SELECT count(*) FROM former WHERE id = p.name) n FROM person p;
CREATE TABLE shop AS SELECT g id, g % 3 region, 's' || g AS name FROM generate_series(1, 200) g;
ALTER TABLE shop ADD PRIMARY KEY (id);
CREATE TABLE sale (id int PRIMARY KEY, shop int, n int, item text, label varchar(9), note text);
INSERT INTO sale SELECT g, g % 200, g % 7, 'i' || g, 'l' || g, repeat(md5(g::text), 20)
    FROM generate_series(1, 4000) g;
CREATE INDEX ON sale (shop, n, item);
CREATE TABLE visit AS SELECT shop, label guest FROM sale;
ANALYZE;
SQL
}

# plans PATTERN STATEMENT checks that the statement's plan, joined into one line, matches PATTERN.
plans() {
    [ -z "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || return 0
    check "the plan of $2" 1 "$(sql "$url" -c "EXPLAIN $2" | paste -sd ' ' | grep -c "$1")"
}

check_statements() {
    # Subqueries and unions
    reads 500 'n1|1 n10|1' 'SELECT name, n FROM detailed ORDER BY name LIMIT 2 OFFSET 1'
    reads 500 'e999|1 e998|1' 'SELECT email, n FROM detailed ORDER BY email DESC LIMIT 2'
    reads 500 'n1433|1 n3433|1' "SELECT name, n FROM detailed WHERE city = 'c7' ORDER BY city, name LIMIT 2"
    reads 500 'n0 n1' 'SELECT name FROM listed ORDER BY name LIMIT 2'
    reads $ALL 'n0 n1' 'SELECT name FROM listed ORDER BY name FETCH FIRST 2 ROWS WITH TIES'
    reads 500 'n0 n1' 'SELECT l.name FROM listed l JOIN former f ON f.id = l.name ORDER BY l.name LIMIT 2'
    reads 500 'p999 p998' 'SELECT id FROM everyone ORDER BY id DESC LIMIT 2'
    reads 500 'c0 c0' 'SELECT city FROM everyone ORDER BY city LIMIT 2'
    reads 500 'c0 c0' 'SELECT e.city FROM everyone e JOIN person p ON p.id = e.id ORDER BY e.city LIMIT 2'
    reads 500 'n0 n1' 'SELECT id FROM person UNION ALL SELECT id FROM former ORDER BY 1 LIMIT 2'
    reads 500 'n0|1 n0|2' 'SELECT name, generate_series(1, 2) FROM person ORDER BY name LIMIT 2'

    # Groups and windows
    reads 500 '3 3' 'SELECT count(*) FROM person GROUP BY city LIMIT 2'
    reads 500 '3 3' 'SELECT count(*) FROM person GROUP BY city HAVING count(*) > 1 LIMIT 2'
    reads 500 'c0|3 c1|3' 'SELECT city, count(*) FROM person GROUP BY city HAVING count(*) > 1 ORDER BY city LIMIT 2'
    reads 500 'c999 c998' 'SELECT city FROM person GROUP BY city HAVING count(*) > 1 ORDER BY city DESC, count(*) LIMIT 2'
    reads 500 'c0|3 c1|3' 'SELECT * FROM (SELECT city, count(*) FROM person GROUP BY city) s ORDER BY city LIMIT 2'
    reads 500 'c0 c1' 'SELECT DISTINCT city FROM person ORDER BY city LIMIT 2'
    reads 500 'c0 c1' 'SELECT * FROM (SELECT DISTINCT city FROM person) s ORDER BY city LIMIT 2'
    reads 500 'n0|1 n2000|2' 'SELECT name, rank() OVER (PARTITION BY city ORDER BY name) FROM person ORDER BY city, name LIMIT 2'

    # min and max
    reads 500 'p999' 'SELECT max(id) FROM everyone'
    reads 500 'c999' 'SELECT max(city) FROM everyone'
    reads 500 'e1' 'SELECT min(email) FROM everyone'
    reads 500 'e1|e999|x999' 'SELECT min(email), max(email), max(code)::text FROM person'
    for calls in 'max(item), min(label), count(*)' 'max(note), min(guest)' \
        "min(CASE WHEN name < 's5' THEN item END), count(*)"; do
        plans 'Join.*Aggregate' "SELECT region, $calls
            FROM shop s JOIN sale ON sale.shop = s.id JOIN visit v ON v.shop = s.id GROUP BY region"
    done

    # The entries of an index that has the text, but is not in its order
    plans 'First Row of Each' 'SELECT (SELECT note FROM sale WHERE shop = s.id ORDER BY item LIMIT 1) FROM shop s'
}

create_tables
check_statements
if [ -z "${REFERENCE:-}${LOCALE:-}" ]; then
    use_locale en_US.UTF-8
    create_tables
    check_statements
fi
end_rounds
