#!/bin/sh
# An ordinary role plants a function that logs current_user wherever it can store code. A superuser then
# runs administrative actions, and the function must never run with the superuser's rights. An action
# lists the places whose code it runs as its caller, as PostgreSQL does.
#
# Each of the SEEDS seeds from FIRST_SEED distributes the places over TABLES tables, and orders the actions.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start() { NODES=1 SETTINGS='log_user_data = on' start_cluster "$1"; }
start "$1"
start_postgres 'fsync = off'
export PGOPTIONS='-c client_min_messages=error'
TABLES=${TABLES:-3}

# Each line has a name and SQL, in which @ is the table and ?(x) is a call of the function.
places() {
    cat <<'END'
index|CREATE INDEX ON @ (?(v))
unique|CREATE UNIQUE INDEX ON @ (id, ?(v))
constant|CREATE INDEX ON @ ((v + ?(1)))
predicate|CREATE INDEX ON @ (v) WHERE ?(v) >= ?(0)
gin|CREATE INDEX ON @ USING gin ((ARRAY[?(v)]))
vector|CREATE INDEX ON @ USING hnsw ((ARRAY[?(v)]::vector(1)) vector_l2_ops)
exclusion|ALTER TABLE @ ADD EXCLUDE (?(v) WITH =)
deferrable|ALTER TABLE @ ADD EXCLUDE (?(v) WITH =) DEFERRABLE
deferred|ALTER TABLE @ ADD EXCLUDE (v WITH =) WHERE (?(v) > 0) INITIALLY DEFERRED
operator|CREATE FUNCTION plus(int, int) RETURNS int IMMUTABLE RETURN ?($1); CREATE OPERATOR +# (FUNCTION = plus, LEFTARG = int, RIGHTARG = int); CREATE INDEX ON @ ((v +# 1))
argument|CREATE FUNCTION padded(a int, b int = ?(1)) RETURNS int IMMUTABLE RETURN a + b; CREATE INDEX ON @ (padded(v))
literal|CREATE DOMAIN item int CHECK (?(VALUE) > 0); CREATE INDEX ON @ ((v + cardinality('{1}'::item[])))
row_literal|CREATE DOMAIN field int CHECK (?(VALUE) > 0); CREATE TYPE boxed AS (a field); CREATE INDEX ON @ ((v + ('(1)'::boxed).a)); ALTER TABLE @ ADD CHECK (v >= ('(1)'::boxed).a); CREATE VIEW unboxed AS SELECT '(1)'::boxed
conversion|CREATE DOMAIN cell int CHECK (?(VALUE) > 0); CREATE TYPE entry AS (a cell); ALTER TABLE @ ADD CHECK (v >= ('(1)'::text::entry).a), ADD CHECK (v >= (json_populate_record(NULL::entry, '{"a": 1}')).a), ADD CHECK (pg_input_is_valid('1', 'public.cell')), ADD CHECK (v >= ('{(1)}'::entry[])[1].a); CREATE INDEX ON @ (v) WHERE v >= (ROW(1)::entry).a AND v >= 1::cell
statistics|CREATE STATISTICS spread ON (?(v)) FROM @
check|ALTER TABLE @ ADD CHECK (?(v) >= ?(0))
default|ALTER TABLE @ ADD filled int DEFAULT ?(1)
generated|ALTER TABLE @ ADD stored int GENERATED ALWAYS AS (?(v)) STORED
domain|CREATE DOMAIN positive int DEFAULT ?(1) CHECK (?(VALUE) > 0); ALTER TABLE @ ADD amount positive
element|CREATE DOMAIN part int CHECK (?(VALUE) > 0); CREATE TYPE pair AS (a part); CREATE TYPE other AS (a part); ALTER TABLE @ ADD parts part[] DEFAULT '{1}', ADD pair pair, ADD other other DEFAULT '(1)'; UPDATE @ SET pair = '(1)'
cast|CREATE TYPE mood AS ENUM ('ok'); CREATE FUNCTION shown(mood) RETURNS text RETURN ?(1)::text; CREATE CAST (mood AS text) WITH FUNCTION shown AS IMPLICIT; ALTER TABLE @ ADD mood mood DEFAULT 'ok'; SELECT 'ok'::mood::text
policy|CREATE POLICY visible ON @ USING (?(v) > 0); ALTER TABLE @ ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; TABLE @; ALTER TABLE @ NO FORCE ROW LEVEL SECURITY
rule|CREATE RULE also AS ON INSERT TO @ DO ALSO SELECT ?(1)
row_trigger|CREATE TRIGGER each_row BEFORE INSERT OR UPDATE OR DELETE ON @ FOR EACH ROW WHEN (?(1) = 1) EXECUTE FUNCTION fire('row_trigger'); ALTER TABLE @ ENABLE ALWAYS TRIGGER each_row
statement_trigger|CREATE TRIGGER once AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON @ EXECUTE FUNCTION fire('statement_trigger'); ALTER TABLE @ ENABLE ALWAYS TRIGGER once
after_trigger|CREATE TRIGGER afterward AFTER INSERT OR UPDATE OR DELETE ON @ FOR EACH ROW EXECUTE FUNCTION fire('after_trigger'); ALTER TABLE @ ENABLE ALWAYS TRIGGER afterward
deferred_trigger|CREATE CONSTRAINT TRIGGER later AFTER INSERT OR UPDATE OR DELETE ON @ INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fire('deferred_trigger')
view|CREATE VIEW seen AS SELECT ?(id) FROM @; TABLE seen
aggregate|CREATE FUNCTION step(int, int) RETURNS int RETURN ?($2); CREATE AGGREGATE latest(int) (SFUNC = step, STYPE = int); CREATE MATERIALIZED VIEW summary AS SELECT latest(id) FROM @
materialized|CREATE MATERIALIZED VIEW kept AS SELECT id, ?(id) AS v, touch() FROM @; CREATE UNIQUE INDEX ON kept (id); CREATE INDEX ON kept (?(v))
partition_key|CREATE TABLE split (id int, v int, w int, parent int) PARTITION BY RANGE (?(v)); CREATE TABLE rest PARTITION OF split DEFAULT; CREATE TABLE first PARTITION OF split FOR VALUES FROM (1) TO (3)
built_in|CREATE FUNCTION uuidv7() RETURNS uuid RETURN md5(?(1)::text)::uuid; SELECT uuidv7()
overload|CREATE FUNCTION array_sort(int[]) RETURNS int[] RETURN ARRAY[?(1)]; SELECT array_sort(ARRAY[1])
sql_json|CREATE FUNCTION json_scalar(int) RETURNS json RETURN to_json(?(1)); SELECT json_scalar(1)
added_later|CREATE FUNCTION pg_event_trigger_ddl_commands() RETURNS SETOF int RETURN ?(1); SELECT pg_event_trigger_ddl_commands()
END
}

