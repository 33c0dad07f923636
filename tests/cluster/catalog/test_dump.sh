#!/bin/sh
# Restoring the output of pg_dump must reproduce the database.
. "$(dirname "$0")/../support/common.sh"
command -v pg_dump >/dev/null || skip 'pg_dump is missing'
start_cluster "$1"
ask() { psql -X -q -v ON_ERROR_STOP=1 -d "$(node_url "$1" | sed "s|/cairn\$|/$2|")" "$3" "$4" >>"$DIR/psql.log" 2>&1; }
dump() { pg_dump -d "$(node_url "$1" | sed "s|/cairn\$|/$2|")" | grep -v '^.\(un\)\{0,1\}restrict'; }

ask 1 cairn -c 'CREATE DATABASE one'
ask 1 cairn -c 'CREATE DATABASE two'
cat >"$DIR/one.sql" <<'SQL'
CREATE SCHEMA "Other one";
CREATE TABLE author (id serial PRIMARY KEY, name varchar(20) NOT NULL UNIQUE, price numeric(10,2) DEFAULT 1.5,
    born timestamptz DEFAULT now(), tags text[], doc jsonb DEFAULT '{}', raw json, CHECK (price > 0));
CREATE TABLE book (id int GENERATED ALWAYS AS IDENTITY (START 5) PRIMARY KEY,
    author_id int REFERENCES author ON DELETE CASCADE DEFERRABLE, a int, "B c" int, t text DEFAULT 'it''s', UNIQUE (a, "B c"));
