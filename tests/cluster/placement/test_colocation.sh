#!/bin/sh
# Tables that share a key are co-located, by declaration or by inference from their foreign keys.
# One tenant's rows and index entries then lie in one shard, also after DDL, a dump and a restore.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/hot_table.sh"
SETTINGS='tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1) B=$(node_url 2)
ask() { sql "$B" -c "$1" 2>&1 | paste -sd ' '; }
# Reads lines that consist of a SQLSTATE and statements that must fail with it, and runs them in one session.
check_errors() {
    cat >"$DIR/refused"
    set --
    while read -r _ statements; do set -- "$@" -c "$statements" -c '\echo :SQLSTATE'; done <"$DIR/refused"
    sql "$A" -v ON_ERROR_STOP=0 "$@" 2>/dev/null | paste -d ' ' - "$DIR/refused" >"$DIR/states"
    while read -r got wanted statements; do check "$statements" "$wanted" "$got"; done <"$DIR/states"
}
options_of() { ask "SELECT reloptions FROM pg_class WHERE oid = '$1'::regclass"; }
FAMILIES="SELECT family, member, distribute_by, inferred, tablets, aligned FROM cairn_colocated_tables ORDER BY member::text"
# Prints how many physical tables have rows, and in how many different shards and groups these are.
spread_of() {
    for table in "$@"; do status tablet ls "$table" --plain; done | awk -F '\t' '
        $8 > 0 { tables += !seen[$1 " " $2]++; places += !used[$3 " " $4]++ }
        END { print tables + 0, places + 0 }'
}
has_spread() { wanted=$1; shift; got=$(spread_of "$@"); echo "$got"; [ "$got" = "$wanted" ]; }
check_spread() { name=$1; shift; eventually has_spread "$@"; round_is "$name" 0; }

# The names make pg_dump's alphabetical order the wrong one. The columns have three integer types.
sql "$A" <<'END' || exit 1
CREATE TABLE tenant (id bigint PRIMARY KEY, name text) WITH (tablets = 5, distribute_by = id);
CREATE TABLE invoice (number int, tenant int REFERENCES tenant, due date, tags int[], code text,
    PRIMARY KEY (number, tenant), UNIQUE (code, tenant)) WITH (distribute_by = tenant, colocate_with = tenant);
CREATE INDEX ON invoice (due, tenant DESC);
CREATE INDEX ON invoice USING gin (tags);
CREATE TABLE audit (note text, "Tenant" smallint) WITH (distribute_by = "Tenant", colocate_with = public.invoice);
CREATE INDEX ON audit (note);
CREATE INDEX ON audit (note, "Tenant");
CREATE PROCEDURE fill(t int) LANGUAGE sql AS $$
    INSERT INTO tenant VALUES (t, 'tenant');
    INSERT INTO invoice SELECT i, t, date '2030-01-01' + i % 3, ARRAY[i % 4], 'c' || i FROM generate_series(1, 30) i;
    INSERT INTO audit SELECT 'n' || i % 5, t FROM generate_series(1, 30) i $$;
CALL fill(-7);
END
family='tenant|audit|Tenant|f|5|t tenant|invoice|tenant|f|5|t tenant|tenant|id|f|5|t'
check 'the view' "$family" "$(ask "$FAMILIES")"
check 'every user may read it' 3 "$(sql "$B" -c BEGIN -c 'CREATE ROLE reader' -c 'SET ROLE reader' \
    -c 'SELECT count(*) FROM cairn_colocated_tables' -c ROLLBACK)"
check 'the options' '{tablets=5,distribute_by=id} {distribute_by=Tenant,colocate_with=public.tenant}' \
    "$(options_of tenant) $(options_of audit)"
check_spread 'one tenant in one shard' '8 1' tenant invoice audit
sql "$A" -c 'ALTER TABLE tenant SET (tablets = 7)'
check 'the family is resharded' 3 "$(ask 'SELECT count(*) FROM cairn_colocated_tables WHERE tablets = 7 AND aligned')"
check_spread 'after resharding' '8 1' tenant invoice audit
sql "$A" -c BEGIN -c 'ALTER TABLE tenant SET (tablets = 5)' -c COMMIT \
    -c 'TRUNCATE tenant, invoice, audit' -c 'CALL fill(3)' -c 'ALTER TABLE invoice ALTER tenant TYPE bigint' \
    -c 'ALTER TABLE audit ADD drawn float8 DEFAULT random()' -c 'ALTER TABLE audit DROP drawn'
check 'after a transaction block, TRUNCATE and rewrites' "$family" "$(ask "$FAMILIES")"
check_spread 'their rows' '8 1' tenant invoice audit

