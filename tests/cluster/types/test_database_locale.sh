#!/bin/sh
# Databases with a locale: order, case mapping, catalogs, plans, templates, dumps and backups.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
url_of() { node_url 1 | sed "s#/cairn\$#/$1#"; }
shown() {
    DB=$1 q "SELECT datlocprovider, datcollate, datctype, daticulocale,
        (SELECT string_agg(x, '' ORDER BY x) FROM unnest('{Z,ä,b}'::text[]) x), upper('éßi'), 'É' ILIKE ANY ('{é}')
        FROM pg_database WHERE datname = current_database()"
}
created() { # NAME OPTIONS WANTED
    check "$2" "$3" "$(q "CREATE DATABASE $1 $2")$(shown "$1")"
}
refused() { # OPTIONS SQLSTATE
    check "$1" "ERROR:  $2" "$(psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" -c "CREATE DATABASE refused $1" 2>&1)"
}
plain='c|C.UTF-8|C.UTF-8||Zbä|ÉßI|t'
english='c|en_US.UTF-8|en_US.UTF-8||äbZ|ÉßI|t'
swedish='i|C.UTF-8|C.UTF-8|sv|bZä|ÉSSI|t'
created plain '' "$plain"
created en "LOCALE 'en_US.UTF-8'" "$english"
created c "LOCALE 'POSIX'" 'c|C|C||Zbä|éßI|f'
created mixed "LC_COLLATE 'sv_SE.utf8' LC_CTYPE 'C'" 'c|sv_SE.utf8|C||bZä|éßI|f'
created icu "LOCALE_PROVIDER icu ICU_LOCALE 'sv'" "$swedish"
created fast "LOCALE_PROVIDER builtin LOCALE 'PG_UNICODE_FAST'" 'c|PG_UNICODE_FAST|PG_UNICODE_FAST||Zbä|ÉSSI|t'
refused "LOCALE 'nowhere'" 42809
refused "LC_CTYPE 'nowhere'" 42809
refused "LOCALE 'en_XY.UTF-8'" 22023
refused "LOCALE 'de_DE.ISO-8859-1'" 22023
refused "LOCALE_PROVIDER icu ICU_LOCALE 'nowhere'" 22023
refused "LOCALE_PROVIDER icu ICU_LOCALE 'sv' ICU_RULES '&&'" 22023
refused 'LOCALE_PROVIDER icu' 22023
refused "LOCALE_PROVIDER builtin LOCALE 'sv_SE'" 42809
refused "ICU_LOCALE 'sv'" 42P17
refused "BUILTIN_LOCALE 'C'" 42P17
refused "TEMPLATE template0 ENCODING SQL_ASCII LOCALE 'C'" 0A000
refused "TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'" 0A000
created tailored "LOCALE_PROVIDER icu ICU_LOCALE 'sv' ICU_RULES '&Z < b' COLLATION_VERSION '1.2'" 'i|C.UTF-8|C.UTF-8|sv|Zbä|ÉSSI|t'
created simple "LOCALE_PROVIDER builtin LOCALE 'C.UTF-8'" "$plain"
check 'the built-in provider' "σ|é O'Neil" "$(DB=simple q "SELECT casefold('ς'), upper('é' COLLATE \"C\")") $(DB=fast q "SELECT initcap('o''neil')")"
stale='SELECT datname, datcollversion FROM pg_database WHERE datcollversion IS DISTINCT FROM pg_database_collation_actual_version(oid)'
check 'recorded versions' 'tailored|1.2' "$(q "$stale")"
check 'a refreshed version' 1 "$(q 'ALTER DATABASE tailored REFRESH COLLATION VERSION' | grep -c 'from 1.2 to')$(q "$stale")"
q "CREATE DATABASE tr LOCALE 'tr_TR.UTF-8'"
check 'the dotless i' 'İ|ı' "$(DB='tr' q "SELECT upper('i'), lower('I')")"
q 'ALTER DATABASE en CONNECTION LIMIT 50; ALTER DATABASE en RESET ALL'
check 'settings' 'en_US.UTF-8|en_US.UTF-8|0' "$(DB=en q "SELECT current_setting('lc_collate'), setting,
    (SELECT count(*) FROM pg_db_role_setting) FROM pg_settings WHERE name = 'lc_ctype'")"
