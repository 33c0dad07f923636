#!/bin/sh
# Opens stores that earlier versions wrote (stores/), and reads and writes every table. The first
# version's store is checked again after a restart, when nothing is left to repair.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
stores=$PWD/tests/cluster/upgrade/stores
DIR=$(mktemp -d)
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/e4ac450.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"

play() {
    "$BUILD/tests/sql/slt" --url "$1" "$2" >"$DIR/out" 2>&1
    cat "$DIR/out"
    line=$(tail -n 1 "$DIR/out")
    passed=$((passed + ${line%% passed*}))
    failed=$((failed + $(echo "$line" | sed 's/.*passed, \([0-9]*\) failed.*/\1/')))
}
other=$(echo "$URLS" | sed 's#/[^/]*$#/other#')
play "$URLS" "$stores/e4ac450.slt"
play "$other" "$stores/e4ac450-other.slt"

tables="kinds app.orders keyless indexed_later widened_later retyped keyed_later taken_back twice_unique twice_include"
read_all() {
    for t in $tables; do
        sql "$URLS" -c "SELECT * FROM $t ORDER BY 1" | sort
    done
}
read_all >"$DIR/before"
mended=$(grep -c table_mended "$(node_store 1).log")
stop_cluster
NODES=1 start_cluster "$1"
read_all >"$DIR/after"
cmp "$DIR/before" "$DIR/after"
round_is "the same after a restart" $?
[ "$mended" -gt 0 ] && [ "$(grep -c table_mended "$(node_store 1).log")" -eq "$mended" ] && ! grep table_unfit "$(node_store 1).log"
round_is "$mended tables mended, once" $?
for t in $tables; do
    sql "$URLS" -c "ALTER TABLE $t SET (tablets = 17)" || failed=$((failed + 1))
done
read_all >"$DIR/after"
cmp "$DIR/before" "$DIR/after"
round_is "the same in other tablets" $?
stop_cluster

# Another store of the first version has views, whose tables are now altered.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/e4ac450-views.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
play "$URLS" "$stores/e4ac450-views.slt"
stop_cluster

# This format 2 store belongs to the second node of a cluster whose first node has left.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format2.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'rows of format 2' '201|20301' "$(sql "$URLS" -c "INSERT INTO moved VALUES (201, 'new')" -c 'SELECT count(*), sum(id) FROM moved')"
check 'its index' 150 "$(sql "$URLS" -c "SELECT id FROM moved WHERE name = 'row 150'")"
check 'its roster' 'node 1 has left the cluster' "$(sql "$URLS" -c "SELECT cairn_node_replace(1) ->> 'text'")"
stop_cluster

# In this store (format 3, cluster version 7), a group was added and a table was moved into it.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/level7.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'rows of level 7' '201|20301' "$(sql "$URLS" -c "INSERT INTO moved VALUES (201, 'new')" -c 'SELECT count(*), sum(id) FROM moved')"
check 'its index' 150 "$(sql "$URLS" -c "SELECT id FROM moved WHERE name = 'row 150'")"
check 'its groups' '2 3 4 5' "$(status tablet ls moved --plain | cut -f 4 | sort -u | paste -sd ' ')"
stop_cluster

# This format 3 store is finalized, and has types, routines, triggers and every kind of index.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format3.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'format 3' '' "$(sql "$URLS" <tests/cluster/backup/backups/objects_look.sql 2>&1 | diff tests/cluster/backup/backups/objects.out -)"
stop_cluster

# This format 4 store is encrypted and compressed. It has privileges, a policy, a rule, a collation
# and a prepared transaction.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format4.tar.gz" -C "$DIR/nodes" || exit 1
(umask 077 && printf '%064d\n' 0 | tr 0 4 >"$DIR/key")
start_node 1 --store-key "file:$DIR/key"
eventually sql "$URLS" -c 'SELECT 1'
check 'rows of format 4' '3000|295893|4506000|3000' "$(sql "$URLS" -c "SELECT count(*), sum(length(body)), sum(upper(weight)),
    max((xpath('/n/text()', head))[1]::text::int) FROM letter")"
