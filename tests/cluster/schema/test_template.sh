#!/bin/sh
# A database made by CREATE DATABASE ... TEMPLATE has the same dump as its template and is
# independent of it. The dumps use several sessions that share a snapshot. A prepared transaction
# survives a restart of all nodes.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/dump.sh"
start_cluster "$1"
url() { node_url "${2:-1}" | sed "s#/[^/]*\$#/$1#"; }
q() { sql "$(url "$1" "${AT:-1}")" -c "$2" 2>&1; }
dump() { # DATABASE
    pg_dump -F d -j 2 -f "$DIR/$1.dump" "$(url "$1")" && pg_restore -f - "$DIR/$1.dump" | canonical_dump | cksum
}

q cairn 'CREATE DATABASE origin'
sql "$(url origin)" <<'SQL' || exit 1
SET client_min_messages = error;
CREATE EXTENSION citext;
CREATE SCHEMA shop;
CREATE TYPE shop.mood AS ENUM ('sad', 'fine');
CREATE TYPE shop.note AS (moods shop.mood[], words text);
CREATE DOMAIN shop.amount AS int CHECK (VALUE > 0);
CREATE SEQUENCE shop.tickets START 50;
CREATE FUNCTION shop.twice(shop.amount) RETURNS int IMMUTABLE LANGUAGE sql RETURN $1 * 2;
CREATE FUNCTION shop.weigh(shop.mood) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1';
CREATE TABLE shop.buyer (id serial PRIMARY KEY, name citext UNIQUE, mood shop.mood DEFAULT 'fine',
    notes shop.note[], ticket int DEFAULT nextval('shop.tickets'), home regclass DEFAULT 'shop.tickets'::regclass);
CREATE TABLE shop.item (id int GENERATED ALWAYS AS IDENTITY, buyer int REFERENCES shop.buyer ON DELETE CASCADE,
    n shop.amount) WITH (tablets = 3);
CREATE INDEX item_twice ON shop.item (shop.twice(n)) WHERE n > 1;
COMMENT ON INDEX shop.item_twice IS 'twice';
CREATE TABLE part (k int) PARTITION BY RANGE (k);
CREATE TABLE part_low PARTITION OF part FOR VALUES FROM (0) TO (20000);
CREATE TABLE kin (more int) INHERITS (shop.item);
CREATE VIEW glad AS SELECT name, shop.weigh(mood) FROM shop.buyer WHERE mood = 'fine';
CREATE FUNCTION shop.count_up() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO part VALUES (1); RETURN NULL; END';
CREATE TRIGGER counted AFTER INSERT ON shop.buyer FOR EACH ROW EXECUTE FUNCTION shop.count_up();
INSERT INTO shop.buyer (name, notes) VALUES ('Ann', ARRAY[('{sad,fine}', 'hello')::shop.note]), ('Bob', NULL);
INSERT INTO shop.item (buyer, n) SELECT 1 + i % 2, i FROM generate_series(1, 3000) i;
CREATE FUNCTION shop.gap(float8, float8) RETURNS float8 IMMUTABLE LANGUAGE sql RETURN $1 - $2;
CREATE TYPE shop.span AS RANGE (subtype = float8, subtype_diff = shop.gap);
CREATE TYPE shop.words AS RANGE (subtype = text);
CREATE CAST (shop.mood AS int) WITH FUNCTION shop.weigh(shop.mood);
CREATE COLLATION shop.any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TABLE shop.slot (name text COLLATE shop.any_case PRIMARY KEY, s shop.span UNIQUE, m shop.span_multirange, w shop.words[]);
INSERT INTO shop.slot VALUES ('Ann', '[1.5,2.5)', '{[1,2],[3,4]}', ARRAY['[a,b]'::shop.words]);
CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM shop.item;
ANALYZE;
SQL
check 'no such template' 'ERROR:  template database "nowhere" does not exist' "$(q cairn 'CREATE DATABASE twin TEMPLATE nowhere')"
check 'copied' '' "$(AT=2 q cairn 'CREATE DATABASE twin TEMPLATE origin')"
check 'the same dump' "$(dump origin)" "$(dump twin || echo failed)"
q cairn 'DROP DATABASE origin'
check 'sequences go on' '3|52|shop.tickets' "$(q twin "INSERT INTO shop.buyer (name) VALUES ('Cy') RETURNING id, ticket, home")"
check 'trigger, view, index' '3|3|1' "$(AT=3 q twin 'SELECT (SELECT count(*) FROM part), (SELECT sum(weigh) FROM glad),
    (SELECT count(*) FROM shop.item WHERE shop.twice(n) = 8 AND n > 1)')"
