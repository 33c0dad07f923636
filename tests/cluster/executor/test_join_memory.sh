#!/bin/sh
# Joins, subquery caches and numeric sums give the same answers with little memory as with plenty.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1 CORES=2
use_ram_disk
FIXED_PLANS=1 start_cluster "$1"
# Tenant 1 has nine tenths of the documents, which take 11 MB and have no owner.
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE TABLE tenant (id int PRIMARY KEY);
INSERT INTO tenant VALUES (0), (1), (2), (10);
CREATE TABLE doc (tenant int, id int, owner int, folder int, body text, PRIMARY KEY (tenant, id))
    WITH (tablets = 3);
INSERT INTO doc SELECT CASE WHEN i % 10 = 0 THEN i ELSE 1 END, i, CASE WHEN i % 10 = 0 THEN i END,
    CASE WHEN i % 10 = 0 THEN i ELSE 2 END, repeat(md5(i::text), 8) FROM generate_series(1, 40000) i;
CREATE INDEX ON doc (folder);
UPDATE doc SET body = upper(body) WHERE id % 97 = 0;
ANALYZE;
SQL

# fits OPERATOR QUERY checks that the plan has the operator and that the limit changes no row.
node=0
fits() {
    node=$((node % 3 + 1))
    url=$(node_url "$node")
    limit="SET statement_mem_limit = '6MB'"
    sql "$url" -c "$limit" -c "EXPLAIN $2" >"$DIR/plan"
    check "the plan of $2" "$1" "$(grep -o -m 1 "$1" "$DIR/plan" || cat "$DIR/plan")"
    check "$2" "$(sql "$url" -c "$2")" "$(sql "$url" -c "$limit" -c "$2" 2>&1)"
}
digest='count(*), count(t.id), count(d.id), sum(hashtext(concat(t.id, d.id, d.body)))'
rare='hashtext(d.body || t.id) % 9000 = 0'
never='d.body = t.id::text'

for key in tenant folder; do
    for condition in true "$rare" "$never"; do
        fits Lookup "SELECT $digest FROM tenant t LEFT JOIN doc d ON d.$key = t.id AND $condition"
    done
    for test in EXISTS 'NOT EXISTS'; do
        fits Lookup "SELECT id FROM tenant t
            WHERE $test (SELECT FROM doc d WHERE d.$key = t.id AND $rare) ORDER BY id"
    done
done

for type in LEFT FULL; do
    for condition in true "$rare" "$never"; do
        fits Hash "SELECT $digest FROM doc t $type JOIN doc d ON d.tenant + 0 = t.id AND $condition"
    done
    fits Hash "SELECT $digest FROM doc t $type JOIN doc d ON d.owner = t.owner"
done
for test in EXISTS 'NOT EXISTS'; do
    fits Hash "SELECT count(*), sum(id) FROM doc t
        WHERE $test (SELECT FROM doc d WHERE d.tenant + 0 = t.id + 0 AND d.body > t.body)"
    fits Nested "SELECT id FROM tenant t
        WHERE $test (SELECT FROM doc d WHERE hashtext(d.body || t.id) % 50000 = 0) ORDER BY id"
done

fits Nested "SELECT t.id, d.id FROM tenant t LEFT JOIN doc d ON $rare ORDER BY 1, 2"
fits Nested "SELECT $digest FROM tenant t LEFT JOIN doc d ON position(t.id || 'abcd' IN d.body) = 1"
fits Nested "SELECT $digest FROM tenant t FULL JOIN doc d ON true"
fits 'Range Cond' "SELECT count(*), sum(t.id - d.id) FROM doc t JOIN doc d
    ON d.owner BETWEEN t.id - 15 AND t.id AND d.owner > 0"
# These joins index each block of a spilled inner side instead of comparing 1.6 billion pairs.
near='d.id + 0 BETWEEN t.owner - 2 AND t.id + 0 AND d.body <> t.body'
for type in INNER LEFT; do
    fits 'Range Cond' "SELECT $digest FROM doc t $type JOIN doc d ON $near"
done
for test in EXISTS 'NOT EXISTS'; do
    fits 'Range Cond' "SELECT count(*), sum(id) FROM doc t WHERE $test (SELECT FROM doc d WHERE $near)"
done
for type in INNER LEFT; do
    fits 'Search Cond' "SELECT $digest FROM doc t $type JOIN doc d
        ON d.id + 0 IN (t.owner, t.id - 1) AND d.body <> t.body"
done

fits Aggregate "SELECT sum(length((SELECT repeat('x', 300) || g))) FROM generate_series(1, 40000) g"
fits Aggregate 'SELECT stddev(g / 7.0), sum(1e60 * (g % 2 * 2 - 1)) FROM generate_series(1, 200000) g'
fits Aggregate 'SELECT sum(g) FROM generate_series(0.5, 500000) g'
end_rounds