check 'what was prepared, and the rule' '3001 3002' "$(sql "$URLS" -c "COMMIT PREPARED 'late'" \
    -c 'INSERT INTO parcel (id) VALUES (3002)' -c 'SELECT id FROM sent ORDER BY id' | paste -sd ' ')"
check 'its collation' 'Äpfel' "$(sql "$URLS" -c 'SELECT title FROM ONLY letter ORDER BY title LIMIT 1')"
check 'its policy and privileges' '1500 ERROR:  42501' "$(sql "$URLS" -v VERBOSITY=sqlstate -c 'SET ROLE clerk' \
    -c 'SELECT count(id) FROM letter' -c 'SELECT body FROM letter' 2>&1 | paste -sd ' ')"
stop_cluster

# Cluster version 8 stored temporary objects, and this node was killed while it had some. They must
# be removed, along with a table's references to them.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/temporary.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
is_swept() { [ "$(sql "$URLS" -c "SELECT count(*) FROM pg_namespace WHERE nspname ~ '^pg_temp'")" = 0 ]; }
eventually is_swept
check 'nothing temporary is left' 'lasting lasting_pkey 0 0' "$(sql "$URLS" \
    -c "SELECT relname FROM pg_class WHERE oid >= 16384 AND relnamespace <> 'information_schema'::regnamespace ORDER BY 1" \
    -c 'SELECT count(*) FROM pg_trigger' -c 'SELECT count(*) FROM pg_attrdef' | paste -sd ' ')"
check 'the table that used it' '1|1 2|' "$(sql "$URLS" -c 'INSERT INTO lasting VALUES (2)' -c 'TABLE lasting ORDER BY k' | paste -sd ' ')"
stop_cluster

# This format 5 store has a large object, a text search configuration with an index, statistics, and
# an ingested file.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format5.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'rows of format 5' '20000|10:20:14|(1,2)' "$(sql "$URLS" -c 'SELECT length(lo_get(scan)), seen, place FROM page WHERE id = 1')"
check 'its index' 501 "$(sql "$URLS" -c "SELECT count(*) FROM page WHERE to_tsvector('plain_french', body) @@ 'hotel'")"
check 'its adopted file' '8000|8000000' "$(sql "$URLS" -c 'SELECT count(*), sum(length(line)) FROM adopted')"
check 'its grant' 20000 "$(sql "$URLS" -c "SELECT length(lo_get(oid)) FROM pg_largeobject_metadata WHERE lomacl::text LIKE '%reader=r/%'")"
check 'its statistics' page_book "$(sql "$URLS" -c 'SELECT stxname FROM pg_statistic_ext')"
stop_cluster

# This format 6 store has co-located tables. Each lookup by key goes to the shard that this version
# computes for it.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format6.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'families of format 6' 'shop|shop|3 shop|sale|3 visit|visit|3' \
    "$(sql "$URLS" -c 'SELECT family, member, tablets FROM cairn_colocated_tables' | paste -sd ' ')"
check 'no key is inserted twice' '22 210' "$(sql "$URLS" -c 'INSERT INTO shop TABLE shop ON CONFLICT DO NOTHING' \
    -c 'INSERT INTO sale TABLE sale ON CONFLICT DO NOTHING' -c 'SELECT count(*) FROM shop' -c 'SELECT count(*) FROM sale' | paste -sd ' ')"
check 'rows and index entries are replaced' '201|20502' "$(sql "$URLS" -c "UPDATE visit SET number = number + 1, town = town || '!'" \
    -c 'SELECT count(*), sum(number) FROM visit')"
check 'its indexes match' 0 "$("$BUILD/cairnctl" check --url "$(node_http 1)" >/dev/null 2>&1; echo $?)"
stop_cluster

