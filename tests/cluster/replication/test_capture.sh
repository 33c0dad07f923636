#!/bin/sh
# Every way of changing rows must give the changes that PostgreSQL gives. A PostgreSQL subscriber
# must also follow row filters, partition roots and statements that swap unique keys.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
require_postgres_15
start_postgres 'fsync = off' 'wal_retrieve_retry_interval = 50ms'
CAIRN=$(node_url 2)

# The order of rows within a statement is undefined, so the lines of each transaction are sorted.
decode() {
    sql "$1" -c "SELECT FROM pg_create_logical_replication_slot('everything', 'test_decoding')"
    PGOPTIONS='-c client_min_messages=error' psql -X -q -v VERBOSITY=sqlstate "$1" <"$(dirname "$0")/capture.sql" 2>&1
    sql "$1" -c "SET search_path = ''; SET TimeZone = UTC" -c "SELECT data FROM
        pg_logical_slot_get_changes('everything', NULL, NULL, 'include-xids', '0', 'skip-empty-xacts', '1')" |
        awk '/^BEGIN/ { count++ } { print count, $0 }' | sort
    sql "$1" -c "SELECT FROM pg_drop_replication_slot('everything')"
}
decode "$SOURCE" >"$DIR/expected"
check 'the changes' '' "$(decode "$CAIRN" | diff "$DIR/expected" - | cut -c 1-250 | head -n 30)"
check 'the bulk load is among them' 3001 "$(grep -c 'public.bulk: INSERT' "$DIR/expected")"

TABLES='CREATE TABLE seat (id int PRIMARY KEY, place int UNIQUE); CREATE TABLE late (id int PRIMARY KEY);
    CREATE TABLE booking (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&))'
sql "$CAIRN" -c "$TABLES" -c 'TRUNCATE tree' -c 'ALTER TABLE tree ADD secret text' \
    -c 'CREATE PUBLICATION feed FOR TABLE seat, late, booking, tree (id, note) WHERE (id % 2 = 0) WITH (publish_via_partition_root)' || exit 1
sql "$CAIRN" -c "CREATE ROLE reader LOGIN REPLICATION PASSWORD 'reader'" || exit 1
READER="postgresql://reader:reader@${CAIRN#*@}?sslcert=none&sslrootcert=none"
sql "$SOURCE" -c "$TABLES" -c 'DROP TABLE tree' -c 'CREATE TABLE tree (id int PRIMARY KEY, note text)' \
    -c "CREATE SUBSCRIPTION follower CONNECTION '$READER' PUBLICATION feed WITH (copy_data = false)" || exit 1
sql "$CAIRN" <<SQL || exit 1
INSERT INTO seat SELECT g, g FROM generate_series(1, 5000) g;
UPDATE seat SET place = 3 - place WHERE id < 3;
UPDATE seat SET place = 5001 - place;
UPDATE seat SET id = id + 1;
UPDATE seat SET id = id + 2, place = place * 7 % 5000 + 1;
UPDATE seat SET id = id - 2;
INSERT INTO booking SELECT g, int4range(g, g + 1) FROM generate_series(1, 4500) g;
UPDATE booking SET during = int4range(3 - id, 4 - id) WHERE id < 3;
UPDATE booking SET during = int4range(4501 - id, 4502 - id);
UPDATE booking SET during = int4range(4502 - id, 4503 - id) WHERE id < 100;
UPDATE booking SET during = int4range(4501 - id, 4502 - id) WHERE id < 100;
WITH moved AS (UPDATE booking SET during = int4range(-id, 1 - id) WHERE id < 4 RETURNING id)
    INSERT INTO booking SELECT -id, int4range(4501 - id, 4502 - id) FROM moved;
-- The order of a MERGE is undefined. Cairn deletes first, so the range is free.
MERGE INTO booking USING (VALUES (0), (4500)) v (n) ON id = n
    WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (n, '[1,2)');
CREATE PUBLICATION failing FOR TABLE booking WHERE (repeat('ab', id) <> '');
INSERT INTO booking VALUES (2000000000);
CREATE FUNCTION ignore_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER interleave AFTER UPDATE ON seat FOR EACH ROW EXECUTE FUNCTION ignore_row();
WITH moved AS (UPDATE seat SET id = -id, place = -place WHERE id < 30 RETURNING *)
    INSERT INTO seat SELECT -id, -place FROM moved LIMIT 20;
WITH moved AS (UPDATE seat SET place = -place WHERE id BETWEEN 40 AND 50 RETURNING *)
    UPDATE seat SET place = -(SELECT place FROM moved LIMIT 1) WHERE id = 60;
INSERT INTO tree SELECT g, g, 'hidden' FROM generate_series(0, 30, 3) g;
UPDATE tree SET id = id + 1;
DELETE FROM tree WHERE id > 24;
PREPARE add AS INSERT INTO late VALUES (\$1);
BEGIN;
EXECUTE add(1);
\\! psql -X -q "$(node_url 3)" -c 'ALTER PUBLICATION feed DROP TABLE late'
EXECUTE add(2);
\\! psql -X -q "$(node_url 1)" -c 'ALTER PUBLICATION feed ADD TABLE late'
EXECUTE add(3);
COMMIT;
SQL
has_caught_up() { [ "$(sql "$SOURCE" -c 'SELECT max(id) FROM late')" = 3 ]; }
eventually has_caught_up
check 'an open transaction follows ALTER PUBLICATION' '{1,3}' "$(sql "$SOURCE" -c 'SELECT array_agg(id ORDER BY id) FROM late')"
SEATS="SELECT md5(string_agg(seat::text, '' ORDER BY id)) FROM seat"
check 'swapped keys' "$(sql "$CAIRN" -c "$SEATS")" "$(sql "$SOURCE" -c "$SEATS")"
BOOKINGS="SELECT md5(string_agg(booking::text, '' ORDER BY id)) FROM booking"
check 'swapped ranges' "$(sql "$CAIRN" -c "$BOOKINGS")" "$(sql "$SOURCE" -c "$BOOKINGS")"
check 'the failing filter of another publication' 4504 "$(sql "$SOURCE" -c 'SELECT count(*) FROM booking')"
check 'a filter on the root' "$(sql "$CAIRN" -c 'SELECT id, note FROM tree WHERE id % 2 = 0 ORDER BY id')" \
    "$(sql "$SOURCE" -c 'TABLE tree ORDER BY id')"

sql "$CAIRN" -c "SELECT FROM pg_create_logical_replication_slot('restores', 'test_decoding')"
ends 0 'as of' backup create "$DIR/backup"
ends 0 'restored' restore "$DIR/backup" --table seat --as earlier --complete
check 'a restored table' 5020 "$(sql "$CAIRN" -c "SELECT count(DISTINCT data) FROM
    pg_logical_slot_get_changes('restores', NULL, NULL) WHERE data LIKE '%earlier: INSERT%'")"
end_rounds
