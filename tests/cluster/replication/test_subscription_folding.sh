#!/bin/sh
# Random changes reach Cairn and a second PostgreSQL database as one backlog, which Cairn folds. The
# two must agree, also where the subscribers lack rows. SEEDS lists the seeds.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
NODES=1 start_cluster "$1"
start_postgres 'fsync = off' 'wal_retrieve_retry_interval = 100ms'
export PGOPTIONS='-c client_min_messages=error'
TWIN=${SOURCE%/*}/twin CAIRN=$(node_url 1)
TABLES='keyed numbered named linked indexed bare parted checked watched'
pub() { sql "$SOURCE" -c "$1" || exit 1; }
sub() { sql "$CAIRN" -c "$1" || exit 1; }
both() { sql "$TWIN" -c "$1" && sub "$1" || exit 1; }
holds() { [ "$(sql "$1" -c "SELECT $2")" = t ]; }
mark=0
publish() { # WHAT SQL
    mark=$((mark + 1))
    pub "$2; INSERT INTO mark VALUES ($mark)" >/dev/null
    for url in "$TWIN" "$CAIRN"; do eventually holds "$url" "max(n) = $mark FROM mark"; done
    for shown in $TABLES fired; do
        echo "SELECT '$shown', left(t::text, 60) COLLATE \"C\", md5(t::text) FROM $shown t ORDER BY 2, 3;"
    done >"$DIR/rows.sql"
    sql "$TWIN" -f "$DIR/rows.sql" >"$DIR/expected"
    check "$1" '' "$(sql "$CAIRN" -f "$DIR/rows.sql" | diff "$DIR/expected" - | head)"
}

pub 'CREATE DATABASE twin'
SCHEMA="CREATE EXTENSION ltree; CREATE TABLE mark (n int); CREATE TYPE shade AS ENUM ('dark'); CREATE DOMAIN tint shade;
    CREATE FUNCTION is_fine(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
    CREATE DOMAIN fine text CHECK (is_fine(VALUE));
    CREATE TABLE keyed (k int PRIMARY KEY, v int, pad text);
    CREATE TABLE numbered (k int PRIMARY KEY, v int, pad text, n int GENERATED ALWAYS AS IDENTITY);
    CREATE TABLE named (k int, v int, pad text, path ltree DEFAULT 'a.b', PRIMARY KEY (k, path));
    CREATE TABLE linked (k int, v int, pad text, PRIMARY KEY (k, v, pad));
    CREATE TABLE indexed (k int, v int, pad text, a int[] DEFAULT '{1}', s shade DEFAULT 'dark', t tint DEFAULT 'dark',
        c varchar(3) DEFAULT 'c'); CREATE INDEX ON indexed (k, v, a, s, t, c);
    CREATE TABLE bare (k smallint, v numeric, pad varchar);
    CREATE TABLE parted (k int, v int, pad text) PARTITION BY HASH (k);
    CREATE TABLE checked (k int PRIMARY KEY, v int UNIQUE, pad fine);
    CREATE TABLE watched (LIKE numbered INCLUDING ALL) PARTITION BY HASH (k);"
for table in parted watched; do
    for n in 0 1; do SCHEMA="$SCHEMA CREATE TABLE $table$n PARTITION OF $table FOR VALUES WITH (MODULUS 2, REMAINDER $n);"; done
done
pub "$SCHEMA CREATE PUBLICATION feed FOR ALL TABLES WITH (publish_via_partition_root)"
both "$SCHEMA CREATE TABLE fired (n serial, what text);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN
        INSERT INTO public.fired (what) VALUES (concat_ws(''|'', TG_NAME, TG_TABLE_NAME, TG_OP, OLD.k, NEW.k));
        RETURN coalesce(NEW, OLD); END';
    CREATE TRIGGER early BEFORE INSERT OR UPDATE OR DELETE ON watched FOR EACH ROW EXECUTE FUNCTION note();
    CREATE TRIGGER late AFTER INSERT OR UPDATE OR DELETE ON watched FOR EACH ROW EXECUTE FUNCTION note();
    ALTER TABLE watched ENABLE ALWAYS TRIGGER early, ENABLE ALWAYS TRIGGER late;
    ALTER TABLE keyed ADD own int; ALTER TABLE numbered ADD own int"
# Only the subscribers move the rows of this table between partitions.
pub 'DROP TABLE watched; CREATE TABLE watched (LIKE numbered INCLUDING ALL)'
for table in indexed bare parted parted0 parted1; do pub "ALTER TABLE $table REPLICA IDENTITY FULL"; done
for table in keyed numbered indexed watched; do pub "ALTER TABLE $table ALTER pad SET STORAGE EXTERNAL"; done
sql "$SOURCE" <<'SQL' >/dev/null || exit 1
CREATE PROCEDURE stir(tables text, seed int) LANGUAGE plpgsql AS $$
DECLARE
    name text;
    forms text[] := ARRAY['INSERT INTO %s VALUES ($1, $2, $3)', 'INSERT INTO %s VALUES ($1, $2, $3)',
        'INSERT INTO %s SELECT $1, nullif($2, 1), $3 FROM generate_series(1, 3)',
        'UPDATE %s SET v = $2 WHERE k = $1', 'UPDATE %s SET k = $2 WHERE k = $1', 'UPDATE %s SET pad = $3 WHERE k = $1',
        'UPDATE %1$s SET v = $2 WHERE k = $1 AND ctid = (SELECT min(ctid) FROM %1$s WHERE k = $1)',
        'UPDATE %s SET n = DEFAULT WHERE k = $1', 'DELETE FROM %s WHERE k = $1'];
BEGIN
    PERFORM setseed(1.0 / seed);
    FOREACH name IN ARRAY string_to_array(tables, ' ') LOOP
        FOR i IN 1..60 LOOP
            BEGIN
                EXECUTE format(forms[1 + floor(random() * cardinality(forms))], name)
                    USING (random() * 9)::int, (random() * 9)::int, repeat(i::text, CASE WHEN random() < 0.3 THEN 2500 ELSE 1 END);
            EXCEPTION WHEN integrity_constraint_violation OR undefined_column THEN
            END;
        END LOOP;
    END LOOP;
END $$;
SELECT pg_create_logical_replication_slot('twin', 'pgoutput');
SQL
sql "$TWIN" -c "CREATE SUBSCRIPTION twin CONNECTION '$SOURCE' PUBLICATION feed WITH (create_slot = false, copy_data = false)"
sub "CREATE SUBSCRIPTION feed CONNECTION '$SOURCE' PUBLICATION feed WITH (copy_data = false)"

publish 'two rows' "INSERT INTO checked VALUES (1, 1, ''), (2, 2, '')"
publish 'unique values are exchanged beside a volatile function' \
    'UPDATE checked SET v = 0 WHERE k = 1; UPDATE checked SET v = 1 WHERE k = 2; UPDATE checked SET v = 2 WHERE k = 1'
sub "CREATE TABLE stamps (at timestamptz); CREATE FUNCTION stamp() RETURNS bool LANGUAGE sql
    AS 'INSERT INTO public.stamps VALUES (statement_timestamp()) RETURNING true'"
for table in keyed numbered linked indexed bare parted; do
    publish "the rows of $table" "INSERT INTO $table SELECT i, i, '' FROM generate_series(1, 200) i"
    sub "ALTER TABLE $table ADD CONSTRAINT counted CHECK (stamp()) NOT VALID"
    publish "the changes of $table" "UPDATE $table SET v = 0; UPDATE $table SET k = -k WHERE k > 9; DELETE FROM $table WHERE k < -99;
        DO 'BEGIN FOR i IN 301..400 LOOP INSERT INTO $table VALUES (i, i, i); DELETE FROM $table WHERE k = i; END LOOP; END'"
    count=$(sub "SELECT count(DISTINCT at) FROM stamps; DELETE FROM stamps; ALTER TABLE $table DROP CONSTRAINT counted")
    [ -n "${OPTIMIZATIONS:-}" ] || check "$table gets at most one UPDATE and two INSERTs, and has $count" 1 $((count == 2 || count == 3))
done
for seed in ${SEEDS:-1 2 3 4}; do
    both "UPDATE keyed SET own = k; UPDATE numbered SET own = k"
    [ $((seed % 4)) != 0 ] || both "$(for table in keyed linked indexed bare parted; do echo "DELETE FROM $table WHERE k % 3 = 0;"; done)"
    publish "seed $seed" "CALL stir('$TABLES', $seed)"
done
check 'the subscription has never failed' '' "$(sub 'SELECT error FROM cairn_stat_subscriptions')"

sub 'INSERT INTO keyed VALUES (500)'
pub 'INSERT INTO keyed VALUES (500), (501); DELETE FROM keyed WHERE k >= 500'
eventually holds "$CAIRN" 'sqlstate IS NOT NULL FROM cairn_stat_subscriptions'
check 'a row conflicts although it is deleted at once' 'Key (k)=(500) already exists.' "$(sub 'SELECT detail FROM cairn_stat_subscriptions')"
end_rounds