# A dump and a backup keep the family, and so does a copy of the database.
sql "$A" -c 'CREATE DATABASE dumped'
pg_dump "$A" | sql "${A%/*}/dumped" >/dev/null
check 'a dump' "$family" "$(sql "${A%/*}/dumped" -c "$FAMILIES" | paste -sd ' ')"
sql "$A" -c 'CREATE DATABASE copied TEMPLATE dumped' -c 'DROP DATABASE dumped' -c 'CREATE DATABASE partial'
check 'a template' "$family" "$(sql "${A%/*}/copied" -c "$FAMILIES" | paste -sd ' ')"
# The root `a` depends on its members, so they must be created first and cannot join it.
sql "$A" -c 'CREATE TABLE a (x int) WITH (distribute_by = x);
    CREATE TABLE parent (x int) WITH (distribute_by = x, colocate_with = a);
    CREATE TABLE shape (x int) WITH (distribute_by = x, colocate_with = a);
    ALTER TABLE a INHERIT parent, ADD y shape[]'
pg_dump -t audit -t a -t parent -t shape "$A" | sql "${A%/*}/partial" >/dev/null 2>"$DIR/warned"
check 'a dump of one member, and of a root that depends on two' '3 30' \
    "$(grep -c 'WARNING.*not co-located' "$DIR/warned") $(sql "${A%/*}/partial" -c 'SELECT count(*) FROM audit LEFT JOIN a ON true')"
sql "$A" -c 'DROP DATABASE copied' -c 'DROP DATABASE partial' -c 'DROP TABLE a, parent, shape'
status backup create "$DIR/backup" --pace 100 >/dev/null
status restore "$DIR/backup" --table audit --as audit2 >/dev/null
check 'one restored table' '{distribute_by=Tenant} 30' "$(options_of audit2) $(ask 'SELECT count(*) FROM audit2')"

# Queries and constraints work although the entries for one indexed value lie in all shards.
sql "$A" -c 'DROP TABLE audit2' -c 'DO $$ BEGIN FOR t IN 11..19 LOOP CALL fill(t); END LOOP; END $$' \
    -c "INSERT INTO audit VALUES ('n0', NULL)"
check_spread 'ten tenants in all shards' '8 5' tenant invoice audit
check 'by their indexes' '100 70 61 3,11,12 10' "$(sql "$B" -c 'SET enable_seqscan = off' \
    -c "SELECT count(*) FROM invoice WHERE due = '2030-01-01'" -c "SELECT count(*) FROM invoice WHERE tags @> '{0}'" \
    -c "SELECT count(*) FROM audit WHERE note = 'n0'" \
    -c "SELECT string_agg(tenant::text, ',') FROM (SELECT tenant FROM invoice WHERE number = 2 ORDER BY tenant LIMIT 3) i" \
    -c "SELECT count(*) FROM (VALUES ('c1'), ('none')) v (code) JOIN invoice USING (code)" | paste -sd ' ')"
check_errors <<'END'
23505 INSERT INTO invoice VALUES (1, 12)
23505 INSERT INTO invoice (number, tenant, code) VALUES (99, 12, 'c1')
23503 INSERT INTO invoice VALUES (1, 99)
23503 DELETE FROM tenant WHERE id = 12
23505 CREATE UNIQUE INDEX ON invoice (code)
END
sql "$A" -c 'UPDATE invoice SET tenant = 12, number = number + 100, code = NULL WHERE tenant = 11' \
    -c 'UPDATE audit SET "Tenant" = 12 WHERE "Tenant" = 11'
check 'rows change their tenant' '60 60' "$(ask 'SELECT count(*) FROM invoice WHERE tenant = 12') $(ask 'SELECT count(*) FROM audit WHERE "Tenant" = 12')"
check 'cairnctl check' 0 "$(ctl check | cut -c 1)"

check_errors <<'END'
42703 CREATE TABLE t (a int) WITH (distribute_by = b)
22023 CREATE TABLE t (a int) WITH (distribute_by)
22023 CREATE TABLE t (a int) WITH (colocate_with = tenant)
42P01 CREATE TABLE t (a int) WITH (distribute_by = a, colocate_with = nothing)
42804 CREATE TABLE t (a text) WITH (distribute_by = a, colocate_with = tenant)
0A000 CREATE TABLE t (a int PRIMARY KEY, b int) WITH (distribute_by = b)
0A000 CREATE TABLE t (a json) WITH (distribute_by = a)
0A000 CREATE TEMP TABLE t (a int) WITH (distribute_by = a)
0A000 CREATE MATERIALIZED VIEW m WITH (distribute_by = a) AS SELECT 1 AS a
0A000 ALTER TABLE audit ADD id serial PRIMARY KEY
22023 ALTER TABLE audit SET (tablets = 2)
22023 ALTER TABLE audit SET (colocate_with = audit)
55000 CREATE TABLE t (a int); ALTER TABLE audit SET (colocate_with = t)
42501 CREATE ROLE guest; GRANT CREATE ON SCHEMA public TO guest; SET ROLE guest; CREATE TABLE t (a int) WITH (distribute_by = a, colocate_with = tenant)
END

sql "$A" -c 'CREATE TABLE late (tenant int, n int) WITH (tablets = 2)' -c 'INSERT INTO late SELECT 3, generate_series(1, 50)' \
    -c 'ALTER TABLE late SET (distribute_by = tenant, colocate_with = tenant)' \
    -c 'CREATE TABLE days (tenant int, day int) PARTITION BY LIST (day) WITH (distribute_by = tenant, colocate_with = tenant)' \
    -c 'CREATE TABLE day1 PARTITION OF days FOR VALUES IN (1)' -c 'INSERT INTO days SELECT 3, 1 FROM generate_series(1, 20)'
check_spread 'an existing table and a partition' '2 1' late day1
sql "$A" -c 'ALTER TABLE tenant RENAME TO "A firm"' -c 'ALTER TABLE late RENAME tenant TO firm'
check 'renames' '{distribute_by=firm,"colocate_with=public.\"A firm\""}' "$(options_of late)"
sql "$A" -c 'SET client_min_messages = warning' -c 'DROP TABLE "A firm", days CASCADE' -c 'ALTER TABLE late DROP firm'
check 'drops' 'invoice|audit|Tenant|f|5|t invoice|invoice|tenant|f|5|t 50' "$(ask "$FAMILIES") $(ask 'SELECT count(*) FROM late')"
sql "$A" -c 'ALTER TABLE audit RESET (colocate_with)' -c 'ALTER TABLE invoice RESET (distribute_by)'
check 'RESET' 'audit|audit|Tenant|f|5|t 30' "$(ask "$FAMILIES") $(ask 'SELECT count(*) FROM invoice WHERE tenant = 3')"

# `early` has the lowest OID, so it becomes the root when it joins a family whose first table has left.
sql "$A" -c 'CREATE TABLE early (a int, b text) WITH (tablets = 1); CREATE TABLE first (a int) WITH (tablets = 2, distribute_by = a);
    CREATE TABLE second (a int) WITH (distribute_by = a, colocate_with = first); ALTER TABLE first RESET (distribute_by)'
check_errors <<'END'
42804 ALTER TABLE early SET (distribute_by = b, colocate_with = second)
END
sql "$A" -c 'ALTER TABLE early SET (distribute_by = a, colocate_with = second)' -c 'ALTER TABLE first SET (distribute_by = a, tablets = 1)'
check 'a new root keeps the tablets, and a former one stays apart' \
    'audit|audit|Tenant|f|5|t early|early|a|f|2|t first|first|a|f|1|t early|second|a|f|2|t' "$(ask "$FAMILIES")"

# Only `sale` is busy. `kind` and `log` share no key with it, and `fixed` has a number of tablets.
sql "$A" <<'END' || exit 1
DROP TABLE audit, invoice, late, early, first, second;
CREATE TABLE kind (id int PRIMARY KEY);
CREATE TABLE log (kind int REFERENCES kind);
CREATE TABLE shop (id int PRIMARY KEY);
CREATE TABLE till (shop int REFERENCES shop, id int, PRIMARY KEY (shop, id));
CREATE TABLE fixed (shop int PRIMARY KEY REFERENCES shop) WITH (tablets = 1);
CREATE TABLE receipt (kind int REFERENCES kind, till int, shop int, FOREIGN KEY (shop, till) REFERENCES till);
CREATE TABLE sale (shop int, till int, id int, kind int REFERENCES kind, body text, PRIMARY KEY (shop, id),
    FOREIGN KEY (shop, till) REFERENCES till);
CREATE INDEX ON sale (shop, kind);
CREATE INDEX by_body ON sale (body);
INSERT INTO shop VALUES (1);
INSERT INTO till VALUES (1, 1);
INSERT INTO sale SELECT 1, 1, i, NULL, md5(i::text) FROM generate_series(1, 1500) i;
END
printf '%s\n' 'tablet_size_max = 512MB' 'tablet_load_max = 20' 'rebalance_delay = 500' >>"$DIR/settings"
kill -HUP "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
is_inferred() {
    read_often sale 'shop = 1 AND id = 1'
    [ "$(ask 'SELECT family, member, distribute_by FROM cairn_colocated_tables WHERE inferred AND aligned AND tablets > 1 ORDER BY member::text')" = \
        'shop|receipt|shop shop|sale|shop shop|shop|id shop|till|shop' ]
}
eventually is_inferred
sql "$A" -c 'INSERT INTO receipt SELECT NULL, 1, 1 FROM generate_series(1, 20)'
is_hashed_by_body() { [ "$(status tablet ls sale --plain | awk -F '\t' '$2 == "by_body" && $8 > 0' | wc -l)" -gt 1 ]; }
eventually is_hashed_by_body
sql "$A" -c 'DROP INDEX by_body'
check_spread 'an inferred family' '5 1' shop till sale receipt
check_silent 'it has no options' options_of sale
sql "$A" -c 'ALTER TABLE till SET (tablets = 2)' -c 'ALTER TABLE receipt ADD id serial PRIMARY KEY'
check 'it does not restrict DDL' 'sale shop' "$(ask 'SELECT member FROM cairn_colocated_tables ORDER BY member::text')"

stop_cluster
rm -rf "$DIR/nodes"
B=$A
NODES=1 SETTINGS='tablet_size_max = 0' start_cluster "$1"
status restore "$DIR/backup" >/dev/null
check 'a restored cluster' "$family" "$(ask "$FAMILIES")"
check_spread 'its rows' '8 1' tenant invoice audit
end_rounds
