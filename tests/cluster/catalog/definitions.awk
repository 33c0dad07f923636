# definitions.awk writes a psql script for test_definitions.sh. The script creates stored
# definitions, changes the objects around them, and runs the definitions after the changes.
#
#   awk -v seed=N -v steps=N -v probes=FILE -f definitions.awk
#
# FILE receives the statements that run every definition. In the templates below, <x> is the current
# name of the object x, and # is a number that is unique to the step.

# The generator is written out, because rand() differs between implementations of awk.
function below(n) {
    state = state * 48271 % 2147483647
    return int(state / 7) % n
}

function add(list, text) { items[list, counts[list]++] = text }
function pick(list) { return items[list, below(counts[list])] }

function fill(text,    key) {
    for (key in name) gsub("<" key ">", name[key], text)
    gsub(/#/, step, text)
    return text
}

# Returns a text expression of the enum value `g` and the integer `n`. At `reach` 1 it is immutable,
# at 2 it may be stable, and at 3 it may have subqueries.
function expression(reach, g, n,    text) {
    text = "(" pick("term" reach) ") || (" pick("term" (1 + below(reach))) ")"
    gsub(/@g/, g, text)
    gsub(/@n/, n, text)
    return "(" text ")"
}

function kind(reach, g, n, definition, probe) {
    add("kind", reach "\t" g "\t" n "\t" definition "\t" probe)
}

# The kinds take turns, so that a short run has all of them.
function define(    parts) {
    split(items["kind", (seed + counts["probe"]) % counts["kind"]], parts, "\t")
    name["x"] = fill(expression(parts[1], parts[2], parts[3]))
    print fill("SET search_path = <s>, public; " parts[4] ";")
    gsub(/#/, step, parts[5])
    add("probe", "SELECT 'definition " step "'; BEGIN; " parts[5] "; ROLLBACK;")
}

# Renames an object, and may give its former name to a new one.
function rename(    parts) {
    split(pick("rename"), parts, "|")
    print fill(parts[2] " TO " parts[1] "_#;")
    if (parts[3] && below(3)) print fill(parts[3] ";")
    name[parts[1]] = parts[1] "_" step
}

function declare_terms() {
    add("term1", "<f>(@n)")
    add("term1", "@g ~> @n")
    add("term1", "(@n + 1)::text")
    add("term1", "abs(@n)::text")
    add("term1", "coalesce(@g, '<label>') ~> 0")
    add("term1", "(@g::int8 * 2)::text")
    add("term1", "<f>(@g)")
    add("term1", "(@n::text COLLATE <c> < '2')::text")
    add("term2", "@g::text")
    add("term2", "upper(@g::varchar)")
    add("term2", "@n::<d>::text")
    add("term2", "'<e>'::regtype::text")
    add("term2", "'<r>'::regclass::text")
    add("term2", "'{<s>,public}'::regnamespace[]::text")
    add("term2", "'<f>(int8)'::regprocedure::text")
    add("term2", "'<w>'::regproc::text")
    add("term2", "'<s>'::regnamespace::text")
    add("term3", "SELECT max(<v>)::text FROM <r>")
    add("term3", "SELECT min(q.<w>) FROM <r> q")
    add("term3", "SELECT <e>::text FROM (SELECT '<label>'::<e>) q")
    add("term3", "SELECT count(*) || @g::text FROM <r> WHERE <v> > @n")
}

function declare_kinds(    own, rows, logged) {
    own = "CREATE TABLE public.o# (a <e>, b int"
    rows = "INSERT INTO public.o# (a, b) SELECT <g>, <n> FROM <s>.<t> ORDER BY 2"
    logged = "; SELECT <m> FROM <s>.<log> ORDER BY 1"
    kind(3, "<g>", "<n>", "CREATE VIEW public.o# AS SELECT <x> AS x FROM <t>", "TABLE public.o# ORDER BY 1")
    kind(3, "a", "b", "CREATE FUNCTION public.o#(a <e>, b int) RETURNS text RETURN <x>", "SELECT public.o#('<label>', 1)")
    kind(2, "'<label>'::<e>", "1", own ", x text DEFAULT <x>, y text DEFAULT '<label>'::<e>)", rows " RETURNING x, y")
    kind(2, "a", "b", own " CHECK (note(<x>)))", rows)
    kind(3, "<g>", "<n>", "CREATE FUNCTION public.o#() RETURNS SETOF text BEGIN ATOMIC SELECT <x> FROM <t>; END", "SELECT public.o#() ORDER BY 1")
    kind(1, "a", "b", own ", x text GENERATED ALWAYS AS (<x>) STORED)", rows " RETURNING x")
    kind(3, "a", "b", own "); ALTER TABLE o# ENABLE ROW LEVEL SECURITY; GRANT ALL ON o# TO PUBLIC; CREATE POLICY p ON o# USING (note(<x>))", "SET LOCAL ROLE reader; " rows)
    kind(1, "a", "b", own "); CREATE UNIQUE INDEX ON o# (<x>); " rows " LIMIT 1", rows " LIMIT 1 ON CONFLICT DO NOTHING RETURNING b")
    kind(2, "new.a", "new.b", own "); CREATE TRIGGER t BEFORE INSERT ON o# FOR EACH ROW WHEN (note(<x>)) EXECUTE FUNCTION pass()", rows)
    kind(3, "new.a", "new.b", own "); CREATE RULE r AS ON INSERT TO o# WHERE new.a::text < 'm' DO INSERT INTO <log> (<m>) VALUES (<x>)", rows logged)
    kind(3, "a", "b", "CREATE PROCEDURE public.o#(a <e>, b int) BEGIN ATOMIC INSERT INTO <log> VALUES (a); UPDATE <log> SET <m> = <m> || <x>; END", "CALL public.o#('<label>', 1)" logged)
    kind(3, "<g>", "<n>", "CREATE MATERIALIZED VIEW public.o# AS SELECT <x> AS x FROM <t>", "REFRESH MATERIALIZED VIEW public.o#; TABLE public.o# ORDER BY 1")
    kind(2, "'<label>'::<e>", "VALUE", "CREATE DOMAIN public.o# AS int CHECK (note(<x>))", "SELECT 1::public.o#")
    kind(2, "'<label>'::<e>", "2", "CREATE FUNCTION public.o#(a text DEFAULT <x>) RETURNS text RETURN a", "SELECT public.o#()")
    kind(2, "a", "b", own " CHECK (note(<x>))) PARTITION BY LIST (b)", "CREATE TABLE public.part PARTITION OF public.o# DEFAULT; " rows)
    kind(2, "a", "b", "CREATE FUNCTION public.o#(a <e>, b int) RETURNS text STABLE RETURN <x>", "SELECT public.o#(<g>, <n>) FROM <s>.<t> ORDER BY 1")
}

function declare_changes(    wrong) {
    wrong = " RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT ''other#'''"
    add("rename", "t|ALTER TABLE <s>.<t> RENAME|CREATE TABLE <s>.<t> (<g> text, <n> int)")
    add("rename", "r|ALTER TABLE <s>.<r> RENAME|CREATE VIEW <s>.<r> AS SELECT 99 AS <v>")
    add("rename", "log|ALTER TABLE <s>.<log> RENAME|CREATE TABLE <s>.<log> (<m> text)")
    add("rename", "g|ALTER TABLE <s>.<t> RENAME <g>|ALTER TABLE <s>.<t> ADD <g> text")
    add("rename", "n|ALTER TABLE <s>.<t> RENAME <n>|ALTER TABLE <s>.<r> ADD <n> int")
    add("rename", "v|ALTER TABLE <s>.<r> RENAME <v>|ALTER TABLE <s>.<r> ADD <v> int")
    add("rename", "m|ALTER TABLE <s>.<log> RENAME <m>|ALTER TABLE <s>.<log> ADD <m> text")
    add("rename", "e|ALTER TYPE <s>.<e> RENAME|CREATE TYPE <s>.<e> AS ENUM ('other')")
    add("rename", "d|ALTER DOMAIN <s>.<d> RENAME|CREATE DOMAIN <s>.<d> AS int CHECK (false)")
    add("rename", "c|ALTER COLLATION <s>.<c> RENAME")
    add("rename", "f|ALTER FUNCTION <s>.<f>(int8) RENAME|CREATE FUNCTION <s>.<f>(int8)" wrong)
    add("rename", "w|ALTER FUNCTION <s>.<w> RENAME|CREATE FUNCTION <s>.<w>(<s>.<r>)" wrong)
    add("rename", "s|ALTER SCHEMA <s> RENAME|CREATE SCHEMA <s>")
    add("change", "CREATE OR REPLACE FUNCTION <s>.<f>(int)" wrong)
    add("change", "CREATE OR REPLACE FUNCTION shadow.abs(int)" wrong)
    add("change", "CREATE OR REPLACE FUNCTION shadow.upper(varchar)" wrong)
    add("change", "CREATE TABLE shadow.<r> AS SELECT 77 AS <v>")
    add("change", "CREATE TYPE shadow.<e> AS ENUM ()")
    add("change", "ALTER TABLE <s>.<r> ADD b int")
    add("change", "CREATE FUNCTION shadow.k#(int, int)" wrong "; CREATE OPERATOR shadow.+ (leftarg = int, rightarg = int, function = shadow.k#)")
    add("change", "BEGIN; DROP OPERATOR <s>.~> (<s>.<e>, int); ROLLBACK")
    add("change", "BEGIN; DROP FUNCTION <s>.<w>; ROLLBACK")
    add("change", "BEGIN; DROP FUNCTION <s>.<f>(int8); ROLLBACK")
    add("change", "BEGIN; DROP TABLE <s>.<log>; ROLLBACK")
    add("change", "BEGIN; ALTER TABLE <s>.<r> DROP <v>; ROLLBACK")
    add("cast", "CREATE FUNCTION public.k#(<s>.<e>)" wrong "; CREATE CAST (<s>.<e> AS text) WITH FUNCTION public.k# AS ASSIGNMENT")
    add("cast", "CREATE FUNCTION public.k#(<s>.<e>)" wrong "; CREATE CAST (<s>.<e> AS varchar) WITH FUNCTION public.k#")
    add("cast", "DROP CAST (<s>.<e> AS text)")
    add("cast", "DROP CAST (<s>.<e> AS int8); " number_cast)
    add("path", "''")
    add("path", "<s>")
    add("path", "shadow, pg_catalog, <s>")
}

function create_objects(    keys, i) {
    split("s e t g n r v log m d c f w label", keys, " ")
    for (i in keys) name[keys[i]] = keys[i] "_0"
    print fill("CREATE SCHEMA <s>; CREATE SCHEMA shadow; SET search_path = <s>;\n" \
        "CREATE TYPE <e> AS ENUM ('<label>', 'last'); CREATE DOMAIN <d> AS int;\n" \
        "CREATE COLLATION <c> FROM \"C\"; CREATE TABLE <log> (<m> text);\n" \
        "CREATE TABLE <t> (<g> <e>, <n> int); INSERT INTO <t> VALUES ('<label>', 1), ('last', 2);\n" \
        "CREATE TABLE <r> (<v> int); INSERT INTO <r> VALUES (2), (3);\n" \
        "GRANT USAGE ON SCHEMA <s>, shadow TO PUBLIC; GRANT SELECT ON <t>, <r> TO PUBLIC;\n" \
        "CREATE FUNCTION <f>(int8) RETURNS text IMMUTABLE RETURN 'f' || $1::text;\n" \
        "CREATE FUNCTION <w>(<r>) RETURNS text IMMUTABLE RETURN 'w';\n" \
        "CREATE FUNCTION plus(<e>, int) RETURNS text IMMUTABLE RETURN 'p' || $2::text;\n" \
        "CREATE OPERATOR ~> (leftarg = <e>, rightarg = int, function = plus);\n" \
        "CREATE FUNCTION note(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE INFO '%', $1; RETURN true; END$$;\n" \
        "CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END';\n" number_cast ";")
}

BEGIN {
    state = seed * 7919 + 1
    step = 0
    number_cast = "CREATE FUNCTION public.k#(<s>.<e>) RETURNS int8 IMMUTABLE RETURN #; CREATE CAST (<s>.<e> AS int8) WITH FUNCTION public.k# AS IMPLICIT"
    declare_terms()
    declare_kinds()
    declare_changes()
    create_objects()
    for (step = 1; step <= steps; step++) {
        define()
        rename()
        print fill(pick(below(2) ? "cast" : "change") ";")
        print fill("SET search_path = " pick("path") "; " pick("probe"))
    }
    print fill("SET search_path = shadow, pg_catalog, <s>;") >probes
    for (i = 0; i < counts["probe"]; i++) print fill(items["probe", i]) >probes
}
