#!/bin/sh
# Stored definitions keep their meaning when what they use changes, and in a dump after that.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
URL=$(node_url 1)
play() { psql -XAtq -v VERBOSITY=sqlstate "$1" 2>&1 | xargs; }
sql "$URL" -c 'CREATE DATABASE restored' -c 'CREATE DOMAIN d AS int; CREATE TABLE ds AS SELECT 1::d e, ARRAY[1::d] l'
TABLES="CREATE TABLE t AS SELECT 1 a, 2 b, 3 c; CREATE TABLE log (LIKE t); CREATE FUNCTION f() RETURNS SETOF t LANGUAGE sql AS 'TABLE t'"

# A line has a definition, a change, a query, and PostgreSQL's output for the three.
cat >"$DIR/cases" <<'SQL'
CREATE VIEW v AS SELECT r FROM f() x(p,q,r) # ALTER TABLE t DROP a # TABLE v # 3
CREATE VIEW v AS SELECT q FROM f() x(p,q) # ALTER TABLE t DROP a # TABLE v # 2
CREATE VIEW v AS SELECT q FROM f() x(p,q) # ALTER TABLE t DROP b # TABLE v # ERROR: 2BP01 2
CREATE VIEW v AS SELECT * FROM f() WITH ORDINALITY x(p,q,r,n) # ALTER TABLE t ADD d int # TABLE v # 1|2|3|1
CREATE VIEW v AS SELECT q, n FROM ROWS FROM (f(), generate_series(7,7)) x(p,q,r,n) # ALTER TABLE t ADD d int # TABLE v # 2|7
CREATE VIEW v AS SELECT q, n FROM unnest(ARRAY(SELECT f()), ARRAY[7]) x(p,q,r,n) # ALTER TABLE t DROP a # TABLE v # 2|7
CREATE TYPE pair AS (x int, y int); CREATE VIEW v AS SELECT q FROM json_populate_record(NULL::pair, '{"x":1,"y":2}') x(p,q) # ALTER TYPE pair DROP ATTRIBUTE x # TABLE v # 2
CREATE VIEW v AS SELECT q FROM (generate_series(7,7) g CROSS JOIN t) j(n,p,q) # ALTER TABLE t DROP a # TABLE v # 2
CREATE VIEW v AS WITH g AS (SELECT 7 UNION SELECT 7) SELECT q FROM (g CROSS JOIN t) j(n,p,q) # ALTER TABLE t DROP a # TABLE v # 2
CREATE VIEW v AS SELECT n FROM (f() CROSS JOIN generate_series(7,7)) j(p,q,r,n) # ALTER TABLE t ADD d int # TABLE v # 7
CREATE VIEW v AS SELECT q FROM (f() CROSS JOIN generate_series(7,7)) j(p,q,r,n) # ALTER TABLE t DROP a # TABLE v # 2
CREATE FUNCTION g() RETURNS int BEGIN ATOMIC SELECT q FROM f() x(p,q); END # ALTER TABLE t DROP a # SELECT g() # 2
CREATE RULE r AS ON UPDATE TO t DO INSERT INTO log SELECT new.* # ALTER TABLE t ADD d int; ALTER TABLE t RENAME b TO z # UPDATE t SET c = 4; TABLE log # 1|2|4
CREATE RULE r AS ON UPDATE TO t DO INSERT INTO log VALUES (new.*) # ALTER TABLE t DROP a # UPDATE t SET c = 4; TABLE log # ERROR: 2BP01 1|2|4
INSERT INTO log VALUES (0); CREATE RULE r AS ON UPDATE TO t DO UPDATE log SET (a,b,c) = ROW(new.*) # ALTER TABLE t ADD d int # UPDATE t SET c = 4; TABLE log # 1|2|4
CREATE RULE r AS ON UPDATE TO t DO INSERT INTO log SELECT q FROM f() x(p,q) # ALTER TABLE t DROP a # UPDATE t SET c = 4; TABLE log # 2||
CREATE FUNCTION g(x t) RETURNS void BEGIN ATOMIC INSERT INTO log VALUES (x.*); INSERT INTO log SELECT x.*; END # ALTER TABLE t ADD d int # SELECT g(t) FROM t; TABLE log # 1|2|3 1|2|3
CREATE FUNCTION g(a int) RETURNS int BEGIN ATOMIC SELECT g.a + t.a FROM t; END # ALTER FUNCTION g RENAME TO t # SELECT t(10) # 11
CREATE FUNCTION g(a int) RETURNS int RETURN (SELECT g.a + x.a FROM t x) # ALTER FUNCTION g RENAME TO x # SELECT x(10) # 11
CREATE FUNCTION t(d int) RETURNS int RETURN (SELECT d + a FROM t) # ALTER TABLE t ADD d int # SELECT t(10) # 11
CREATE VIEW v AS SELECT unnest(l) u, x FROM public.ds, unnest(l) x # SELECT # SELECT pg_typeof(u), pg_typeof(x) FROM v # public.d|public.d
CREATE VIEW v AS SELECT unnest(ARRAY[1::public.d]) u, x, y FROM unnest('{1}'::public.d[], ARRAY[1]::public.d[]) z(x,y) # SELECT # SELECT pg_typeof(u), pg_typeof(x), pg_typeof(y) FROM v # public.d|public.d|public.d
CREATE FUNCTION h(k anyelement) RETURNS anyelement LANGUAGE sql AS 'SELECT $1'; CREATE VIEW v AS SELECT h(k => e) u, h(e) x FROM public.ds # SELECT # SELECT pg_typeof(u), pg_typeof(x) FROM v # public.d|public.d
CREATE VIEW v AS SELECT r, n FROM f() WITH ORDINALITY x(p,q,r,n) # ALTER TABLE t DROP a, ADD n int, DROP b, ADD e float DEFAULT random(); ALTER TABLE t DROP n # TABLE v # 3|1
CREATE MATERIALIZED VIEW v AS SELECT q, n FROM ROWS FROM (f(), f()) x(p,q,r,m,n) WITH NO DATA # ALTER TABLE t DROP a, ADD d int # REFRESH MATERIALIZED VIEW v; TABLE v # 2|2
CREATE TYPE pair AS (x int, y int); CREATE VIEW v AS SELECT q FROM json_populate_recordset(NULL::pair, '[{"x":1,"y":2}]') x(p,q) # ALTER TYPE pair DROP ATTRIBUTE x # TABLE v # 2
CREATE VIEW v AS SELECT q, y FROM (t CROSS JOIN generate_series(7,7) g CROSS JOIN t u) j(p,q,r,n,x,y,z) # ALTER TABLE t DROP a; ALTER TABLE t DROP c, ADD d int # TABLE v # 2|2
CREATE VIEW v AS SELECT q FROM (generate_series(7,7) g CROSS JOIN t) j(n,p,q) # ALTER TABLE t ALTER b TYPE text # TABLE v # ERROR: 0A000 2
CREATE VIEW v AS SELECT z FROM ((generate_series(7,7) g CROSS JOIN t) j(n,p,q) CROSS JOIN f() h(u,w)) k(x,y,z) # ALTER TABLE t DROP a # TABLE v # 2
CREATE VIEW v AS SELECT q FROM (f() x(p,q) CROSS JOIN generate_series(7,7)) j # ALTER TABLE t DROP b # TABLE v # ERROR: 2BP01 2
CREATE VIEW v AS SELECT q FROM ((generate_series(7,7) g CROSS JOIN t) j(n,p,q) CROSS JOIN generate_series(7,7)) k # ALTER TABLE t DROP b # TABLE v # ERROR: 2BP01 2
CREATE FUNCTION g() RETURNS int RETURN (SELECT q FROM f() x(p,q)) # ALTER TABLE t DROP a # SELECT g() # 2
CREATE UNIQUE INDEX ON log (a); CREATE FUNCTION g() RETURNS void BEGIN ATOMIC INSERT INTO log VALUES (1,2,3) ON CONFLICT (a) DO UPDATE SET (a,b,c) = ROW(excluded.*); END # ALTER TABLE log ADD d int # SELECT g(), g(); TABLE log # | 1|2|3|
ALTER TABLE log ADD x timestamptz DEFAULT now(), ADD y date DEFAULT CURRENT_DATE, ADD z text DEFAULT 'now()', ADD n serial # SELECT # SELECT split_part(substring(adbin, 2), ' ', 1) IN ('SQLVALUEFUNCTION', 'FUNCEXPR') FROM pg_attrdef WHERE adrelid = 'log'::regclass ORDER BY adnum # t t f t
CREATE RULE r AS ON INSERT TO t DO INSTEAD INSERT INTO log VALUES (4, new.b, new.c) RETURNING * # ALTER TABLE t ADD d varchar(3), ADD e public.d[], ADD g log # INSERT INTO t VALUES (4,5,6) RETURNING b # 5
CREATE RULE r AS ON INSERT TO t DO INSTEAD INSERT INTO log VALUES (4, new.b, new.c) RETURNING * # ALTER TABLE t ADD d int; ALTER TABLE t DROP a # INSERT INTO t VALUES (5,6) RETURNING b, c # 5|6
CREATE RULE r AS ON INSERT TO t DO INSTEAD INSERT INTO log VALUES (4, new.b, new.c) RETURNING * # ALTER TABLE t ADD d int, ADD e int; ALTER TABLE t DROP d CASCADE # INSERT INTO t VALUES (4,5,6) RETURNING b; TABLE log # 5 4|5|6
CREATE VIEW v AS SELECT a FROM t; CREATE RULE r AS ON INSERT TO v DO INSTEAD INSERT INTO log VALUES (new.a) RETURNING -a # CREATE OR REPLACE VIEW v AS SELECT a, b FROM t # INSERT INTO v VALUES (4) RETURNING a # -4
CREATE VIEW v AS SELECT array_append(l, e) u, e || l || l x, trim_array(l, 0) y, lag(e, 1, e) OVER () z, l || 1 w FROM public.ds # SELECT # SELECT pg_typeof(u), pg_typeof(x), pg_typeof(y), pg_typeof(z), pg_typeof(w) FROM v # public.d[]|public.d[]|public.d[]|public.d|integer[]
CREATE TYPE pair AS (x int, y int); CREATE TABLE w (p pair CHECK ((p).x > 0), g int GENERATED ALWAYS AS ((p).x) STORED, n int DEFAULT ('(7,8)'::pair).x); CREATE UNIQUE INDEX ON w (((p).x)) WHERE (p).y < 0; INSERT INTO w VALUES ('(1,-1)') # ALTER TYPE pair RENAME ATTRIBUTE x TO z; ALTER TYPE pair RENAME ATTRIBUTE y TO x # INSERT INTO w VALUES ('(1,-2)'), ('(2,-1)') ON CONFLICT (((p).z)) WHERE (p).x < 0 DO NOTHING RETURNING g, n # 2|7
CREATE TYPE pair AS (x int, y int); CREATE DOMAIN o AS pair CHECK ((VALUE).x < (VALUE).y) # ALTER TYPE pair RENAME ATTRIBUTE x TO z; ALTER TYPE pair RENAME ATTRIBUTE y TO x # SELECT '(1,2)'::o; SELECT '(2,1)'::o # (1,2) ERROR: 23514
CREATE TYPE pair AS (x int, y int); CREATE TYPE box2 AS (x pair[]); CREATE TABLE w (k int, b box2 CHECK ((b).x[1].x > 0)) PARTITION BY LIST (k); CREATE TABLE w1 PARTITION OF w DEFAULT; CREATE INDEX ON w (((b).x[1].x)); CREATE STATISTICS s ON ((b).x[1].x) FROM w # ALTER TYPE pair RENAME ATTRIBUTE x TO z; ALTER TYPE pair RENAME ATTRIBUTE y TO x; CREATE TABLE w2 PARTITION OF w FOR VALUES IN (2) # INSERT INTO w SELECT k, ROW(ARRAY['(1,-1)'::pair])::box2 FROM generate_series(1, 2) k RETURNING k # 1 2
CREATE TYPE pair AS (x int, y int); CREATE TABLE w (p pair); CREATE FUNCTION g() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; CREATE TRIGGER g BEFORE INSERT ON w FOR EACH ROW WHEN ((new.p).x = 1) EXECUTE FUNCTION g() # ALTER TYPE pair RENAME ATTRIBUTE x TO z; ALTER TYPE pair RENAME ATTRIBUTE y TO x # INSERT INTO w VALUES ('(1,2)'), ('(2,1)') RETURNING p # (2,1)
CREATE TYPE pair AS (x int, y int); CREATE FUNCTION g(n int DEFAULT ('(7,8)'::pair).x) RETURNS int RETURN n # ALTER TYPE pair RENAME ATTRIBUTE x TO z; ALTER TYPE pair RENAME ATTRIBUTE y TO x # SELECT g() # 7
CREATE TABLE w (r t CHECK ((r).a = 1)); CREATE INDEX ON w (((r).a)) # ALTER TABLE t RENAME a TO z # INSERT INTO w SELECT t FROM t RETURNING (r).z # 1
SQL
n=0
while IFS='#' read -r definition change query expected; do
    n=$((n + 1))
    check "$definition;$change" "${expected# }" "$(echo "CREATE SCHEMA s$n; SET search_path = s$n; $TABLES; $definition; $change; BEGIN; $query; ROLLBACK" | play "$URL")"
done <"$DIR/cases"
check 'the dump loads' '' "$(pg_dump "$URL" | psql -Xq "${URL%/*}/restored" 2>&1 >/dev/null)"
n=0
while IFS='#' read -r definition change query expected; do
    n=$((n + 1)) expected=${expected# ERROR: ?????}
    check "the dump of $definition" "${expected# }" "$(echo "SET search_path = s$n; $query" | play "${URL%/*}/restored")"
done <"$DIR/cases"

check 'temporary views of another session' '7 2' "$(play "$URL" <<SQL
$TABLES; CREATE VIEW middle AS SELECT a FROM log;
CREATE TEMP VIEW top AS TABLE middle; CREATE TEMP VIEW fields AS SELECT q FROM f() x(p, q);
\\! psql -Xq "$URL" -c 'CREATE OR REPLACE VIEW middle AS SELECT 7 AS a; DROP TABLE log; ALTER TABLE t DROP a'
TABLE top; TABLE fields;
SQL
)"
end_rounds