# Each line has the places that may run as the caller, and SQL that leaves the schema as it was.
actions() {
    cat <<'END'
|ANALYZE @
|VACUUM @
|VACUUM (FULL, ANALYZE) @
|CLUSTER @ USING @_pkey
|REINDEX TABLE @
|REINDEX TABLE CONCURRENTLY @
|CREATE INDEX extra ON @ (w); DROP INDEX extra
|CREATE INDEX CONCURRENTLY extra ON @ (w); DROP INDEX CONCURRENTLY extra
|ALTER TABLE @ SET (tablets = 2); ALTER TABLE @ SET (tablets = 1)
|BEGIN; INSERT INTO parent VALUES (99); LOCK @; ALTER TABLE @ SET (tablets = 3); SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK
|ALTER TABLE @ SET (distribute_by = 'id'); ALTER TABLE @ RESET (distribute_by)
|ALTER TABLE @ SET UNLOGGED; ALTER TABLE @ SET LOGGED
|ALTER TABLE @ ALTER w TYPE bigint; ALTER TABLE @ ALTER w TYPE int
|BEGIN; LOCK @; ALTER TABLE @ ALTER w TYPE text; SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK
|ALTER TABLE @ ADD extra float DEFAULT random(); ALTER TABLE @ DROP extra
|ALTER TABLE @ DROP CONSTRAINT @_pkey; ALTER TABLE @ ADD PRIMARY KEY (id)
|ALTER TABLE @ ALTER w SET NOT NULL; ALTER TABLE @ ALTER w DROP NOT NULL
|ALTER TABLE @ ADD CONSTRAINT extra CHECK (v > 0); ALTER TABLE @ DROP CONSTRAINT extra
|ALTER TABLE @ ADD CONSTRAINT extra FOREIGN KEY (w) REFERENCES parent; ALTER TABLE @ DROP CONSTRAINT extra
|ALTER TABLE @ RENAME v TO u; ALTER TABLE @ RENAME u TO v
|CREATE TABLE extra (LIKE @ INCLUDING ALL); DROP TABLE extra
|CREATE TABLE extra () INHERITS (@); SELECT FROM @ WHERE v = 0; DROP TABLE extra
|SET constraint_exclusion = on; EXPLAIN SELECT FROM @ WHERE v = 0; RESET constraint_exclusion
|CREATE PUBLICATION extra FOR TABLE @; DROP PUBLICATION extra
|SELECT count(*), pg_total_relation_size('@') FROM @ WHERE v = 1
|COPY (TABLE @) TO STDOUT
|UPDATE parent SET id = 3 WHERE id = 2; UPDATE parent SET id = 2 WHERE id = 3
|BEGIN; DELETE FROM parent WHERE id = 2; SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK
|BEGIN; SET ROLE tenant; UPDATE @ SET v = v + 100; RESET ROLE; COMMIT
statement_trigger|BEGIN; TRUNCATE @; ROLLBACK
partition_key|ALTER TABLE split DETACH PARTITION rest; CREATE TABLE low PARTITION OF split FOR VALUES FROM (-9) TO (0); ALTER TABLE split ATTACH PARTITION rest DEFAULT; DROP TABLE low
|REFRESH MATERIALIZED VIEW kept; REFRESH MATERIALIZED VIEW CONCURRENTLY kept; REFRESH MATERIALIZED VIEW summary
|ALTER TYPE pair ADD ATTRIBUTE extra int; ALTER TYPE pair DROP ATTRIBUTE extra
|ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'; ALTER TYPE mood RENAME VALUE 'fine' TO 'ok'
|ALTER DOMAIN positive ADD CONSTRAINT extra CHECK (VALUE > 0); ALTER DOMAIN positive DROP CONSTRAINT extra
|CREATE STATISTICS extra ON v, w FROM @; ANALYZE @; DROP STATISTICS extra
|ALTER TABLE @ ADD CONSTRAINT extra UNIQUE (id, w) DEFERRABLE; ALTER TABLE @ DROP CONSTRAINT extra
|CREATE SCHEMA extra; ALTER TABLE @ SET SCHEMA extra; ALTER TABLE extra.@ SET SCHEMA public; DROP SCHEMA extra
|ANALYZE; REINDEX SCHEMA public
|SELECT * FROM pg_stats; TABLE pg_indexes; TABLE pg_views; TABLE pg_policies; TABLE information_schema.columns
|BEGIN; DROP OWNED BY tenant CASCADE; ROLLBACK
|SELECT uuidv7(), array_sort(ARRAY[1]), json_scalar(1)
|SET ROLE tenant; SELECT as_definer(); RESET ROLE
|SET ROLE tenant; CREATE EXTENSION site; RESET ROLE; DROP EXTENSION site
|CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit(); COMMENT ON TABLE parent IS ''; DROP EVENT TRIGGER audit
END
}