URLS=$(echo "$URLS" | sed -E 's#/cairn(,|$)#/en\1#g') TABLETS=3 slt_everywhere "$1" tests/sql/locale/*.slt
check 'tests/sql/locale' 0 $?
"$1/tests/sql/slt" --url "$(url_of icu)" tests/sql/locale/icu/*.slt
check 'tests/sql/locale/icu' 0 $?
"$1/tests/sql/slt" --url "$(url_of c)" tests/sql/locale/c/*.slt
check 'tests/sql/locale/c' 0 $?

export DB=en
q "CREATE TABLE shop (k text PRIMARY KEY, n int) WITH (distribute_by = k, tablets = 3);
   CREATE TABLE visit (k text REFERENCES shop) WITH (distribute_by = k, colocate_with = shop);
   CREATE TABLE bytes (k text COLLATE \"C\" PRIMARY KEY) WITH (distribute_by = k, colocate_with = shop);
   CREATE TABLE hashed (k text PRIMARY KEY) WITH (tablets = 3);
   CREATE TABLE hashed_bytes (k text COLLATE \"C\" PRIMARY KEY) WITH (tablets = 3);
   CREATE TABLE part (k text) PARTITION BY RANGE (k);
   CREATE TABLE part_low PARTITION OF part FOR VALUES FROM ('a') TO ('M');
   CREATE TABLE part_high PARTITION OF part FOR VALUES FROM ('M') TO (MAXVALUE);
   CREATE INDEX ON visit (k DESC);
   INSERT INTO shop SELECT chr(65 + i % 26 + i % 2 * 32) || i, i FROM generate_series(1, 2600) i"
for table in visit bytes hashed hashed_bytes part; do q "INSERT INTO $table SELECT k FROM shop; ANALYZE $table"; done
for pair in shop,visit shop,bytes shop,hashed hashed,hashed hashed,hashed_bytes; do
    check "the join of $pair" 2600 "$(q "SELECT count(*) FROM ${pair%,*} a JOIN ${pair#*,} b ON a.k = b.k")"
done
if [ -z "${OPTIMIZATIONS:-}" ]; then
    check 'a page needs no sort' 0 "$(q "EXPLAIN SELECT * FROM shop WHERE k > 'b' ORDER BY k LIMIT 3" | grep -c 'Sort  \|Filter\|ERROR')"
    check 'an index on a call provides its order' 0 "$(q "CREATE FUNCTION small(x text) RETURNS text IMMUTABLE RETURN lower(x);
        CREATE INDEX small_k ON bytes (small(k)); EXPLAIN SELECT * FROM bytes ORDER BY small(k) LIMIT 3;
        DROP FUNCTION small CASCADE" | grep -c 'Sort  \|ERROR')"
    check 'pruning' part_low "$(q "EXPLAIN SELECT * FROM part WHERE k < 'c'" | grep -o 'part_[a-z]*' | sort -u)"
    for name in c icu; do
        check "ILIKE uses trigrams in $name" t_v_idx "$(DB=$name q "CREATE EXTENSION pg_trgm;
            CREATE TABLE t AS SELECT md5(i::text) v FROM generate_series(1, 3000) i; CREATE INDEX ON t USING gin (v gin_trgm_ops);
            ANALYZE t; EXPLAIN SELECT * FROM t WHERE v ILIKE '%ABCDE%'" | grep -o -m 1 t_v_idx)"
    done
fi
q 'ALTER TABLE hashed SET (distribute_by = k, colocate_with = shop)'
unset DB
is_whole() {
    check "the database $1" "$english 200|200|200|2600" "$(shown "$1") $(DB=$1 q "SELECT (SELECT count(*) FROM shop WHERE k < 'c'),
        (SELECT count(*) FROM visit WHERE k < 'c'), (SELECT count(*) FROM part WHERE k < 'c'), count(*) FROM hashed JOIN shop USING (k)")"
}
is_whole en
refused "TEMPLATE en LOCALE 'C'" 22023
created copied 'TEMPLATE en' "$english"
is_whole copied
created inherited 'TEMPLATE icu' "$swedish"
pg_dump --create "$(url_of copied)" >"$DIR/dump" && q 'DROP DATABASE copied' && sql "$(node_url 1)" -f "$DIR/dump" >/dev/null
is_whole copied
DB=plain q "CREATE DOMAIN early AS text CHECK (VALUE < 'a');
    CREATE TABLE fits (k text PRIMARY KEY CHECK (k <> ''), d early, g text GENERATED ALWAYS AS (upper(k)) STORED) PARTITION BY LIST (k);
    CREATE TABLE fits_all PARTITION OF fits FOR VALUES IN ('a', 'B'); INSERT INTO fits VALUES ('a', '1'), ('B', NULL);
    CREATE TABLE checked (k text CHECK (k < 'a')); CREATE TABLE typed (k early);
    CREATE TABLE computed (k text, g bool GENERATED ALWAYS AS (k < 'a') STORED);
    CREATE TABLE listed (k text) PARTITION BY LIST ((k < 'a')); CREATE TABLE listed_low PARTITION OF listed FOR VALUES IN (true);
    CREATE TABLE ranged (k text) PARTITION BY RANGE (k); CREATE TABLE ranged_low PARTITION OF ranged FOR VALUES FROM ('Z') TO ('a');
    CREATE TABLE sole (k text); CREATE UNIQUE INDEX ON sole ((k < 'b')); INSERT INTO sole VALUES ('C'), ('c')"
for table in checked typed computed listed; do DB=plain q "INSERT INTO $table VALUES ('B')"; done
DB=copied q "CREATE EXTENSION citext; CREATE TABLE wide (n numeric, k citext, b char(3), v text UNIQUE, PRIMARY KEY (n, k, b));
    INSERT INTO wide VALUES (1.0, 'É', 'x', 'a'), (1, 'z', 'y', 'B')"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 'restored' restore "$DIR/backup" --database en --as back
is_whole back
ends 0 ': 2600 rows' restore "$DIR/backup" --database en --table hashed --as again
for pair in C.UTF-8,1400 sv_SE.UTF-8,200; do
    q 'DROP DATABASE copied' && q "CREATE DATABASE copied LOCALE '${pair%,*}'" && DB=copied q 'CREATE EXTENSION citext'
    for table in shop wide; do ends 0 'restored' restore "$DIR/backup" --database copied --complete --table $table; done
    check "tables under ${pair%,*}" "${pair#*,}|1|a" "$(DB=copied q "SELECT count(*), (SELECT n FROM shop WHERE k = 'b1'),
        (SELECT v FROM wide WHERE (n, k, b) = (1, 'é', 'x')) FROM shop WHERE k < 'c'")"
done
ends 0 ': 2600 rows' restore "$DIR/backup" --database copied --complete --table part
q 'DROP DATABASE plain' && q "CREATE DATABASE plain LOCALE 'en_US.UTF-8'"
DB=plain q "CREATE DOMAIN early AS text CHECK (VALUE < 'a')"
ends 0 ': 2 rows' restore "$DIR/backup" --database plain --complete --table fits
check 'a key that gains sort keys' a "$(DB=plain q "SELECT k FROM fits WHERE k < 'B'")"
for table in checked typed computed listed ranged; do
    check "$table is invalid under the locale" '1 t' "$(status restore "$DIR/backup" --database plain --complete --table $table 2>&1 |
        grep -c 'another locale') $(DB=plain q "SELECT to_regclass('$table') IS NULL")"
done
ends 0 'restored' restore "$DIR/backup" --database plain --table checked --as checked_rows
ends 5 '  - the constraint of index "sole_expr_idx"' restore "$DIR/backup" --database plain --table sole
check 'an index that is no longer unique' '1 f' "$(status restore "$DIR/backup" --database plain --accept-loss --table sole 2>&1 |
    grep -c 'sole_expr_idx.*restored as invalid') $(DB=plain q "SELECT indisvalid FROM pg_index WHERE indrelid = 'sole'::regclass; DROP TABLE sole")"
ends 0 'findings: 0, skipped: 0' check

# A restore computes the sort keys anew, and another ICU library is noticed.
stop_cluster
rm -r "$DIR/nodes"
start_with_icu "$1" 1f
ends 0 'restored' restore "$DIR/backup" --database en --as en
export DB=en
check 'a key after the restore' 1 "$(q "DROP TABLE part; SELECT n FROM shop WHERE k = 'b1'")"
stop_cluster
start_with_icu "$1" 1r
check 'old keys are refused' 1 "$(q "INSERT INTO shop VALUES ('b1')" | grep -c 'another version of the collation')"
check 'findings' 'collation visit_k_idx, collation shop_pkey, collation hashed_pkey' "$(findings)"
repair_all
check 'a key after REINDEX' 1 "$(q "SELECT n FROM shop WHERE k = 'b1'")"
end_rounds
