#!/bin/sh
# Long errors, notices, search paths and numbers stay whole. Each of three nodes must answer as
# PostgreSQL does. The script also checks HTTP, the log, the clients and the remaining limits.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
export SETTINGS="log_user_data = on"
start_cluster "$1"
start_postgres 'fsync = off'
wait_healthy
URL=$(node_url 2)
LONG=$(printf '%03000d' 0 | tr 0 x)
SCHEMAS=$(seq -s , -f 'part%g' 140)

cat >"$DIR/setup" <<'EOF'
CREATE FUNCTION fail(n int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE t text := repeat('é', n);
BEGIN
  RAISE WARNING '%.', t USING detail = t, hint = t;
  RAISE '%m', t USING detail = t || 'd', hint = t || 'h', schema = t || 's', table = t || 't',
    column = t || 'c', datatype = t || 'y', constraint = t || 'n';
END $$;
CREATE FUNCTION nest(n int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF n > 0 THEN PERFORM nest(n - 1); END IF;
  PERFORM fail(700);
END $$;
CREATE FUNCTION catch() RETURNS void LANGUAGE plpgsql AS $$
DECLARE d text; c text; n text;
BEGIN
  PERFORM nest(20);
EXCEPTION WHEN OTHERS THEN
  BEGIN RAISE; EXCEPTION WHEN OTHERS THEN NULL; END;
  GET STACKED DIAGNOSTICS c = pg_exception_context, d = pg_exception_detail, n = constraint_name;
  RAISE INFO '% % % %', SQLERRM, d, c, n;
  RAISE;
END $$;
CREATE TABLE item (id int PRIMARY KEY, body text UNIQUE, n int);
INSERT INTO item SELECT i, CASE i WHEN 7 THEN repeat('x', 900) ELSE i::text END FROM generate_series(1, 200) i;
DO $$ BEGIN FOR i IN 1..140 LOOP EXECUTE format('CREATE SCHEMA part%s', i); END LOOP; END $$;
CREATE TABLE part140.last AS SELECT 140 AS n;
EOF
cat >>"$DIR/setup" <<EOF
CREATE SCHEMA $LONG;
CREATE FUNCTION far() RETURNS int LANGUAGE sql SET search_path = $SCHEMAS AS 'SELECT n FROM last';
EOF
cat >"$DIR/probes" <<EOF
SELECT fail(200);
SELECT fail(100000);
SELECT catch();
UPDATE item SET n = fail(900) WHERE id = 1;
UPDATE item SET n = body::int WHERE id = 7;
INSERT INTO item VALUES (0, repeat('x', 900));
SELECT sum(body::int) FROM item;
DO \$\$ BEGIN ASSERT false, '$LONG'; END \$\$;
DO \$\$ BEGIN EXECUTE 'SELECT 1 / 0, ''$LONG'''; END \$\$;
COPY item (id) FROM STDIN;
$LONG
\\.
SELECT ('0.' || repeat('3', 900))::float8, ('1.' || repeat('0', 396) || 'e10')::real;
SELECT '[1, 2]'::jsonb #> ARRAY[repeat('0', 50) || 1], (repeat(' ', 22) || 123)::xid;
SELECT to_char(42, '"$LONG"99'), to_number('${LONG}42', '${LONG}99');
CREATE TEMP TABLE A$LONG ("B$LONG" int, U&"\\0043$LONG" int);
SELECT far(), current_schemas(false);
SET search_path = $SCHEMAS;
UPDATE last SET n = n RETURNING n;
BEGIN; SET LOCAL search_path = public; SHOW search_path; COMMIT;
SHOW search_path;
SELECT setting, reset_val, source, current_schemas(false) FROM pg_settings WHERE name = 'search_path';
SELECT length(set_config('search_path', E'$LONG\\n,public\\n', false));
SELECT current_schemas(false);
RESET ALL;
SHOW search_path;
SELECT name, context FROM pg_settings
WHERE name IN ('log_statement', 'track_counts', 'max_stack_depth', 'work_mem') ORDER BY 1;
EOF

probe() { psql -XAtq -v VERBOSITY=verbose -v SHOW_CONTEXT=always "$1" <"$DIR/probes" 2>&1 | grep -v '^LOCATION'; }
state_of() { sql "$URL" -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed 's/^ERROR: *//'; }
count_long() { grep -o "$LONG" | wc -l; }

for url in "$SOURCE" "$URL"; do
    sql "$url" -c 'SET client_min_messages = error' -f "$DIR/setup" || exit 1
done
probe "$SOURCE" >"$DIR/wanted"
for node in 1 2 3; do
    check "node $node answers as PostgreSQL does" '' \
        "$(probe "$(node_url $node)" | diff "$DIR/wanted" - | cut -c 1-150 | head -n 20)"
done

sql "$URL" -c "ALTER DATABASE cairn SET search_path = $SCHEMAS, public"
check 'a stored path survives RESET and new defaults' 140 "$(sql "$URL" -c 'SET search_path = public' \
    -c "ALTER SYSTEM SET lock_timeout = '9min'" -c 'RESET search_path' -c 'TABLE last')"

RAISE="DO \$\$ BEGIN RAISE WARNING 'logged$LONG'; RAISE '$LONG' USING hint = '$LONG'; END \$\$"
check HTTP 3 "$(curl -s --noproxy '*' -u cairn: --json "{\"sql\": \"$RAISE\"}" "http://$(node_http 2)/api/v1/sql" | count_long)"
check 'the log' 1 "$(cat "$DIR"/*/*.log | grep -c "message=logged$LONG")"
check 'an error in cairnsql' 3 "$("$BUILD/cairnsql" "$URL" -c "$RAISE" 2>&1 | count_long)"
check 'a variable and a dollar quote in cairnsql' 'a;b' \
    "$(printf '%s\n' "SELECT \$$LONG\$a;b\$$LONG\$ AS v \\gset $LONG" "SELECT :'${LONG}v';" | "$BUILD/cairnsql" -At "$URL" 2>&1 | cut -c 1-80)"
printf 'id,body\n901,%s\n902,%s\n' "$LONG" "$LONG" >"$DIR/item.csv"
check 'an error in cairnctl' 1 "$("$BUILD/cairnctl" import "$DIR/item.csv" --into item --url "$(node_http 2)" 2>&1 | count_long)"
# This file has only a schema, with one column of an unknown type.
printf 'PAR1\051\054\125\002\000\025\050\070\270\027%s\000\000\304\013\000\000PAR1' "$LONG" >"$DIR/named.parquet"
check 'a Parquet name' 1 "$("$BUILD/cairnctl" import "$DIR/named.parquet" --url "$(node_http 2)" 2>&1 | count_long)"
check 'the detail of an XML error' 1 "$(sql "$URL" -c "SELECT '<$LONG></b>'::xml" 2>&1 | grep ^DETAIL | count_long)"

check 'EXECUTE reports a truncated name once' 1 "$(state_of "DO 'BEGIN EXECUTE ''SELECT 1 AS $LONG''; END'" | grep -c 42622)"
check 'DROP lists 100 objects' 'and 2 other objects' "$(sql "$URL" -c "DO \$\$ BEGIN FOR i IN 1..102 LOOP
    EXECUTE format('CREATE VIEW v%s AS TABLE item', i); END LOOP; DROP TABLE item; END \$\$" 2>&1 | sed -n 102p)"
check 'the limit of RAISE' 54000 "$(state_of "DO \$\$ BEGIN RAISE '%', repeat('x', 4194305); END \$\$")"
check 'the limit of search_path' 22023 "$(state_of "SELECT set_config('search_path', repeat('x', 65537), false)")"
check 'the limit of a number format' 54000 "$(state_of "SELECT to_char(1, repeat('9', 513))")"
end_rounds