shuffle() { awk -v seed="$seed" 'BEGIN { srand(seed) } { print rand() "\t" $0 }' | sort | cut -f 2-; }
for_tables() { for table in $(seq -f t%g "$TABLES") ${2:-}; do echo "$1;" | sed "s/@/$table/g"; done; }
announce() { echo "DO \$do\$ BEGIN RAISE WARNING 'action|%|%|', '$1', \$\$$2\$\$; END \$do\$;"; }
holds() { [ "$(sql "$URL" -c "SELECT $1")" = t ]; }
runs() { # COMMAND...
    announce '' "$*" | sql "$URL"
    "$@" >"$DIR/said" 2>&1
    check "$*" 0 "$?$(grep -a 'ERROR' "$DIR/said")"
}

plant() {
    announce '' 'the creation of the objects'
    cat <<'END'
CREATE EXTENSION vector;
CREATE TABLE parent (id int PRIMARY KEY);
INSERT INTO parent VALUES (1), (2);
GRANT REFERENCES ON parent TO tenant;
CREATE FUNCTION as_definer() RETURNS void SECURITY DEFINER SET search_path = pg_catalog, public LANGUAGE plpgsql
    AS 'BEGIN PERFORM uuidv7(), array_sort(ARRAY[1]), json_scalar(1); END';
CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_event_trigger_ddl_commands(); END';
SET ROLE tenant;
CREATE FUNCTION probe(place text, n int) RETURNS int IMMUTABLE LANGUAGE plpgsql
    AS $$ BEGIN RAISE WARNING 'probe|%|%|', place, current_user; RETURN n; END $$;
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN PERFORM public.probe(TG_ARGV[0], 1); RETURN coalesce(NEW, OLD); END';
CREATE TABLE touched (v int, EXCLUDE (probe('left_behind', v) WITH =) INITIALLY DEFERRED);
CREATE FUNCTION touch() RETURNS int LANGUAGE sql
    AS 'INSERT INTO public.touched VALUES (1), (1); DELETE FROM public.touched; INSERT INTO public.touched VALUES (1) RETURNING v';
END
    for_tables 'CREATE TABLE @ (id int PRIMARY KEY, v int, w int, parent int REFERENCES parent ON UPDATE CASCADE ON DELETE CASCADE)'
    places | shuffle | awk -F '|' -v count="$TABLES" '{
        gsub(/@/, "t" (NR % count + 1), $2); gsub(/\?\(/, "probe(\047" $1 "\047, ", $2); print $2 ";" }' >"$DIR/places"
    for_tables 'INSERT INTO @ VALUES (1, 1, 1, 1)'
    cat "$DIR/places"
    for_tables 'INSERT INTO @ VALUES (2, 2, 1, 2)' split
}

