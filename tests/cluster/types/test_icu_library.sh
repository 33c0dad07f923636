#!/bin/sh
# A database keeps its ICU library when the machines get one that reverses the order (other_icu.c):
# through restarts, on a new node, after a restore and beside a corrupt copy. It then moves to it.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
export FIXED_LEADERS=1
start_cluster "$1"
copies() { find "$DIR/nodes" -path '*/icu/*' -name checksum | wc -l; }
start_newer() {
    preload_icu "$BUILD" 2r
    start_node "$1"
    unset LD_PRELOAD
    eventually sql "$(node_url "$1")" -c 'SELECT 1'
}
has_logged() { cat "$DIR"/nodes/*.log | grep -q "$1"; }

q 'CREATE TABLE plain (k text PRIMARY KEY)'
check 'a cluster that does not use ICU keeps no copy' 0 "$(copies)"
q "CREATE DATABASE shop LOCALE 'en_US.UTF-8'"
check 'each node keeps a copy' 3 "$(copies)"
q "CREATE TABLE named (k text COLLATE \"de-x-icu\" PRIMARY KEY); INSERT INTO named VALUES ('a'), ('B')"
eventually has_logged 'icu_library_recorded.*cairn'
export DB=shop
q "CREATE TABLE person (id int PRIMARY KEY, name text, email text UNIQUE) WITH (tablets = 6);
   INSERT INTO person SELECT g, chr(97 + g % 26) || g, chr(97 + g % 26) || g FROM generate_series(1, 520) g;
   CREATE TABLE login (token text PRIMARY KEY); INSERT INTO login VALUES ('a'), ('b'), ('c');
   CREATE TYPE words AS RANGE (subtype = text);
   CREATE TABLE volume (r words); INSERT INTO volume VALUES ('[a,M)');
   CREATE TABLE part (k text) PARTITION BY RANGE (k);
   CREATE TABLE part_low PARTITION OF part FOR VALUES FROM (MINVALUE) TO ('M');
   CREATE TABLE part_high PARTITION OF part FOR VALUES FROM ('M') TO (MAXVALUE);
   INSERT INTO part VALUES ('b'), ('x'); CREATE INDEX early ON login (token) WHERE token < 'b'"
q "CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
   CREATE TYPE tag AS (name text COLLATE ci); CREATE EXTENSION btree_gist;
   CREATE TABLE booking (t tag, r int4range, EXCLUDE USING gist (t WITH =, r WITH &&))"
check 'a GiST exclusion constraint on a caseless row' 2 \
    "$(q "INSERT INTO booking VALUES ('(a)', '[1,5)'), ('(b)', '[1,5)')")$(q "INSERT INTO booking VALUES ('(A)', '[2,3)')" | grep -c conflict)"
check 'distributing by such a row' WARNING \
    "$(q 'CREATE TABLE tagged (t tag PRIMARY KEY) WITH (distribute_by = t); DROP TABLE tagged, booking; DROP TYPE tag; DROP COLLATION ci' | cut -d: -f1)"
check 'an untyped value with COLLATE stays untyped' 1 "$(q "SELECT to_json('a' COLLATE \"C\")" | grep -c 'polymorphic type')"
answers() {
    q "SELECT min(name), max(name), count(*) FILTER (WHERE (name, id) > ('K', 5)) FROM person;
       SELECT id FROM person ORDER BY email LIMIT 1; SELECT count(*) FROM part WHERE k = 'b';
       SELECT r @> 'B'::text FROM volume; INSERT INTO login VALUES ('b') ON CONFLICT DO NOTHING RETURNING 1" | paste -sd ' ' -
}
right='a104|z77|320 104 1 t'
unchanged() { check "$1" "$right a" "$(AT=$2 answers) $(AT=$2 DB=cairn q 'SELECT min(k) FROM named')"; }
unchanged 'at first' 1
ends 0 'whole as of' backup create "$DIR/backup" --pace 100

# A node replaces a corrupt copy while its machine still has the library.
stop_node 3
echo x >>"$(find "$(node_store 3)/icu" -name libicuuc.so)"
start_node 3
eventually diff -r "$(node_store 1)/icu" "$(node_store 3)/icu"
stop_node 3
start_newer 3
unchanged 'through the updated node' 3
unchanged 'beside the updated node' 1
check 'the updated node has another library' b "$(AT=3 DB=template1 q "SELECT least('a', 'b' COLLATE \"en-x-icu\")")"

# Node 2 has a corrupt copy, and takes none from the other nodes.
stop_node 2
echo x >>"$(find "$(node_store 2)/icu" -name libicuuc.so)"
start_newer 2
for query in 'min(name) FROM person' "words('a', 'M') @> 'B'::text" "* FROM part WHERE k = 'b'"; do
    check "without the library: $query" 1 "$(AT=2 q "BEGIN; SELECT $query" | grep -c 'does not have the ICU library')"
done
check 'other statements work' 520 "$(AT=2 q 'SELECT count(*) FROM person')"
check 'the status tells' 1 "$(status status | grep -c -m 1 'lacks the ICU library')"
check 'so does a check' 1 "$(AT=2 q 'SELECT cairn_check()' | without_progress | grep -c 'shop REFRESH COLLATION VERSION')"
readiness() { curl -s --noproxy '*' "http://$(node_http "$1")/ready" | head -n 1; }
check 'clients are sent to the other nodes' 'ready|not ready' "$(readiness 1)|$(readiness 2)"
unchanged 'beside the node without the library' 1
check 'a new database warns' 1 "$(q "CREATE DATABASE odd LOCALE 'de_DE.UTF-8'" | grep -c 'some nodes lack')$(q 'DROP DATABASE odd')"
check 'a move needs the library on all nodes' 1 "$(AT=3 q 'ALTER DATABASE shop REFRESH COLLATION VERSION' | grep -c 'node 1 lacks')"
cp -r "$(node_store 1)/icu" "$(node_store 2)"
has_recovered() { [ "$(AT=2 answers)" = "$right" ] && status status; }
eventually has_recovered

stop_node 1
start_newer 1
wait_healthy
machine 4
mkdir -m 700 "$(node_store 4)" && cp -r "$(node_store 1)/icu" "$(node_store 4)"
start_newer 4
unchanged 'through a new node' 4
ends 0 restored restore "$DIR/backup" --database shop --as again
DB=again unchanged 'after a restore' 1

move() { q 'ALTER DATABASE shop REFRESH COLLATION VERSION' | grep -c "$1"; }
check 'an index whose entries would change' 1 "$(move 'cannot move index "early"')$(q 'DROP INDEX early')"
check 'a row that would change its partition' 1 "$(q 'DROP TABLE volume; DROP TYPE words')$(move 'cannot move table "part_high"')"
check 'the move' 1 "$(q 'TRUNCATE part')$(move 'changing ICU library')"
moved() {
    check "$1" 'z77 c b 1' "$(AT=2 q "SELECT email FROM person ORDER BY email LIMIT 1;
        SELECT token FROM login WHERE token < 'a' ORDER BY token; SELECT id FROM person WHERE email = 'b1';
        INSERT INTO person VALUES (0, '', 'b1') ON CONFLICT DO NOTHING RETURNING 0" | paste -sd ' ' -)"
}
moved 'with the keys of the old library'
check 'findings' 'collation person_email_key, collation login_pkey' "$(findings --database shop)"
q 'REINDEX DATABASE CONCURRENTLY shop'
moved 'with new keys'
ends 0 'findings: 0, skipped: 0' check
DB=again unchanged 'another database has not moved' 2
end_rounds
