#!/bin/sh
# A database with the extension isn survives pg_dump in both directions between Cairn and PostgreSQL,
# and a backup. Numbers that are marked as invalid keep their mark without weak mode.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
NODES=1 start_cluster "$1"
PGBIN=${PGBIN:-/usr/lib/postgresql/15/bin}
[ -x "$PGBIN/initdb" ] || skip 'PostgreSQL 15 is not installed'
start_postgres 'fsync = off'
CAIRN=$(node_url 1)

cat >"$DIR/schema.sql" <<'END'
CREATE SCHEMA numbers;
CREATE EXTENSION isn SCHEMA numbers;
SET search_path = public, numbers;
SELECT isn_weak(true);
CREATE TABLE product (code ean13 PRIMARY KEY, parts upc[]);
CREATE TABLE book (isbn isbn REFERENCES product DEFAULT '0393040022' CHECK (isbn > '000000000?'::isbn13),
    score ismn13, journal issn);
CREATE INDEX ON book USING hash (isbn);
CREATE INDEX ON book (make_valid(isbn)) WHERE NOT is_valid(isbn);
CREATE VIEW listed AS SELECT code::isbn13, score FROM book JOIN product ON code = isbn;
INSERT INTO product VALUES ('9780393040029', '{220356483481}'), ('9780393040020', '{220356483480}');
INSERT INTO book VALUES ('039304002X', 'M345246805', '1436-4522'), ('0393040021', 'M345246801', '1436-4521');
END
describe() {
    psql -XAtq "$1" -c 'TABLE product ORDER BY 1' -c 'TABLE book ORDER BY 1' -c 'TABLE listed ORDER BY 1' \
        -c 'BEGIN; INSERT INTO book DEFAULT VALUES RETURNING isbn; ROLLBACK' \
        -c "SELECT indexdef FROM pg_indexes WHERE tablename = 'book' ORDER BY 1" 2>&1
}
load() { sql -o /dev/null "$1" 2>&1; }

check 'the schema in PostgreSQL' '' "$(load "$SOURCE" <"$DIR/schema.sql")"
check 'the schema in Cairn' '' "$(load "$CAIRN" <"$DIR/schema.sql")"
expected=$(describe "$SOURCE")
check 'the rows' "$expected" "$(describe "$CAIRN")"

# copy NAME FROM TO dumps FROM into a new database of the server TO.
copy() {
    check "the database $1" '' "$(echo "CREATE DATABASE $1" | load "$3")"
    check "the dump $1 loads" '' "$(pg_dump -O "$2" | load "${3%/*}/$1")"
    check "the rows of $1" "$expected" "$(describe "${3%/*}/$1")"
}
copy cairn_to_cairn "$CAIRN" "$CAIRN"
copy cairn_to_postgres "$CAIRN" "$SOURCE"
copy postgres_to_cairn "$SOURCE" "$CAIRN"

ends 0 'as of' backup create "$DIR/backup"
stop_cluster
rm -r "$DIR/nodes"
NODES=1 start_cluster "$1"
ends 0 'restored as of' restore "$DIR/backup"
check 'the restored rows' "$expected" "$(describe "$(node_url 1)")"
end_rounds