check 'values name their own types' 'sad|shop.tickets' "$(q twin "SELECT (notes[1]).moods[1], home FROM shop.buyer WHERE name = 'ANN'")"
check 'ranges, a cast and a collation' '1.5|t|b|1' "$(q twin "SELECT lower(s), m @> 3.5::float8, upper(w[1]), 'sad'::shop.mood::int
    FROM shop.slot WHERE name = 'ANN' AND s = shop.span(1.5, 2.5)")"
check 'foreign key' 1500 "$(q twin 'DELETE FROM shop.buyer WHERE id = 1; SELECT count(*) FROM shop.item')"
q template1 'CREATE TABLE everywhere AS SELECT 7 AS n'
q cairn 'CREATE DATABASE heir' && q cairn 'CREATE DATABASE bare TEMPLATE template0'
check 'template1 and template0' '7 t' "$(q heir 'TABLE everywhere') $(q bare "SELECT to_regclass('everywhere') IS NULL")"
q cairn 'ALTER DATABASE template1 IS_TEMPLATE false' && q cairn 'DROP DATABASE template1'
q cairn 'CREATE DATABASE template1 TEMPLATE template0 IS_TEMPLATE true'
q template1 'CREATE TABLE everywhere AS SELECT 8 AS n' && q cairn 'CREATE DATABASE second'
check 'a template1 that was created again is the default' 8 "$(q second 'TABLE everywhere')"

seen=$(sql "$(url twin)" <<SQL 2>&1
BEGIN;
SELECT pg_export_snapshot() AS name \\gset
\\setenv NAME :name
\\! psql -X -q -A -t "$(url twin 2)" -c 'DELETE FROM part' -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' -c "SET TRANSACTION SNAPSHOT '\$NAME'" -c 'SELECT count(*) FROM part'
COMMIT;
BEGIN ISOLATION LEVEL REPEATABLE READ;
SET TRANSACTION SNAPSHOT :'name';
SQL
)
check 'a snapshot, on another node and until its end' '3 invalid snapshot' "$(echo "$seen" | grep -o '^3$\|invalid snapshot' | paste -sd ' ' -)"

q twin "BEGIN; UPDATE shop.item SET n = 1 WHERE id < 100; PREPARE TRANSACTION 'kept'"
for n in 1 2 3; do stop_node $n; done
for n in 1 2 3; do start_node $n; done
wait_healthy || exit 1
check 'still prepared' 'kept|cairn|twin' "$(AT=2 q cairn 'SELECT gid, owner, database FROM pg_prepared_xacts')"
check 'and locked' 'ERROR:  could not obtain lock' "$(q twin 'SELECT FROM ONLY shop.item FOR UPDATE NOWAIT' | cut -c 1-29)"
check 'only from its database' 'ERROR:  prepared transaction belongs to another database' "$(q cairn "COMMIT PREPARED 'kept'" | head -n 1)"
AT=3 q twin "COMMIT PREPARED 'kept'"
check 'committed' '50|0' "$(q twin 'SELECT count(*), (SELECT count(*) FROM pg_prepared_xacts) FROM shop.item WHERE n = 1')"
end_rounds
