#!/bin/sh
# Every class of object is crossed with every generic command: as a role that does not own it, in a
# read-only transaction, on a missing object, and onto a name that is taken. The command tags,
# SQLSTATEs, descriptions, identities and owners must equal PostgreSQL's, also after a dump, a
# backup and a copy of the database.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
require_postgres_15
start_postgres 'fsync = off' 'allow_in_place_tablespaces = on'

# A line has the class in object_class.def, the kind, the name that generic commands use, and the
# rest of the CREATE statement. S stands for the schema and N for the object's own name.
kinds() {
    cat <<'TABLE'
RELATION|TABLE|S.N|TABLE S.N (a int)
RELATION|VIEW|S.N|VIEW S.N AS SELECT 1 AS a
RELATION|MATERIALIZED VIEW|S.N|MATERIALIZED VIEW S.N AS SELECT 1 AS a
RELATION|SEQUENCE|S.N|SEQUENCE S.N
RELATION|INDEX|public.N|INDEX N ON t (a)
TYPE|TYPE|S.N|TYPE S.N AS ENUM ('a')
TYPE|TYPE|S.N|TYPE S.N AS (a int)
TYPE|TYPE|S.N|TYPE S.N AS RANGE (subtype = float8)
TYPE|DOMAIN|S.N|DOMAIN S.N AS int
PROC|FUNCTION|S.N(int)|FUNCTION S.N(int) RETURNS int LANGUAGE sql AS 'SELECT 1'
PROC|PROCEDURE|S.N(text)|PROCEDURE S.N(text) LANGUAGE sql AS 'SELECT 1'
PROC|ROUTINE|S.N(mood)|FUNCTION S.N(mood) RETURNS int LANGUAGE sql AS 'SELECT 1'
PROC|AGGREGATE|S.N(int)|AGGREGATE S.N(int) (sfunc = plus, stype = int)
OPERATOR|OPERATOR|S.### (int, int)|OPERATOR S.### (function = plus, leftarg = int, rightarg = int)
OPERATOR|OPERATOR|S.#@ (NONE, mood)|OPERATOR S.#@ (function = weigh, rightarg = mood)
CAST|CAST|(mood AS int)|CAST (mood AS int) WITH FUNCTION weigh(mood)
COLLATION|COLLATION|S.N|COLLATION S.N FROM "C"
COLUMN_GROUP|STATISTICS|S.N|STATISTICS S.N ON a, b FROM t
TS_CONFIG|TEXT SEARCH CONFIGURATION|S.N|TEXT SEARCH CONFIGURATION S.N (copy = simple)
TS_DICT|TEXT SEARCH DICTIONARY|S.N|TEXT SEARCH DICTIONARY S.N (template = simple)
EXTENSION|EXTENSION|citext|EXTENSION citext SCHEMA S
TRIGGER|TRIGGER|N ON t|TRIGGER N AFTER INSERT ON t EXECUTE FUNCTION noop()
RULE|RULE|N ON t|RULE N AS ON DELETE TO t DO INSTEAD NOTHING
POLICY|POLICY|N ON t|POLICY N ON t USING (true)
EVENT_TRIGGER|EVENT TRIGGER|N|EVENT TRIGGER N ON ddl_command_end EXECUTE FUNCTION watch()
PUBLICATION|PUBLICATION|N|PUBLICATION N FOR TABLE t (a) WHERE (a > 1)
SUBSCRIPTION|SUBSCRIPTION|N|SUBSCRIPTION N CONNECTION 'host=127.0.0.1' PUBLICATION p WITH (connect = false, slot_name = NONE)
FDW|FOREIGN DATA WRAPPER|N|FOREIGN DATA WRAPPER N
FOREIGN_SERVER|SERVER|N|SERVER N FOREIGN DATA WRAPPER w
RELATION|FOREIGN TABLE|S.N|FOREIGN TABLE S.N (a int) SERVER s
NAMESPACE|SCHEMA|N|SCHEMA N
ROLE|ROLE|N|ROLE N
DATABASE|DATABASE|N|DATABASE N
TABLESPACE|TABLESPACE|N|TABLESPACE N LOCATION ''
TABLE
}

