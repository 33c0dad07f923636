#!/bin/sh
# A standby follows an archive on a real S3 server, and gets everything that the primary has. A
# corrupt or missing file stops it with an error that names the file, between two transactions.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/dump.sh"
use_ram_disk
. "$(dirname "$0")/../support/sites.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
DEST=s3://vault/east
has_applied() { [ "$(query "SELECT applied > '$1' FROM cairn_stat_standby")" = t ]; }
has_error() { standby error | grep -qF "$1"; }
has_archived() { [ "$(query "SELECT to_timestamp((cairn_status() #>> '{backup,last_backup,time_us}')::float8 / 1e6) > '$1'")" = t ]; }
east_now() { site east && query 'SELECT clock_timestamp()'; }
catch_up() { now=$(east_now) && site west && eventually has_applied "$now"; }
archive() { now=$(east_now) && site east && eventually has_archived "$now"; }
newest_file() { (cd "$OBJECTS" && ls -d vault/east/2*/*.backup | tail -n 1); }
transfer() { site east && query 'UPDATE debit SET n = n - 1; UPDATE credit SET n = n + 1'; }
balances() { query 'SELECT min(d.n), max(d.n), min(c.n), max(c.n) FROM debit d JOIN credit c USING (id)'; }

start_object_store
start_site west 1
start_site east 1
check 'the objects' '' "$(sql "$(node_url 1)" 2>&1 >/dev/null <<'SQL'
CREATE ROLE clerk LOGIN PASSWORD 'secret';
ALTER ROLE clerk SET work_mem = '7MB';
CREATE EXTENSION vector;
CREATE TABLE debit (id serial PRIMARY KEY, n int) WITH (tablets = 3);
CREATE TABLE credit (id int PRIMARY KEY, n int);
INSERT INTO debit (n) SELECT 0 FROM generate_series(1, 100);
INSERT INTO credit SELECT * FROM debit;
CREATE INDEX ON credit (n);
CREATE TABLE kinds (id int UNIQUE, tags int[], v vector(2));
CREATE INDEX ON kinds USING gin (tags);
CREATE INDEX ON kinds USING hnsw (v vector_l2_ops);
GRANT SELECT ON kinds TO clerk;
CREATE DATABASE other;
SQL
)"
ends 0 'with-indexes=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --wait
site west
ends 0 '' standby follow "$DEST"
catch_up

site east
check 'later changes' '' "$(sql "$(node_url 1)" 2>&1 >/dev/null <<'SQL'
INSERT INTO kinds SELECT i, ARRAY[i % 7], ARRAY[i, -i] FROM generate_series(1, 100) i;
ANALYZE kinds;
SELECT lo_from_bytea(4242, 'large');
CREATE PUBLICATION everything FOR TABLE credit;
ALTER SYSTEM SET lock_timeout = '77s';
ALTER SYSTEM SET login_maps = 'corp group:guests visitor';
CREATE TABLE undecided (n int);
BEGIN;
INSERT INTO undecided VALUES (1);
PREPARE TRANSACTION 'in doubt';
\c other
CREATE TABLE elsewhere AS SELECT 42 AS n;
SQL
)"
catch_up
check 'statistics, a large object and a setting' '100|large|77s' "$(query "SELECT reltuples, encode(lo_get(4242), 'escape'),
    current_setting('lock_timeout') FROM pg_class WHERE relname = 'kinds'")"
check 'a user name map' 'group:guests' "$(query 'SELECT sys_name FROM pg_ident_file_mappings')"

# The delay keeps the standby from reading a file before it is corrupted.
for harm in corrupt missing; do
    site west
    ends 0 '' standby follow "$DEST" --delay 1h
    transfer && archive
    file=$(newest_file)
    transfer && archive
    object_request "$file" -o "$ROOT/intact"
    if [ $harm = corrupt ]; then
        head -c -1 "$ROOT/intact" >"$ROOT/corrupt"
        object_request "$file" -T "$ROOT/corrupt"
    else
        object_request "$file" -X DELETE
    fi
    after=$(balances)
    site west
    status standby follow "$DEST" --delay 0 >/dev/null 2>&1 # It may already report the error.
    eventually has_error "${file##*/} is $harm"
    ends 3 "${file##*/} is $harm" standby status
    check "whole transactions before a $harm file" t "$(query 'SELECT min(d.n) = max(d.n) AND bool_and(d.n = -c.n)
        FROM debit d JOIN credit c USING (id)')"
    check "the standby is behind the $harm file" different "$([ "$(balances)" != "$after" ] && echo different)"
    object_request "$file" -T "$ROOT/intact"
    catch_up
    check "it continues once the $harm file is back" "$after" "$(balances)"
done

site east
dump_site | canonical_dump >"$ROOT/wanted"
site west
ends 0 'promoted to generation' standby promote
check 'the prepared transaction' 'in doubt' "$(query 'SELECT gid FROM pg_prepared_xacts')"
check 'the dump' '' "$(dump_site | canonical_dump | dump_difference "$ROOT/wanted" -)"
check 'the sequence continues' t "$(query "SELECT nextval('debit_id_seq') > 100")"
ends 0 '' check
site east
is_demoted() { [ "$(standby role)" = demoted ]; }
eventually is_demoted
end_rounds