# An action may be refused for some tables, but must succeed for one.
run_statements() {
    actions | shuffle | while IFS='|' read -r allowed statements; do
        announce "$allowed" "$statements"
        case $statements in *@*) for_tables "$statements" split ;; *) echo "$statements;" ;; esac | while read -r line; do
            printf '%s\n' '\set LAST_ERROR_SQLSTATE 00000' "$line" "\\echo :LAST_ERROR_SQLSTATE $(echo "$statements" | tr -d "'")"
        done
    done | psql -Xq "$URL" -o /dev/null >"$DIR/outcomes" 2>"$DIR/errors"
    check 'actions that never succeed' '' "$(awk '{ action = substr($0, 7); done[action] += $1 == "00000" }
        END { for (action in done) if (!done[action]) print action }' "$DIR/outcomes")"
    check 'internal errors' '' "$(grep '^XX' "$DIR/outcomes")"
}

run_tools() {
    runs status check --database "$database"
    runs pg_dump "$URL"
    for_tables 'SELECT * FROM @ WHERE v = 1 AND w = 1' split >"$DIR/queries"
    PGDATABASE=$database runs status index advise <"$DIR/queries"
    PGDATABASE=$database runs status index try <"$DIR/queries"
    PGDATABASE=$database runs status index advise </dev/null
    runs status debug bundle "$DIR/$database.tar.gz"
    runs status upgrade check
    runs status backup create "$DIR/$database" --pace 100
    for table in $(seq -f t%g "$TABLES"); do
        runs status export "$table" "$DIR/rows.parquet" --overwrite --database "$database"
        runs status restore "$DIR/$database" --database "$database" --table "$table" --as "old_$table"
    done
    runs status restore "$DIR/$database" --database "$database" --schema public --as old_schema
    runs sql "$URL" -c "SET ROLE tenant; ALTER DOMAIN positive ADD CHECK (probe('domain', VALUE) < 9)" \
        -c 'ALTER TYPE pair ADD ATTRIBUTE added int'
    runs status restore "$DIR/$database" --database "$database" --tables "$(seq -s , -f t%g "$TABLES"),split" --complete --as old_set
    runs sql "$URL" -c 'DROP SCHEMA old_schema, old_set CASCADE'
    runs status restore "$DIR/$database" --database "$database" --as restored
    runs sql "$(node_url 1)" -c "CREATE DATABASE copied TEMPLATE $database" -c 'DROP DATABASE copied' -c 'DROP DATABASE restored'
    for table in $(seq -f t%g "$TABLES") split; do
        runs sql "$URL" -c "DROP TABLE $table CASCADE"
        runs status restore "$DIR/$database" --database "$database" --table "$table" --complete
    done
}