# Prints the statements of the phase "change" or "drop" for all kinds.
statements() {
    kinds | awk -F '|' -v phase="$1" '
    function fill(text, schema, name) {
        text = " " text " "
        gsub(/ S\./, " " schema ".", text); gsub(/ S /, " " schema " ", text)
        gsub(/\.N/, ".\"" name NR "\"", text); gsub(/ N /, " \"" name NR "\" ", text)
        return text
    }
    function run(text) { print text ";" }
    function generic(object) {
        run("COMMENT ON " $2 object "IS NULL"); run("ALTER " $2 object "RENAME TO other")
        run("ALTER " $2 object "OWNER TO stranger"); run("ALTER " $2 object "SET SCHEMA public")
        run("DROP " $2 object)
    }
    phase == "change" {
        first = fill($3, "here", "a"); renamed = fill($3, "here", "New ")
        generic(first); run("DROP " $2 " IF EXISTS" first)
        run("DROP " $2 fill($3, "nowhere", "a")); run("DROP " $2 " IF EXISTS" fill($3, "nowhere", "a"))
        run("CREATE" fill($4, "here", "a")); run("CREATE" fill($4, "here", "a"))
        run("SET ROLE stranger"); generic(first); run("RESET ROLE")
        run("\\set VERBOSITY terse\nSET default_transaction_read_only = on")
        run("CREATE" fill($4, "here", "a")); generic(first)
        run("\\set VERBOSITY sqlstate\nRESET default_transaction_read_only")
        run("COMMENT ON " $2 first "IS $$on " NR "$$")
        run("CREATE" fill($4, "here", "b")); run("ALTER " $2 first "RENAME TO b" NR)
        run("CREATE" fill($4, "full_up", "a")); run("ALTER " $2 first "SET SCHEMA full_up")
        run("ALTER " $2 first "SET SCHEMA nowhere"); run("ALTER " $2 first "OWNER TO nobody")
        run("ALTER " $2 first "RENAME TO \"New " NR "\""); run("ALTER " $2 renamed "OWNER TO keeper")
        run("ALTER " $2 renamed "SET SCHEMA there")
    }
    phase == "drop" { run("DROP " $2 fill($3, "there", "New ")) }'
}

{
    cat <<'SQL'
CREATE ROLE stranger; CREATE ROLE keeper;
CREATE SCHEMA here; CREATE SCHEMA there; CREATE SCHEMA full_up;
GRANT ALL ON SCHEMA here, public TO stranger;
CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w;
CREATE TYPE mood AS ENUM ('fine');
CREATE TABLE t (a int CONSTRAINT positive CHECK (a > 0), b int DEFAULT 1);
CREATE DOMAIN amount AS int CONSTRAINT "Small" CHECK (VALUE < 9);
CREATE FUNCTION plus(int, int) RETURNS int LANGUAGE sql AS 'SELECT $1 + $2';
CREATE FUNCTION weigh(mood) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION noop() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE FUNCTION watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_event_trigger_ddl_commands(); END';
COMMENT ON COLUMN t.b IS 'on a column'; ALTER TABLE t RENAME b TO "B"; ALTER TABLE t ADD b int;
COMMENT ON CONSTRAINT positive ON t IS 'on a check'; ALTER TABLE t RENAME CONSTRAINT positive TO "Big";
COMMENT ON CONSTRAINT "Small" ON DOMAIN amount IS 'on a domain check';
ALTER DOMAIN amount RENAME CONSTRAINT "Small" TO "Little";
SELECT lo_create(4711); COMMENT ON LARGE OBJECT 4711 IS 'on a large object';
SQL
    statements change
} >"$DIR/change.sql"
statements drop >"$DIR/drop.sql"
# PostgreSQL leaves the comment of a subscription behind after DROP, and in a copy of the database.
cat >"$DIR/list.sql" <<'SQL'
PREPARE list AS
SELECT description, classoid, pg_describe_object(classoid, objoid, objsubid),
    pg_identify_object(classoid, objoid, objsubid),
    (SELECT refobjid::regrole FROM pg_shdepend s WHERE (classid, objid, deptype) = (classoid, objoid, 'o')
        AND dbid IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))),
    (SELECT refobjid::regnamespace FROM pg_depend
        WHERE (classid, objid, refclassid) = (classoid, objoid, 'pg_namespace'::regclass))