# This format 7 store belongs to the second holder of node number 1.
rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format7.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'rows of format 7' '201|20301' "$(sql "$URLS" -c "INSERT INTO moved VALUES (201, 'new')" -c 'SELECT count(*), sum(id) FROM moved')"
check 'its index' 150 "$(sql "$URLS" -c "SELECT id FROM moved WHERE name = 'row 150'")"
check 'its reused number' 1 "$(sql "$URLS" -c 'SELECT pg_backend_pid() / 10000000')"
check 'its membership' 'node 4 has left the cluster' "$(sql "$URLS" -c "SELECT cairn_node_replace(4) ->> 'text'")"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format8.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'rows and row versions of format 8' '101|101' "$(sql "$URLS" -c 'SELECT count(*), count(DISTINCT version::text) FROM versioned')"
check 'its cluster setting' 750ms "$(sql "$URLS" -c 'SHOW log_min_duration_statement')"
check 'its extension' 1 "$(sql "$URLS" -c "SELECT calls FROM pg_stat_statements WHERE query LIKE '%FROM versioned'")"
check 'its default' open "$(sql "$URLS" -c 'INSERT INTO ticket VALUES (102) RETURNING state')"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format9.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'a row of format 9' 'the title of article 4002|word word 4002' "$(sql "$URLS" -c 'SELECT title, body FROM article WHERE id = 4002')"
check 'its long value' 5000 "$(sql "$URLS" -c 'SELECT length(body) FROM article WHERE id = 77')"
check 'its pages' '7999|7110' "$(sql "$URLS" -c "SELECT count(*), count(*) FILTER (WHERE body = repeat('word ', id % 40) || id)
    FROM article WHERE title = 'the title of article ' || id")"
check 'its filter' '' "$(sql "$URLS" -c 'INSERT INTO article TABLE article ON CONFLICT DO NOTHING RETURNING id' 2>&1)"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/inherited.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'inherited values of format 9' '{4,7,0}' \
    "$(sql "$URLS" -c "SELECT array_agg(views ORDER BY id) FROM doc WHERE body = repeat('text ', 1000) || id")"
check 'its spread index' '{1,2,3}' "$(sql "$URLS" -c 'SELECT ARRAY(SELECT at FROM job WHERE status = 0 ORDER BY at LIMIT 3)')"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/features.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
in_shop() { sql "${URLS%/*}/shop" -v VERBOSITY=sqlstate -c "$1" 2>&1; }
check 'the reported version in format 9' 18 "$(in_shop 'SHOW postgresql_version')"
check 'its locale' '{Äpfel,b,C}' "$(in_shop "SELECT ARRAY(SELECT name FROM word WHERE name > 'a' ORDER BY name)")"
check 'bodies and domains ignore the collation of a value' 't|A|0' "$(in_shop "CREATE EXTENSION citext;
    CREATE FUNCTION is_early(x text) RETURNS bool IMMUTABLE RETURN x < 'b';
    CREATE DOMAIN early AS text CHECK (VALUE < 'b');
    SELECT is_early(x), z::early, strpos(x::citext, 'ä'::citext)
    FROM (SELECT 'Ä' COLLATE \"C\", 'A' COLLATE \"C\") v(x, z)")"
check 'the collation of a column of VALUES does not yield' 'ERROR:  42P22' "$(in_shop "SELECT lower(c || s)
    FROM (VALUES ('Ä' COLLATE \"C\", 'Ä' COLLATE \"sv-x-icu\")) v(c, s)")"
check 'a member of its extension' 'ERROR:  2BP01' "$(in_shop 'DROP FUNCTION greet')"
check 'its installed extension' 'hello you' "$(sql "$URLS" -c 'CREATE EXTENSION greeting' -c "SELECT greet('you')")"
check 'its event trigger' 'CREATE SCHEMA' "$(in_shop 'CREATE SCHEMA added; TABLE event')"
check 'its view and virtual column' '7|4|infinity|5' "$(in_shop 'TABLE summary')"
check 'its constraints' 'guests_needed:true stay_guests_check:false' "$(in_shop "SELECT string_agg(conname || ':' || conenforced, ' '
    ORDER BY conname) FROM pg_constraint WHERE conname ~ 'guests'")"
check 'its temporal key' 'ERROR:  23P01' "$(in_shop "INSERT INTO stay VALUES ('[1,1]', '[2026-01-05,2026-01-20)', 1)")"
nearest="SELECT id FROM place ORDER BY at <-> '[10.3,10,0]' LIMIT 3"
check 'its vector index is used' 1 "$(in_shop "SET enable_seqscan = off; EXPLAIN $nearest" | grep -c place_at_idx)"
check 'its nearest rows' '2001 510 511' "$(in_shop "SET enable_seqscan = off; $nearest" | paste -sd ' ')"
check 'its indexes match' 0 "$("$BUILD/cairnctl" check --database shop --url "$(node_http 1)" >/dev/null 2>&1; echo $?)"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/journal.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
sql "$URLS" -c "COMMIT PREPARED 'late'" -c "INSERT INTO item VALUES (-1, 'new')"
check 'the unread changes of a slot in format 9' 'INSERT 1000, DELETE 1, UPDATE 1, INSERT 1' "$(sql "$URLS" \
    -c "SELECT split_part(data, ': ', 2) FROM pg_logical_slot_get_changes('plain', NULL, NULL) WHERE data ~ '^table'" |
    uniq -c | awk '{ printf "%s%s %s", NR == 1 ? "" : ", ", $2, $1 }')"
