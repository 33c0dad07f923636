#!/bin/sh
# Definitions with the SQL of PostgreSQL 16 to 18 keep their functions beside
# a user's own, and survive templates, dumps and backups.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store format8
NODES=1 start_cluster "$1"

q "CREATE DATABASE newer LOCALE 'en_US.UTF-8'"
check 'definitions' '' "$(DB=newer q "CREATE DOMAIN amount AS int CHECK (VALUE > 0);
    CREATE TABLE doc (id uuid DEFAULT uuidv7(), j jsonb CHECK (j IS JSON OBJECT), k text GENERATED ALWAYS AS (json_value(j, '\$.k')) STORED);
    CREATE INDEX ON doc (json_exists(j, '\$.a'));
    CREATE VIEW items AS SELECT k, n, uuid_extract_version(id), array_sort('{Z,b}'::text[], false)
        FROM (TABLE doc), json_table(j, '\$.a[*]' COLUMNS (n amount PATH '\$' DEFAULT 9 ON ERROR));
    CREATE EXTENSION tablefunc;
    CREATE FUNCTION pivot(text, OUT a int, OUT b int) RETURNS SETOF record LANGUAGE c AS 'tablefunc', 'crosstab';
    CREATE COLLATION fast FROM pg_unicode_fast;
    CREATE TABLE word (s text COLLATE fast, u text COLLATE unicode DEFAULT system_user);
    INSERT INTO word VALUES ('ß');
    CREATE CAST (int AS bytea) WITH INOUT;
    CREATE VIEW others AS SELECT p.b, upper(s), b::bytea AS own_cast, (SELECT system_user FROM (SELECT 5) t (system_user))
        FROM pivot('SELECT 1, 2, 3') p, word;
    CREATE FUNCTION uuidv7() RETURNS uuid RETURN NULL::uuid;
    CREATE FUNCTION json_value(jsonb, text) RETURNS text IMMUTABLE RETURN 'own';
    CREATE TABLE other (LIKE doc INCLUDING ALL);
    ALTER TABLE other ALTER id TYPE uuid USING id::text::uuid")"
is_whole() {
    check "functions, collations and casts in $1" '3|SS|\x33|5' "$(DB=$1 q 'TABLE others')"
    check "the database $1" 'x|9|7|{b,Z}|x|7|own' "$(DB=$1 q "BEGIN; INSERT INTO doc (j) VALUES ('{\"k\": \"x\", \"a\": [0]}');
        INSERT INTO other (j) SELECT j FROM doc;
        SELECT items.*, other.k, uuid_extract_version(id), json_value(j, '\$') FROM items, other; ROLLBACK")"
}
is_whole newer
q 'CREATE DATABASE copied TEMPLATE newer'
is_whole copied
pg_dump --create "$(node_url 1 | sed 's#/cairn$#/copied#')" >"$DIR/dump" && q 'DROP DATABASE copied' && sql "$(node_url 1)" -f "$DIR/dump" >/dev/null
check 'restoring the dump' 0 $?
is_whole copied
DB=newer q 'CREATE TABLE room (k int4range, r int4range, PRIMARY KEY (k, r WITHOUT OVERLAPS));
    CREATE TABLE stay (k int4range, r int4range, FOREIGN KEY (k, PERIOD r) REFERENCES room)'
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 'restored' restore "$DIR/backup" --database newer --as back
is_whole back
for table in stay room; do
    DB=newer q "DROP TABLE $table CASCADE" >/dev/null
    ends 0 'restored' restore "$DIR/backup" --database newer --table $table --complete
    check "the temporal foreign key returns with $table" 1 \
        "$(DB=newer q "INSERT INTO stay VALUES ('[1,2)', '[1,2)')" | grep -c 'violates foreign key')"
done

merge="MERGE INTO doc USING (SELECT) ON false WHEN NOT MATCHED THEN INSERT (j) VALUES ('{}')"
check 'MERGE in COPY' INSERT "$(DB=newer q "COPY ($merge RETURNING merge_action()) TO STDOUT")"
end_rounds