FROM (TABLE pg_description UNION ALL SELECT objoid, classoid, 0, description FROM pg_shdescription) d
WHERE description LIKE 'on %' AND (classoid <> 'pg_subscription'::regclass OR objoid IN
    (SELECT s.oid FROM pg_subscription s JOIN pg_database b ON b.oid = subdbid AND datname = current_database()))
ORDER BY 1;
EXECUTE list;
SET search_path = there;
EXECUTE list;
SELECT c, pg_describe_object(c, o, 0), pg_identify_object(c, o, 0)
FROM (VALUES ('pg_operator'::regclass, 96::oid), ('pg_collation', 950), ('pg_ts_config', 3748), ('pg_ts_dict', 3765),
    ('pg_ts_template', 3727), ('pg_ts_parser', 3722), ('pg_am', 403), ('pg_language', 14), ('pg_tablespace', 1663),
    ('pg_opclass', 1978), ('pg_opfamily', 1976), ('pg_authid', 3373), ('pg_proc', 1242), ('pg_type', 1007),
    ('pg_cast', (SELECT oid FROM pg_cast WHERE (castsource, casttarget) = (23, 20)))) v (c, known),
    unnest(ARRAY[known, 9999999]) o;
SQL

in_database() { echo "${1%/*}/$2"; }
play() { PGOPTIONS='-c client_min_messages=error' psql -X -A -t -e -v VERBOSITY=sqlstate "$1" <"$DIR/$2.sql" 2>&1; }
# compare WHAT URL SCRIPT: the script prints at URL what it prints in PostgreSQL.
compare() {
    play "$POSTGRES" "$3" >"$DIR/expected"
    check "$1" '' "$(play "$2" "$3" | diff -U 1 "$DIR/expected" -)"
}

check 'every class with generic commands is crossed' '' \
    "$(sed -n 's/^KIND([A-Z_]*, \([A-Z_]*\),.*/\1/p' planner/catalog/object_class.def | grep -vxF "$(kinds | cut -d '|' -f 1)")"
sql "$SOURCE" -c 'CREATE DATABASE origin' && sql "$(node_url 1)" -c 'CREATE DATABASE origin' -c 'CREATE DATABASE loaded' || exit 1
POSTGRES=$(in_database "$SOURCE" origin)
compare 'the generic commands' "$(in_database "$(node_url 1)" origin)" change
compare 'the objects' "$(in_database "$(node_url 2)" origin)" list
check 'all objects are listed' $((2 * ($(kinds | wc -l) + 4))) "$(grep -c '^on ' "$DIR/expected")"

pg_dump "$(in_database "$(node_url 3)" origin)" | sql -b "$(in_database "$(node_url 1)" loaded)" >/dev/null
check 'the dump loads' 0 $?
compare 'a dump' "$(in_database "$(node_url 2)" loaded)" list
sql "$(node_url 1)" -c 'CREATE DATABASE twin TEMPLATE origin'
sql "$SOURCE" -c 'CREATE DATABASE twin TEMPLATE origin'
POSTGRES=$(in_database "$SOURCE" twin)
compare 'a template' "$(in_database "$(node_url 3)" twin)" list
POSTGRES=$(in_database "$SOURCE" origin)

ends 0 'as of' backup create "$DIR/backup"
stop_cluster
rm -r "$DIR/nodes"
start_cluster "$1"
ends 0 'restored as of' restore "$DIR/backup"
compare 'a backup' "$(in_database "$(node_url 2)" origin)" list
compare 'DROP' "$(in_database "$(node_url 2)" origin)" drop
compare 'what is left' "$(in_database "$(node_url 3)" origin)" list
end_rounds