CREATE INDEX book_b ON book ("B c" DESC, a);
CREATE TABLE "Other one".plain (a int, b float, c bytea, d uuid, e "char", f char(3), g date, h interval, i bool);
CREATE SEQUENCE apart START 10 INCREMENT 5 CYCLE;
CREATE TABLE later (n int DEFAULT nextval('apart'), twice int GENERATED ALWAYS AS (2) STORED);
CREATE VIEW cheap AS SELECT id, name FROM author WHERE price < 100;
CREATE VIEW cheaper AS SELECT c.name FROM cheap c JOIN book b ON b.author_id = c.id;
CREATE TABLE nothing ();
INSERT INTO nothing DEFAULT VALUES;
SET datestyle = 'ISO, DMY';
CREATE TABLE turned (gone int, a int, b int, d date DEFAULT '5/6/2024', at timestamptz DEFAULT '2024-01-01 00:00', CHECK (d > '1/2/1999'));
RESET datestyle;
CREATE TABLE other (e int);
CREATE VIEW turning AS SELECT a, b + 1 AS x, count(*) FROM turned GROUP BY a, b ORDER BY x;
CREATE VIEW grouped AS SELECT b + 1 AS x FROM turned GROUP BY x;
CREATE VIEW named (p, q) AS SELECT a, e FROM turned, other;
CREATE VIEW listed AS VALUES (1, 2);
CREATE VIEW joined AS WITH q AS (SELECT a, e FROM turned JOIN other ON a = e) SELECT * FROM q;
CREATE VIEW twice (a, b) AS SELECT * FROM (SELECT 1, 2) s;
ALTER VIEW turning RENAME COLUMN x TO y;
ALTER VIEW turning RENAME COLUMN count TO n;
ALTER VIEW grouped RENAME COLUMN x TO y;
ALTER VIEW listed RENAME COLUMN column1 TO one;
ALTER VIEW joined RENAME COLUMN a TO b;
CREATE VIEW upon AS SELECT t.y, n, p, one, j.b, g.y AS z FROM turning t, named, listed, joined j, grouped g;
ALTER TABLE turned DROP COLUMN gone;
ALTER TABLE turned RENAME COLUMN a TO b2;
ALTER TABLE turned ADD COLUMN a text, ADD COLUMN e int;
create table vt1(k int, v int);
create table vt2(k int, w int);
create table vt0(q int);
create table vtw(a int, b_3 int);
create table vtr(id int, a int);
insert into vt1 values (1, 10), (2, 20);
insert into vt2 values (1, 11), (3, 31);
insert into vt0 values (7);
insert into vtw values (1, 2);
insert into vtr values (1, 2);
create view vtn as select v, w from vt1 natural join vt2;
create view vtl as select q, v from vt0 natural left join vt1;
create view vtj as select j.v, j.w from (vt1 natural full join vt2) j;
create view vtg as select v as z, count(*) from vt1 group by z;
create view vts as select v as z, k as y, count(*) from vt1 group by grouping sets ((z, k), (y), ());
create view vtb as select a, b_3 from vtw;
create view vtu as select q, k, (select k from vt0) as s from vt0 join vt1 on q > v - 5 join vt2 using (k);
create view vtu2 as select q, k, (select k from vt0) as s from vt0, vt1 join vt2 using (k);
create view vtf as select (vtr).a, ((vtr).a) + 1 as b from vtr;
create view vta as select (vtr).*, row(vtr.*)::text as t, public.vtr.a as a2, vtr is null as n from vtr;
alter table vt1 add z int default 5, add q int default 7;
alter table vt2 add z int default 6;
alter table vt0 add k int default 9, add v int default 3;
alter table vtw rename a to aa;
alter table vtw add b int;
alter table vtr rename column a to aa;
alter table vtr add vtr text default 'x';
alter table vtr add a text default 'y';
COMMENT ON TABLE author IS 'who wrote it';
COMMENT ON COLUMN author.name IS 'as printed';
INSERT INTO author (name, tags, doc, raw) VALUES ('a', '{x,"y z"}', '{"a": [1, 2]}', '{"a":  1}'), (E'b''\\\t', NULL, NULL, NULL);
INSERT INTO book (author_id, a, "B c", t) VALUES (1, 1, 2, E'tab\there'), (2, 3, 4, NULL);
INSERT INTO "Other one".plain VALUES (1, 'NaN', '\x00ff', '00000000-0000-0000-0000-000000000001', 'c', 'ab', '0044-03-15 BC', '1 mon', true);
INSERT INTO later DEFAULT VALUES;
SELECT setval('apart', 35, false);
SQL
ask 1 one -f "$DIR/one.sql"
round_is "make a database" $?
dump 2 one >"$DIR/one.dump"
grep -q 'database dump complete' "$DIR/one.dump"
round_is "dump it" $?
ask 3 two -f "$DIR/one.dump"
round_is "restore the dump" $?
dump 1 two | diff "$DIR/one.dump" -
round_is "dump the copy: the same" $?
rows() {
    psql -X -A -d "$(node_url 1 | sed "s|/cairn\$|/$1|")" 2>&1 <<'SQL'
SELECT format('SELECT * FROM %I AS %I ORDER BY %1$I::text', relname, relname) FROM pg_class
WHERE relkind = 'v' AND relnamespace = 'public'::regnamespace ORDER BY relname \gexec
SQL
}
rows one >"$DIR/one.rows"
grep -q 'ERROR' "$DIR/one.rows"
[ $? -eq 1 ]
round_is "read the views" $?
rows two | diff "$DIR/one.rows" -
round_is "the copy's views say the same" $?

# Restore the unmodified dump, including \restrict, with cairnsql. Also test other dump formats.
ours() { "$BUILD/cairnsql" -q -v ON_ERROR_STOP=1 -d "$(node_url "$1" | sed "s|/cairn\$|/$2|")" -1 -f "$3" >>"$DIR/psql.log" 2>&1; }
for form in '' --inserts --column-inserts; do
    name=copy$(echo "$form" | tr -d -)
    ask 1 cairn -c "CREATE DATABASE $name"
    pg_dump $form -d "$(node_url 3 | sed "s|/cairn\$|/one|")" >"$DIR/$name.sql"
    ours 2 "$name" "$DIR/$name.sql"
    round_is "restore with cairnsql $form" $?
    dump 1 "$name" | diff "$DIR/one.dump" - >>"$DIR/psql.log"
    round_is "the same data" $?
done
[ "$failed" -eq 0 ] || cat "$DIR/psql.log"
end_rounds
