#!/bin/sh
# A group that is too large gives whole schemas to the other groups.
# New and truncated tables stay with their schema, and tables with a chosen layout stay in place.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},many_groups_bytes=eager
. "$(dirname "$0")/../support/common.sh"
SETTINGS='tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1)
tenants='1 2 3 4 5 6'
groups_of() { for table; do status tablet ls "$table" --plain; done | cut -f 4 | sort -un | paste -sd ' '; }
count_logged() { cat "$DIR"/nodes/*.log | grep -c "$1"; }

for t in $tenants; do
    [ "$t" = 1 ] && option='WITH (tablets = 1)' || option=
    sql "$A" -c "CREATE SCHEMA s$t" -c "CREATE TABLE s$t.a$t (id int PRIMARY KEY, v text) $option" \
        -c "CREATE TABLE s$t.b$t (id int PRIMARY KEY, v text)" \
        -c "CREATE TABLE s$t.p$t (id int REFERENCES s$t.a$t, n serial) PARTITION BY RANGE (id)" \
        -c "CREATE TABLE s$t.q$t PARTITION OF s$t.p$t DEFAULT" -c "CREATE INDEX ON s$t.p$t (n)" \
        -c "INSERT INTO s$t.a$t SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 300) i" \
        -c "INSERT INTO s$t.b$t SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 300) i" \
        -c "INSERT INTO s$t.p$t VALUES (7)" || exit 1
done
check 'a database starts in one group' 2 "$(groups_of a1 b1 a6 b6)"
check 'the option is not for users' 'ERROR:  unrecognized parameter "tablet_groups"' \
    "$(sql "$A" -c "ALTER TABLE s2.a2 SET (tablet_groups = '3')" 2>&1)"

sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '300kB'" -c 'SELECT pg_reload_conf()' >/dev/null
has_spread() { [ "$(count_logged 'tables_moved.*group 2 holds')" -ge 4 ]; }
eventually has_spread
check 'all groups are used' '2 3 4' "$(groups_of a1 a2 a3 a4 a5 a6)"
check 'a chosen layout stays' 2 "$(groups_of a1 b1)"
for t in $tenants; do
    check "the rows of schema $t" '300 300' "$(sql "$A" -F ' ' -c "SELECT count(a.v), count(b.v) FROM s$t.a$t a FULL JOIN s$t.b$t b USING (id)")"
    check "its partition" 7 "$(sql "$A" -c "SELECT id FROM s$t.p$t WHERE n = 1")"
    before=$(groups_of "a$t")
    sql "$A" -c "CREATE TABLE s$t.c$t (id int)" -c "INSERT INTO s$t.c$t VALUES (1)" -c "TRUNCATE s$t.b$t"
    check "schema $t stays in one group" "$before" "$(groups_of "a$t" "b$t" "c$t" "q$t")"
done
check 'no option is stored' 1 "$(sql "$A" -c "SELECT count(reloptions) FROM pg_class WHERE relname ~ '^[abc][1-6]\$'")"
end_rounds