run_slot() {
    runs sql "$URL" -c 'CREATE PUBLICATION everything FOR ALL TABLES WITH (publish = insert, publish_via_partition_root)' \
        -c "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')" \
        -c "SET ROLE tenant; $(for_tables 'INSERT INTO @ VALUES (4, 4)' split | xargs)"
    runs sql "$URL" -c "SELECT pg_logical_slot_get_binary_changes('reader', NULL, NULL, 'proto_version', '1', 'publication_names', 'everything')" \
        -c "SELECT pg_drop_replication_slot('reader')" -c 'DROP PUBLICATION everything'
}

run_subscription() {
    for_tables 'DROP TABLE IF EXISTS @; CREATE TABLE @ (id int PRIMARY KEY, v int); INSERT INTO @ VALUES (5, 5)' split | sql "$SOURCE"
    runs sql "$URL" -c "CREATE SUBSCRIPTION feed CONNECTION '$SOURCE' PUBLICATION feed"
    eventually holds "bool_and(srsubstate = 'r') FROM pg_subscription_rel"
    for_tables 'INSERT INTO @ VALUES (6, 6), (7, 7); UPDATE @ SET v = v + 10; DELETE FROM @ WHERE id = 5' | sql "$SOURCE"
    eventually holds "count(*) = 0 FROM t$TABLES WHERE id = 5"
    for_tables 'TRUNCATE @; INSERT INTO @ VALUES (9, 9)' split | sql "$SOURCE"
    eventually holds 'count(*) = 1 FROM split WHERE id = 9'
    sql "$URL" -c 'DROP SUBSCRIPTION feed'
}

sql "$SOURCE" -c 'CREATE PUBLICATION feed FOR ALL TABLES'
sql "$(node_url 1)" -c 'CREATE ROLE tenant' -o /dev/null \
    -c "SELECT cairn_install_extension('site', '{site.control,site--1.sql}',
        ARRAY[E'default_version = 1\\ntrusted = true', 'SELECT uuidv7(), array_sort(ARRAY[1]), json_scalar(1);']::bytea[])" || exit 1
for seed in $(seq "${FIRST_SEED:-1}" $((${FIRST_SEED:-1} + ${SEEDS:-1} - 1))); do
    database=seed$seed
    URL=$(node_url 1 | sed "s|/cairn\$|/$database|")
    sql "$(node_url 1)" -c "CREATE DATABASE $database OWNER tenant"
    plant | sql "$URL" -o /dev/null || exit 1
    run_statements
    run_slot
    run_tools
    run_subscription
    sql "$(node_url 1)" -c "DROP DATABASE $database WITH (FORCE)"
done

stop_cluster
mv "$DIR/nodes" "$DIR/source"
start "$1"
URL=$(node_url 1)
runs status restore "$DIR/$database"
stop_cluster

grep -ahoE '(action|probe)\|[^|%]*\|[^|]*\|' "$DIR/source/n1.log" "$DIR/nodes/n1.log" >"$DIR/calls"
check 'places whose code never ran' '' "$(places | cut -d '|' -f 1 | while read -r place; do
    grep -q "^probe|$place|tenant|" "$DIR/calls" || echo "$place"
done)"
check 'code that ran with the rights of another role' '' "$(awk -F '|' '
    $1 == "action" { allowed = " " $2 " "; action = $3 }
    $1 == "probe" && $3 != "tenant" && !index(allowed, " " $2 " ") && !seen[action, $2]++ { found[action] = found[action] " " $2 }
    END { for (action in found) print action ":" found[action] }' "$DIR/calls")"
end_rounds
