#!/bin/sh
# A foreign table may declare other types and collations than its remote columns have. The work that
# is sent to PostgreSQL or to the cluster itself must still give the answers of local work.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
start_postgres 'fsync = off' "log_statement = 'all'"
export PGOPTIONS='-c client_min_messages=warning'
near() { psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" -c "SET search_path = via_$user" "$@" 2>&1; }
sql "$(node_url 1)" -c 'CREATE EXTENSION postgres_fdw'

check_server() { # REMOTE_URL USER
    address=${1##*:} user=$2
    sql "$1" <<'SQL'
CREATE SCHEMA hidden;
CREATE TYPE hidden.mood AS ENUM ('sad', 'glad');
CREATE DOMAIN word AS varchar(5) COLLATE "C";
CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TABLE "un{like}" (id int PRIMARY KEY, plain text, c text COLLATE "C", posix text COLLATE "POSIX", same_c text COLLATE "C",
    folded text COLLATE folded, word word, flag bool, pad char(3), address inet, mood hidden.mood, short_mood hidden.mood,
    digits text, narrow int, wide bigint, ratio float8, fine numeric, zoned timestamptz, day date, truth text,
    moods hidden.mood[], words varchar[], token text, "a}'" text);
INSERT INTO "un{like}" VALUES
    (1, 'É', 'É', 'É', 'É', 'É', 'É', true, 'a', '10.0.0.1', 'sad', 'sad', '07', -7, 7, 7, 1.004, '2020-01-01 10:00+02',
        '2020-01-01', 'yes', '{sad,glad}', '{sad,x}', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', 'x'),
    (2, 'é', 'é', 'é', 'é', 'é', 'é', false, 'ab', '10.0.0.0/8', 'glad', 'glad', '7', 6, -6, 6, 0.996, '2020-01-01 08:00+00',
        '2021-01-01', 'on', '{glad}', '{x}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'y');
INSERT INTO "un{like}" (id) VALUES (3);
CREATE VIEW shown AS SELECT id, mood, flag FROM "un{like}";
CREATE ROLE clerk LOGIN;
CREATE DOMAIN required AS int NOT NULL;
CREATE VIEW guarded AS SELECT id, mood, flag, id::required AS number FROM "un{like}";
GRANT ALL ON shown, guarded TO clerk;
SQL
    near -c "CREATE SCHEMA via_$2;
        CREATE SERVER via_$2 FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '${address%/*}', dbname '${1##*/}');
        CREATE USER MAPPING FOR cairn SERVER via_$2 OPTIONS (user '$2');
        CREATE FOREIGN TABLE unlike (id int, plain text, c text, posix text, same_c text COLLATE \"C\", folded text, word text,
            flag text, pad text, address text, mood text, short_mood varchar, digits int, narrow bigint, wide int, ratio numeric,
            fine numeric(5, 2), zoned timestamp, day timestamptz, truth bool, moods text[], words text[], token uuid,
            renamed varchar OPTIONS (column_name 'a}''')) SERVER via_$2 OPTIONS (schema_name 'public', table_name 'un{like}');
        CREATE FOREIGN TABLE shown (id int, mood text, flag text) SERVER via_$2 OPTIONS (schema_name 'public')"
    check "$2 gives the local answers" 490 "$(near -f tests/cluster/extensions/foreign_conversions.sql)"

    near -c "CREATE COLLATION folded FROM \"C\";
        CREATE FOREIGN TABLE odd (id int, c text COLLATE \"C\", posix text COLLATE \"POSIX\", folded text COLLATE folded,
            narrow numeric, wide int, origin text OPTIONS (column_name 'tableoid'))
        SERVER via_$2 OPTIONS (schema_name 'public', table_name 'un{like}')"
    check "$2 compares columns that are declared with two collations" '2 2 2 2' "$(near \
        -c 'SELECT count(*) FROM odd l JOIN odd r ON l.c = r.posix COLLATE "C"' \
        -c 'SELECT count(*) FROM odd JOIN (SELECT coalesce(c, c) AS k FROM odd) s ON k = posix COLLATE "C"' \
        -c 'SELECT count(*) FROM odd WHERE c = posix COLLATE "C" OR abs(id) = 9' \
        -c 'SELECT count(DISTINCT coalesce(c, posix) COLLATE "C") FROM odd' | xargs)"
    check "$2 does not trust the name of a nondeterministic collation" 2 "$(near -c 'SELECT count(DISTINCT folded) FROM odd')"
    check "$2 converts a system column" 3 "$(near -c 'SELECT count(*) FROM odd WHERE length(origin) > 0')"
    check "$2 narrows an integer before a cast" 2 "$(near -c 'SELECT id FROM odd WHERE wide::oid = (-6)::oid OR abs(id) = 9')"
    check "$2 rounds a number for an integer column" 8 \
        "$(near -c BEGIN -c 'UPDATE odd SET narrow = coalesce(narrow, 0) * 1.3 WHERE id = 2 RETURNING narrow')"

    for view in shown guarded; do
        check "$2 assigns a type that its role cannot name in $view" 'glad|f' \
            "$(near -c "BEGIN; ALTER USER MAPPING FOR cairn SERVER via_$2 OPTIONS (SET user 'clerk'); ALTER FOREIGN TABLE shown OPTIONS (table_name '$view')" \
                -c "UPDATE shown SET mood = replace(mood, 's', 'gl'), flag = replace(flag, 't', 'f') WHERE id = 1 RETURNING mood, flag")"
    done
    check "$2 reports a missing column" 'ERROR:  42703' \
        "$(near -c 'BEGIN; ALTER FOREIGN TABLE shown ADD absent text' -c "SELECT FROM shown WHERE lower(absent) = 't'")"
    check "$2 reports a missing table" 'ERROR:  42P01' \
        "$(near -c "BEGIN; ALTER FOREIGN TABLE shown OPTIONS (table_name 'absent')" -c "SELECT FROM shown WHERE lower(flag) = 't'")"
    check "$2 may change a type between two runs of a plan" '1 1' \
        "$(near -c "PREPARE p AS SELECT id FROM unlike WHERE lower(renamed) = 'x' OR lower(renamed) = 't'" -c 'EXECUTE p' \
            -c "\\! psql -Xq $1 -c 'ALTER TABLE \"un{like}\" ALTER \"a}'\\''\" TYPE bool USING id = 1'" -c 'EXECUTE p' | xargs)"
}
check_server "$(node_url 2)" cairn
sql "$SOURCE" -c "CREATE DATABASE letters TEMPLATE template0 LOCALE 'C.UTF-8'"
check_server "${SOURCE%/*}/letters" postgres
sql "${SOURCE%/*}/letters" -c 'REVOKE SELECT ON pg_attribute FROM public'
check 'a role that may not read the catalog' 1 "$(near -c "BEGIN; ALTER USER MAPPING FOR cairn SERVER via_postgres
    OPTIONS (SET user 'clerk')" -c "SELECT sum(id) FROM shown WHERE upper(flag) = 'T'")"

# logged PATTERN QUERY prints the statements that PostgreSQL receives for the query and that match.
logged() {
    start=$(wc -l <"$POSTGRES_DIR/log")
    near -c "$2" >/dev/null
    tail -n +"$((start + 1))" "$POSTGRES_DIR/log" | sed -n "s/.*LOG: *execute <unnamed>: \\(.*$1.*\\)/\\1/p"
}
check 'a simple condition asks for no types' '' "$(logged to_regclass "SELECT FROM unlike WHERE mood = 'sad' AND id > 0")"
check 'a transaction asks once for a table' 1 "$(logged to_regclass "SELECT FROM unlike WHERE lower(c) = 'x';
    SELECT FROM unlike a JOIN unlike b USING (mood)" | wc -l)"
for term in "lower(plain) = 'x'" "c = 'x'" "word IN ('x', 'y')" "c LIKE 'x%'" 'narrow > 7' 'wide = narrow' 'c IS NULL'; do
    check "$term has no conversion that would hide an index" '1 0' \
        "$(logged DECLARE "SELECT FROM unlike WHERE $term OR abs(id) = 9" | awk '/abs/ { print NR, /COLLATE|concat|::bigint/ }')"
done
check 'a join of columns with one declared collation names none' '1 0' \
    "$(logged DECLARE 'SELECT count(*) FROM odd l JOIN odd r USING (c)' | awk '/JOIN/ { print NR, /COLLATE/ }')"
end_rounds