check 'the changes of its publication' IIIDUI "$(sql "$URLS" -c "SELECT string_agg(chr(get_byte(data, 0)), '')
    FROM pg_logical_slot_get_binary_changes('filtered', NULL, NULL, 'proto_version', '1', 'publication_names', 'few')
    WHERE chr(get_byte(data, 0)) IN ('I', 'U', 'D')")"
sql "$URLS" -c "ALTER TABLE item ADD views int; UPDATE item SET body = repeat('x', 200000) WHERE id = 1; UPDATE item SET views = 1 WHERE id = 1"
check 'its consumer still gets unchanged values' 2 "$(sql "$URLS" -c "SELECT count(*) FROM pg_logical_slot_get_changes('plain', NULL, NULL) WHERE data ~ 'xxx'")"
check 'its subscription' 'feed|f|{shop}' "$(sql "$URLS" -c 'SELECT subname, subenabled, subpublications FROM pg_subscription')"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/unfilled.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
nearest="SELECT ARRAY(SELECT id FROM item ORDER BY v <+> '[7.1,1]' LIMIT 2),
    ARRAY(SELECT id FROM item ORDER BY s <-> '{1:7.1}/2' LIMIT 2), (SELECT id FROM item ORDER BY b <%> 7::bit(16) LIMIT 1)"
check_nearest() {
    check "$1: the nearest rows" '{0,8}|{0,8}|0' "$(sql "$URLS" -c "$nearest")"
    check "$1: the searches that use an index" "$2" "$(sql "$URLS" -c "EXPLAIN $nearest" | grep -c 'Vector Scan')"
    check "$1: the indexes match" 0 "$("$BUILD/cairnctl" check --url "$(node_http 1)" >/dev/null 2>&1; echo $?)"
}
sql "$URLS" -c 'UPDATE item SET id = 0 WHERE id = 7' -c 'ANALYZE item'
check_nearest 'indexes without entries' 0
sql "$URLS" -c 'REINDEX INDEX item_v' -c 'REINDEX INDEX CONCURRENTLY item_b' -c 'ALTER TABLE item ALTER s TYPE sparsevec'
check_nearest 'rebuilt indexes' 3
check 'its array type keeps its OID' '9502|t' "$(sql "$URLS" -c "SELECT kind::oid, kind = 'vector[]'::regtype FROM item WHERE id = 1")"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/format10.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'the types of format 10' 't|glad|{sad,glad}' "$(sql "$URLS" \
    -c "SELECT pg_typeof(author)::oid >= 16384, mood, enum_range(mood) FROM post WHERE author = 'ANN'")"
check 'its unread changes' '1|10' "$(sql "$URLS" -c "SELECT count(*) FILTER (WHERE data ~ 'unchanged-toast-datum'),
    count(*) FILTER (WHERE data ~ 'DELETE') FROM pg_logical_slot_get_changes('plain', NULL, NULL)")"
check 'its origin' 0/1234 "$(sql "$URLS" -c "SELECT pg_replication_origin_progress('copier', true)")"
check 'its subscription and role' 'feed|t' "$(sql "$URLS" -c "SELECT subname, rolcanlogin FROM pg_subscription, pg_roles WHERE rolname = 'writer'")"
ends 0 'job 1' job resume 1
ends 0 succeeded job wait 1
check 'its paused rewrite' 'bigint|5990|t' "$(sql "$URLS" \
    -c 'SELECT pg_typeof(amount), count(*), bool_and(amount = id % 10 * 100) FROM price GROUP BY 1')"
