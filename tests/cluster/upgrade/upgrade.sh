#!/bin/sh
# upgrade.sh NEW OLD tests a rolling upgrade between two build directories while clients write. The
# cluster is upgraded and downgraded node by node ROUNDS times, and is then upgraded and finalized.
# DDL and the workloads of workloads.sh run at every mix of versions and during the finalization. If
# NEW has a higher cluster version, the old program must then be refused. Otherwise it must still
# work. OLD must be the previous release. `make upgrade-test` runs this script.
[ $# -eq 2 ] || { echo "usage: $0 NEW_BUILD_DIR OLD_BUILD_DIR" >&2; exit 2; }
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/workloads.sh"
new=$1 old=$2
level() { sql "$(node_url 1)" -c "SELECT cairn_upgrade_check() ->> 'level'"; }
use_ram_disk
NODES=1 start_cluster "$new"
new_level=$(level) || exit 1
stop_cluster
rm -r "$DIR/nodes"
start_cluster "$old"
old_level=$(level) || exit 1
export BUILD="$new"
sql "$(node_url 1)" -c 'CREATE ROLE own' -c 'CREATE DATABASE owned OWNER own' \
    -c 'ALTER DATABASE owned SET role = own' || exit 1
check_owned() { "$1/cairnctl" check --quiet --database owned --url "$(node_http 1)" 2>&1; }
check "a database's stored role does not narrow the check" "$(check_owned "$old")" "$(check_owned "$new")"
# These rows reach table files, and each mix of versions updates some of them.
sql "$(node_url 1)" -c 'CREATE TABLE kept (id int PRIMARY KEY, n int, note text) WITH (tablets = 6)' \
    -c 'INSERT INTO kept SELECT i, 0, repeat(md5(i::text), 8) FROM generate_series(1, 5000) i' || exit 1
sql "$(node_url 1)" -f "$(dirname "$0")/older_results.sql" || exit 1
sql "$(node_url 1)" -c 'CREATE TABLE seat (length interval)' \
    -c 'CREATE UNIQUE INDEX seat_quarter ON seat (extract(quarter FROM length))' || exit 1
# The upgrade cannot evaluate the index and the checks of `token`, which need a setting of the writers.
sql "$(node_url 1)" <<'SQL' || exit 1
SET app.salt = 's';
CREATE FUNCTION salted(a text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN current_setting('app.salt') || a; END$$;
CREATE DOMAIN seasoned AS text CONSTRAINT is_seasoned CHECK (current_setting('app.salt') <> VALUE);
CREATE TABLE token (a seasoned CONSTRAINT is_salted CHECK (salted(a) <> ''));
CREATE UNIQUE INDEX token_salted ON token (salted(a));
INSERT INTO token VALUES ('a');
CREATE FUNCTION peppered(a text) RETURNS text IMMUTABLE LANGUAGE sql AS $$SELECT current_setting('app.salt', true) || a$$;
CREATE FUNCTION spiced(a text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN public.peppered(a); END$$;
CREATE UNIQUE INDEX token_spiced ON token (spiced(a));
CREATE FUNCTION quartered(l interval) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN extract(quarter FROM l); END$$;
CREATE FUNCTION cured(l interval) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN public.salted(public.quartered(l)); END$$;
CREATE TABLE ham (length interval, a text GENERATED ALWAYS AS (salted('a')) STORED,
    quarter int GENERATED ALWAYS AS (extract(quarter FROM length)) STORED);
CREATE UNIQUE INDEX ham_cured ON ham (cured(length));
INSERT INTO ham VALUES ('-1 month');
CREATE FUNCTION sliced(field text, l interval) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN public.salted(date_part(field, l)::text); END$$;
CREATE TABLE rind (length interval);
CREATE UNIQUE INDEX rind_sliced ON rind (sliced('quarter', length));
INSERT INTO rind VALUES ('-1 month');
CREATE FUNCTION plain(a text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN public.salted(a); EXCEPTION WHEN undefined_object THEN RETURN a; END$$;
CREATE TABLE crumb AS SELECT 'a' AS a;
CREATE UNIQUE INDEX crumb_plain ON crumb (plain(a));
CREATE TABLE twin AS SELECT unnest('{a,A}'::text[]) AS a;
CREATE TABLE held (length interval);
CREATE UNIQUE INDEX held_quarter ON held (extract(quarter FROM length));
INSERT INTO held VALUES ('-1 month');
SQL
q 'CREATE UNIQUE INDEX CONCURRENTLY twin_lower ON twin (lower(a))' >/dev/null
q "DELETE FROM twin WHERE a = 'A'"
search="FROM period WHERE extract(quarter FROM length) = extract(quarter FROM interval '-5 months') AND length = '-5 months'"
check 'the old release searches through the index' 1 "$(q "EXPLAIN SELECT count(*) $search" | grep -c period_quarter)"
make_tables
WRITERS=3 start_load
start_workloads

changes=0
switch_to() { # BUILD_DIR NODE
    stop_node "$2"
    BUILD=$1
    start_node "$2"
    BUILD=$new
    eventually sql "$(node_url "$2")" -c 'SELECT 1'
    eventually status status
    for through in 1 2 3; do
        changes=$((changes + 1))
        sql_across_elections "$(node_url $through)" -1 \
            -c "UPDATE kept SET n = n + 1 WHERE id % 100 = $changes % 100" \
            -c "CREATE TABLE t$changes (id serial PRIMARY KEY, note text CHECK (note <> ''))" \
            -c "INSERT INTO t$changes (note) VALUES ('x')" -c "CREATE INDEX ON t$changes (note)" \
            -c "CREATE VIEW v$changes AS SELECT * FROM t$changes"
        check "DDL through node $through after node $2 changed to $1" 0 $?
    done
    sql_across_elections "$(node_url "$2")" -c 'ALTER TABLE kept ALTER note TYPE text USING lower(note)'
    check "a rewrite through node $2" 0 $?
    check "the rows through node $2" "5000|$((changes * 50))" "$(sql_across_elections "$(node_url "$2")" \
        -c 'SELECT count(*), sum(n) FROM kept WHERE note = repeat(md5(id::text), 8)')"
    # An index has the keys of both releases, and each node must answer by its own rules.
    sql_across_elections "$(node_url "$2")" -c "INSERT INTO period VALUES (-$changes, '-5 months')"
    for through in 1 2 3; do
        check "an index with older results on node $through" t "$(sql_across_elections "$(node_url $through)" \
            -c "SELECT count(*) = (SELECT count(*) FROM period WHERE length = '-5 months') $search")"
    done
    await_progress
}
has_all_changes() {
    for n in $(seq "$changes"); do echo "SELECT note FROM v$n;"; done | sql "$(node_url "$1")" | grep -c x
}
upsert='INSERT INTO code VALUES (1) ON CONFLICT (doubled(a)) DO NOTHING'
is_refused() { q "BEGIN; INSERT INTO $1 VALUES ('-1 month'); ROLLBACK" | grep 'until it is rebuilt'; }
# Node 1 is upgraded, and node 2 stores a row under the key that another value has on node 1.
check_mixed_keys() {
    check 'the affected indexes' 'period_name period_number period_quarter period_tiny' \
        "$(q 'SELECT cairn_status()' | grep -oP 'index \Kperiod_[a-z]*(?= of database)' | sort -u | xargs)"

    check 'a table that the upgrade has not reached refuses a duplicate' 1 \
        "$(q "INSERT INTO held VALUES ('-1 month')" | grep -c 'until it is verified')"
    printf '%s\n' '\q' >&7
    eventually is_refused held
    check 'an index that cannot be evaluated takes rows' '' "$(q "SET app.salt = 's'; INSERT INTO token VALUES ('b')")"
    eventually is_refused ham
    eventually is_refused rind

    # The lock keeps the comparison from finding the key first.
    conflict="INSERT INTO seat VALUES ('1 month') ON CONFLICT (extract(quarter FROM length))"
    check 'ON CONFLICT notices the key of another row, and that of a deleted one' 3 "$(
        psql -XAtq -v ON_ERROR_ROLLBACK=on "$(node_url 1)" 2>&1 <<SQL | grep -c 'a row that has another one now'
BEGIN;
LOCK seat IN SHARE UPDATE EXCLUSIVE MODE;
\! psql -Xq "$(node_url 2)" -c "INSERT INTO seat VALUES ('-1 month')"
$conflict DO NOTHING;
$conflict DO UPDATE SET length = NULL;
DELETE FROM seat;
$conflict DO UPDATE SET length = NULL;
ROLLBACK;
SQL
    )"
    eventually is_refused seat

    check 'the old release changes two tables' '' "$(q "ALTER TABLE code ADD b int; COMMENT ON TABLE seat IS 'x'" 2)"
    check 'their indexes keep their states' '1|' "$(is_refused seat | grep -c .)|$(q "$upsert")"

    # The upsert waits for a row that its snapshot does not show.
    check 'a new row is a real conflict' '' "$(psql -XAtq "$(node_url 1)" 2>&1 <<SQL
BEGIN;
INSERT INTO code VALUES (2);
\\! psql -Xq "$(node_url 1)" -c "INSERT INTO code VALUES (2) ON CONFLICT DO NOTHING" >"$DIR/waiter" 2>&1 && touch "$DIR/waited" &
\\! for try in \$(seq 300); do psql -XAt "$(node_url 1)" -c "SELECT query FROM pg_stat_activity WHERE wait_event_type = 'Lock'" | grep -q 'INTO code' && break; sleep 0.1; done
COMMIT;
SQL
    )"
    eventually test -e "$DIR/waited"
}

# A session on node 2 keeps the upgrade from marking `held`, until it is told to quit.
mkfifo "$DIR/holder"
psql -XAtq "$(node_url 2)" <"$DIR/holder" >"$DIR/held" 2>&1 &
exec 7>"$DIR/holder"
echo "BEGIN; LOCK held IN SHARE UPDATE EXCLUSIVE MODE; SELECT 'locked';" >&7
eventually grep -q locked "$DIR/held"

for round in $(seq "${ROUNDS:-1}"); do
    for n in 1 2 3; do
        # Finalizing succeeds without effect while all nodes are old, and fails while versions are
        # mixed.
        check "finalising before node $n" $((n == 1 || new_level == old_level ? 0 : 5)) "$(ctl upgrade finalize | cut -c 1)"
        switch_to "$new" $n
        [ "$round $n" != '1 1' ] || [ "$new_level" = "$old_level" ] || check_mixed_keys
    done
    check 'all are upgraded' 0 "$(ctl upgrade check | cut -c 1)"
    check 'a dry run' 0 "$(ctl upgrade finalize --dry-run | cut -c 1)"
    check 'the cluster version waits' "$old_level" "$(level)"
    for n in 2 3 1; do
        switch_to "$old" $n
    done
    check "round $round: the old version has every table" "$changes" "$(has_all_changes 1)"
done
for n in 3 1 2; do
    switch_to "$new" $n
done
if [ "$new_level" -gt "$old_level" ]; then
    "$new/tests/sql/slt" --url "$(node_url 1)" "$(dirname "$0")/xmin_digest.slt" >"$DIR/digest" 2>&1
    round_is "xmin without stamps: $(cat "$DIR/digest")" $?
    q "CREATE TABLE memo (k text PRIMARY KEY, g int); CREATE INDEX ON memo (g); INSERT INTO memo VALUES ('y', 1), ('x', 1)"
fi
last_txid=$(q 'SELECT txid_current()')
check 'finalised' '0 the upgrade is finalized' "$(ctl upgrade finalize --wait | cut -c 1-26)"
check 'the cluster version' "$new_level" "$(level)"
check 'IDs keep rising' t "$(q "SELECT txid_current() > $last_txid")"
if [ "$new_level" -gt "$old_level" ]; then
    has_stamps() { [ "$(q 'SELECT DISTINCT xmin::text FROM memo')" = 2 ]; }
    eventually has_stamps
    check 'the full ID finds own rows' 'b a' "$(q "INSERT INTO memo VALUES ('b', 1), ('a', 1);
        SELECT k FROM memo WHERE xmin::text = txid_current()::text" | xargs)"
    check 'older rows come first' 'x y b a' "$(q 'SELECT k FROM memo' | xargs)"
    check 'libc names keep their order' _z "$(q "SELECT min(t COLLATE \"en_US\") FROM unnest('{a,_z}'::text[]) t")"
fi
has_verified_domains() { q "SELECT conname FROM pg_constraint WHERE NOT convalidated" | grep is_ahead && cat "$DIR"/nodes/*.log | grep -a 'upgrade_not_verified.*seasoned'; }
eventually has_verified_domains
check 'checks that cannot be evaluated stay valid' 2 \
    "$(q "SELECT count(*) FROM pg_constraint WHERE convalidated AND conname IN ('is_seasoned', 'is_salted')")"
eventually grep -aq 'stale_index_failed.*token_spiced' "$DIR"/nodes/*.log
check 'no rebuild stores keys that lack a setting' 1 "$(q "SET app.salt = 's'; BEGIN; DROP INDEX token_salted;
    INSERT INTO token VALUES ('a'); ROLLBACK" | grep -c 'violates unique constraint "token_spiced"')"
eventually grep -aq 'stale_index_failed.*crumb_plain' "$DIR"/nodes/*.log
is_reported() { q 'SELECT cairn_status()' | grep -o "table $1 of"; }
q "SET app.salt = 's'; REINDEX TABLE token; REINDEX TABLE ham; REINDEX TABLE rind; REINDEX TABLE crumb"
eventually is_reported ham
check 'their table is not reported' 0 "$(q 'SELECT cairn_status()' | grep -c 'table token of')"
eventually sql "$(node_url 1)" -c "BEGIN; INSERT INTO seat VALUES ('1 month'); ROLLBACK"
check 'a failed build is not repeated' f "$(q "SELECT indisvalid FROM pg_index WHERE indexrelid = 'twin_lower'::regclass")"
await_progress

if [ "$new_level" -gt "$old_level" ]; then
    stop_node 2
    BUILD=$old
    start_node 2
    BUILD=$new
    wait "$(node_pid 2)"
    check 'the old version ends' 1 "$(tail -n 3 "$(node_store 2).log" | grep -c 'store has .*this server \(knows\|supports\)')"
    start_node 2
    eventually sql "$(node_url 2)" -c 'SELECT 1'
    eventually status status
else
    switch_to "$old" 2
fi
switch_to "$new" 2
check 'the new version has every table' "$changes" "$(has_all_changes 2)"
await_progress
check_workloads
stop_load && check_load 40001,57P01 >"$DIR/check"
round_is "$(cat "$DIR/check")" $?
end_rounds
