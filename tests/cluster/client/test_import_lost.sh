#!/bin/sh
# An import follows exchanged keys and new enum labels in both directions. Then Cairn is lost, and
# PostgreSQL is reopened without it.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
NODES=1 start_cluster "$1"
start_postgres 'fsync = off' 'autovacuum = off'
old() { sql "$SOURCE" -c "$1" 2>&1; }
new() { sql "$(node_url 1)" -c "$1" 2>&1; }
ROWS='SELECT enum_range(NULL::mood), md5(string_agg(p::text, $$$$ ORDER BY id)), ARRAY(SELECT n FROM bare ORDER BY n) FROM pages p'
agree() { [ "$(old "$ROWS")" = "$(new "$ROWS")" ]; }
change() { # SERVER LABEL POSITION
    $1 "ALTER TYPE mood ADD VALUE '$2' $3"
    $1 "UPDATE pages SET place = -place WHERE id = 1; UPDATE pages SET place = 3 - place WHERE id = 2;
        UPDATE pages SET place = 3 + place, m = '$2' WHERE id = 1; UPDATE bare SET n = n + 1; UPDATE long SET v = v + 1"
}

old "CREATE TYPE mood AS ENUM ('fine'); CREATE FUNCTION is_title(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
    CREATE DOMAIN title text CHECK (is_title(VALUE));
    CREATE TABLE pages (id serial PRIMARY KEY, place int UNIQUE, name title, m mood); INSERT INTO pages (place) VALUES (1), (2);
    CREATE TABLE bare (n int, j json); CREATE INDEX ON bare (n); ALTER TABLE bare REPLICA IDENTITY FULL;
    INSERT INTO bare VALUES (1), (1), (2), (NULL);
    CREATE TABLE long (k int PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, v int, body text);
    ALTER TABLE long ALTER body SET STORAGE EXTERNAL; INSERT INTO long VALUES (1, DEFAULT, 0, repeat('x', 9000));
    CREATE SEQUENCE \"going down\" INCREMENT -2; CREATE SEQUENCE small AS smallint; CREATE SEQUENCE unused" || exit 1
imports 0 'are equal' --once
imports 5 'does not follow Cairn' --revert --force
imports 2 '--force needs --revert' --force
old "ALTER TYPE mood RENAME VALUE 'fine' TO 'good'"
imports 5 'public.mood has changed' --once
old "ALTER TYPE mood RENAME VALUE 'good' TO 'fine'"
change old "it''s;" "BEFORE 'fine'"
start_import --cutover --follow-back --max-pause 600
await_step ready
check 'PostgreSQL follows' 'Following Cairn' "$(grep -o 'Following Cairn' "$DIR/said" || cat "$DIR/said")"
kill -0 "$IMPORT_PID" || exit 1
change new sad "AFTER 'it''s;'"
eventually agree
new "SELECT nextval('\"going down\"'), nextval('small'); INSERT INTO pages (name) SELECT generate_series(1, 100)" >/dev/null
eventually agree
kill_import
kill_node 1

imports 1 '--revert --force' --revert
imports 5 'on-switch command failed' --revert --force --on-switch false
imports 0 'has moved to PostgreSQL' --revert --force
check 'the sequences have a margin' 't|t|t|1' "$(old "INSERT INTO pages DEFAULT VALUES RETURNING id > 100102,
    nextval('\"going down\"') < -200000, nextval('small') BETWEEN 300 AND 999, nextval('unused')")"
check 'a long value has stayed' '2|9000' "$(old 'SELECT v, length(body) FROM long')"
check 'nothing remains' '-1' "$(old "SELECT nspname FROM pg_namespace WHERE nspname ~ '^cairn'; TABLE pg_replication_slots;
    SELECT datconnlimit FROM pg_database WHERE datname = current_database()")"
end_rounds
