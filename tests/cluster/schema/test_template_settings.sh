#!/bin/sh
# Copies a database whose index functions need stored settings, a search path and other tables.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
inside() {
    database=$1
    shift
    sql "$(node_url 2 | sed "s#/cairn\$#/$database#")" "$@" 2>&1
}
inside cairn -c 'CREATE DATABASE app' -c 'ALTER DATABASE app SET search_path = s, public' \
    -c "ALTER DATABASE app SET app.suffix = '!'" || exit 1
inside app <<'END' || exit 1
CREATE SCHEMA s;
CREATE FUNCTION fold(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower($1)';
CREATE FUNCTION tag(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS
    $$ BEGIN RETURN (TABLE prefix) || fold($1) || current_setting('app.suffix'); END $$;
CREATE TABLE item (id int PRIMARY KEY, name text CHECK (tag(name) <> ''),
    label text GENERATED ALWAYS AS (tag(name)) STORED, EXCLUDE (tag(label) WITH =)) WITH (tablets = 3);
CREATE TABLE prefix AS SELECT '#' AS mark;
CREATE UNIQUE INDEX item_tag ON item (tag(name));
CREATE INDEX ON item (name);
INSERT INTO item SELECT g, 'N' || g FROM generate_series(1, 50) g;
CREATE TABLE part (name text) PARTITION BY LIST (name);
CREATE TABLE rest PARTITION OF part DEFAULT;
CREATE INDEX ON part (name) WHERE tag(name) > '';
INSERT INTO part SELECT name FROM item;
END
check 'the copy' '' "$(inside cairn -c 'CREATE DATABASE twin TEMPLATE app')"
check 'all indexes are valid' 0 "$(inside twin -c 'SELECT count(*) FROM pg_index WHERE NOT indisvalid')"
check 'the settings are not copied' '"$user", public' "$(inside twin -c 'SHOW search_path')"
inside cairn -c 'ALTER DATABASE twin SET search_path = s' -c "ALTER DATABASE twin SET app.suffix = '!'"
check 'a lookup' '7|#n7!' \
    "$(inside twin -c 'SET enable_seqscan = off' -c "SELECT id, label FROM item WHERE tag(name) = '#n7!'")"
ends 0 'findings: 0, skipped: 0' check --database twin

inside cairn -c 'ALTER DATABASE app RESET app.suffix'
check 'an index that cannot be built gives a warning' 1 \
    "$(inside cairn -c 'CREATE DATABASE bare TEMPLATE app' | grep -c 'item_tag" in database "bare" was copied as invalid')"
check 'the rows are copied nevertheless' 50 "$(inside bare -c 'SELECT count(*) FROM s.item')"
end_rounds