stop_cluster

rm -rf "$DIR/nodes"
mkdir -m 700 "$DIR/nodes"
tar -xzSf "$stores/resolves.tar.gz" -C "$DIR/nodes" || exit 1
NODES=1 start_cluster "$1"
check 'its commits in several groups' '10|100' "$(sql "$URLS" -c 'SELECT count(*), sum(n) FROM tally')"
stop_cluster

unpack_store extensions
NODES=1 start_cluster "$1"
for condition in "spot <@ box '1,1,2,2'" 'shape && ST_MakeEnvelope(1, 1, 2, 2, 4326)'; do
    search="SELECT sum(id) FROM place WHERE $condition"
    check "$condition uses its index" 1 "$(sql "$URLS" -c "SET enable_seqscan = off; EXPLAIN $search" | grep -c place_s)"
    check "$condition" 126 "$(sql "$URLS" -c "SET enable_seqscan = off; $search")"
done
check 'its indexes match' 0 "$("$BUILD/cairnctl" check --url "$(node_http 1)" >/dev/null 2>&1; echo $?)"
check 'its foreign table' 399 "$(sql "$URLS" -c "ALTER SERVER shop OPTIONS (port '$PORT')" -c 'SELECT max(number) FROM far_place')"
check 'its book and its job' '978-0-00-000000-2|tidy' "$(sql "$URLS" -c 'SELECT code, jobname FROM book, cron.job')"
own_system="SELECT ST_AsGeoJSON(ST_Point(1, 2, 990001))::json #>> '{crs,properties,name}'"
sql "$URLS" -c "INSERT INTO spatial_ref_sys VALUES (990001, 'site', 1)"
check 'its dumps are records' 'record|1' "$(sql "$URLS" -c 'SELECT pg_typeof(d), ST_X((d).geom) FROM (SELECT ST_Dump(shape) d FROM place WHERE id = 1) t')"
check 'its own system in GeoJSON' site:1 "$(sql "$URLS" -c "$own_system")"
update() { sql "$URLS" -v VERBOSITY=sqlstate -c "SET client_min_messages = notice; $1; ALTER EXTENSION postgis UPDATE" -c "$2" 2>&1 | xargs; }
types='SELECT pg_typeof(ST_Dump(shape)), pg_typeof(ST_IsValidDetail(shape)) FROM place WHERE id = 1'
check 'an update skips a name in use' 'WARNING: 42710 record|valid_detail' "$(update "CREATE TYPE geometry_dump AS (a int);
    CREATE VIEW piece AS SELECT id, (ST_Dump(shape)).geom FROM place" "$types")"
check 'an update adds the missing type' 'geometry_dump|valid_detail' "$(update 'DROP TYPE geometry_dump' "$types")"
check 'the types are members' 'NOTICE: 00000 ERROR: 2BP01' "$(update '' 'DROP TYPE geometry_dump')"
check 'an older view of a dump' 1 "$(sql "$URLS" -c 'SELECT ST_X(geom) FROM piece WHERE id = 1')"
stop_cluster

unpack_store format11
NODES=1 start_cluster "$1"
check 'rows of format 11' '90|4995' "$(sql "$URLS" -c 'SELECT (TABLE note_count), sum(id) FROM note')"
check 'its origin' 0/10 "$(sql "$URLS" -c "SELECT pg_replication_origin_progress('upstream', false)")"
stop_cluster

unpack_store format12
NODES=1 start_cluster "$1"
check 'rows of format 12, after its prepared transaction' '90|4995' \
    "$(sql "$URLS" -c "COMMIT PREPARED 'late'" -c 'SELECT count(*), sum(id) FROM note')"
check 'its slot' 110 "$(sql "$URLS" -c "SELECT count(*) FROM pg_logical_slot_peek_changes('feed', NULL, NULL) WHERE data ~ '^table'")"
check 'its roles' t "$(sql "$URLS" -c "SELECT pg_has_role('manager', 'clerk', 'MEMBER WITH ADMIN OPTION')")"
end_rounds
