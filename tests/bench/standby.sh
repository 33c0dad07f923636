#!/bin/sh
# standby.sh BUILD_DIR [PART...] tests a standby cluster over a MinIO server on loopback. It runs all
# parts but `sustained` by default:
#
#   disasters     RUNS times (default: 100), runs transfers beside new chains and CHANGES (18)
#                 statements of DDL, resharding and role changes. It kills a node of each cluster, and then
#                 the whole primary. The promoted standby must equal a restore to the time that it applied.
#                 FIRST_RUN numbers the first run, which is the seed of its choices.
#   lag           reports the standby's largest lag while a growing table is split automatically,
#                 which happens at TABLET_MEGABYTES (512)
#   sustained     measures the primary's top rate of transfers for SECONDS_OF_LOAD, and runs them at half
#                 that rate for SUSTAINED_SECONDS (1200). Meanwhile it loads BULK_ROWS (2000000) rows with
#                 COPY_ROWS (all) in each COPY, and builds an index with and without CONCURRENTLY. It
#                 reports the largest lag of each phase, and fails if one reaches LAG_SECONDS_MAX (15).
#   promotion     reports the time of a promotion for each size in MEGABYTES ("100 1000")
#   cpu           compares the CPU time of both clusters during SECONDS_OF_LOAD (30) seconds of transfers
#   switchovers   switches there and back SWITCHES times (10) while a client writes
#
# SITE_NODES (3) is the size of each cluster, except for lag and promotion. The stores are in memory
# unless ON_DISK is set.
# shellcheck disable=SC2317,SC2034,SC2154 # Many functions and variables are shared with common.sh.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../cluster/support/common.sh"
[ -n "${ON_DISK:-}" ] || use_ram_disk
# shellcheck source=tests/cluster/support/sites.sh
. "$(dirname "$0")/../cluster/support/sites.sh"
shift
: "${RUNS:=100}" "${FIRST_RUN:=1}" "${CHANGES:=18}" "${MEGABYTES:=100 1000}" "${SECONDS_OF_LOAD:=30}" "${SWITCHES:=10}"
: "${SUSTAINED_SECONDS:=1200}" "${BULK_ROWS:=2000000}" "${COPY_ROWS:=$BULK_ROWS}" "${LAG_SECONDS_MAX:=15}"
ACCOUNTS=1000
CLIENTS=

must() { "$@" >"$ROOT/said" 2>&1 || { cat "$ROOT/said" && round_is "$*" 1 && end_rounds; }; }
milliseconds() { date +%s%3N; }
has_applied() { [ "$(query "SELECT applied > '$1' FROM cairn_stat_standby")" = t ]; }
catch_up() { site "$1" && now=$(query 'SELECT clock_timestamp()') && site "$2" && eventually has_applied "$now"; }

# start_pair NAME NODES [OPTION...] starts the primary east with the accounts, and its standby west.
start_pair() {
    DEST=s3://vault/$1
    start_site west "$2"
    start_site east "$2"
    shift 2
    must query "CREATE TABLE account (id int PRIMARY KEY, balance bigint NOT NULL, tags int[]);
        CREATE INDEX ON account (balance);
        CREATE INDEX ON account USING gin (tags);
        INSERT INTO account SELECT i, 0, ARRAY[i % 10] FROM generate_series(1, $ACCOUNTS) i;
        CREATE TABLE transfer (id bigserial PRIMARY KEY, source int, target int, amount int) WITH (tablets = 2);
        CREATE INDEX ON transfer (source)"
    must status backup schedule "$DEST" --continuous --with-indexes --pace 100 --wait "$@"
    site west
    must status standby follow "$DEST" --wait
    catch_up east west
}
remove_pair() {
    remove_site east
    remove_site west
    rm -rf "${OBJECTS:?}/vault/${DEST##*/}"*
}

# ---- clients, which run until stop_clients ----

start_client() {
    rm -f "$ROOT/stop"
    (trap - EXIT && "$@") >>"$ROOT/clients.log" 2>&1 &
    CLIENTS="$CLIENTS $!"
}
is_running() { [ -d "$ROOT" ] && [ ! -e "$ROOT/stop" ]; }
stop_clients() {
    touch "$ROOT/stop"
    for pid in $CLIENTS; do wait "$pid"; done
    CLIENTS=
}

cat >"$ROOT/transfer.sql" <<SQL
\\set source random(1, $ACCOUNTS / 2)
\\set target random($ACCOUNTS / 2 + 1, $ACCOUNTS)
\\set amount random(1, 100)
BEGIN;
UPDATE account SET balance = balance - :amount, tags = ARRAY[CAST(:amount AS int)] WHERE id = :source;
UPDATE account SET balance = balance + :amount WHERE id = :target;
INSERT INTO transfer (source, target, amount) VALUES (:source, :target, :amount);
COMMIT;
SQL
run_transfers() { # NODE PGBENCH_OPTION...
    url=$(node_url "$1") && shift
    while is_running; do pgbench -n -T 1 -f "$ROOT/transfer.sql" "$@" "$url" >/dev/null || sleep 0.2; done
}

# Prints one of the statements. Some fail, because an earlier one was interrupted.
choose_statement() { # SEED
    awk -v seed="$1" 'BEGIN { srand(seed) } { line[NR] = $0 }
        END { text = line[int(rand() * NR) + 1]; gsub(/@/, int(rand() * 3) + 1, text); print text }' <<'SQL'
ALTER TABLE account SET (tablets = @)
ALTER TABLE transfer SET (tablets = @)
ALTER TABLE transfer ALTER amount TYPE numeric(1@, 0) USING amount + 0
ALTER TABLE account ADD IF NOT EXISTS extra@ int DEFAULT @
ALTER TABLE account DROP IF EXISTS extra@
CREATE INDEX CONCURRENTLY IF NOT EXISTS by_target@ ON transfer (target)
CREATE INDEX IF NOT EXISTS by_amount@ ON transfer (amount) WHERE amount > @0
DROP INDEX IF EXISTS by_target@, by_amount@
REINDEX TABLE CONCURRENTLY account
CREATE TABLE IF NOT EXISTS copy@ AS SELECT * FROM account; CREATE INDEX ON copy@ (id)
TRUNCATE copy@; INSERT INTO copy@ (id) SELECT id FROM account
DROP TABLE IF EXISTS copy@
CREATE ROLE clerk@ LOGIN; GRANT SELECT ON account TO clerk@
ALTER ROLE clerk@ CONNECTION LIMIT @
DROP OWNED BY clerk@; DROP ROLE clerk@
CREATE DATABASE other@
DROP DATABASE IF EXISTS other@
SELECT lo_from_bytea(0, 'large @')
SQL
}
run_changes() { # SEED
    turn=0
    while is_running; do
        turn=$((turn + 1))
        sql "$(node_url $((turn % NODES + 1)))" -c "$(choose_statement $(($1 * 1000 + turn)))"
        echo "$turn" >>"$ROOT/turns"
        sleep 0.05
    done
}
has_changed() { [ "$(wc -l <"$ROOT/turns")" -ge "$1" ]; }
await_changes() { eventually has_changed $(($(wc -l <"$ROOT/turns") + CHANGES / 3)); }

# ---- disasters ----

restart_node() {
    kill_node "$1"
    stop_node "$1" 2>/dev/null
    start_node "$1"
}
promote() { status standby promote --json >"$ROOT/promoted"; }

run_disaster() {
    start_pair "run$1" "${SITE_NODES:-3}" --full-every 4s
    site east
    start_client run_transfers 1 -R 50
    start_client run_transfers "$NODES" -R 50
    : >"$ROOT/turns"
    start_client run_changes "$1"
    await_changes
    site west && restart_node $(($1 % NODES + 1))
    await_changes
    site east && restart_node $(($1 / 3 % NODES + 1))
    # Every fourth run also waits until the archive and the follower have resumed.
    [ $(($1 % 4)) -ne 0 ] || { must wait_healthy && catch_up east west; }
    await_changes
    sleep "0.$(($1 % 10))"
    lose_site east
    stop_clients
    site west
    must wait_healthy
    must promote
    applied=$(jq -r .applied "$ROOT/promoted")
    # An index that the primary was still building is invalid, and the check may skip only that.
    status check >"$ROOT/checked" 2>&1
    check "run $1 passes the check" 'findings: 0' \
        "$(grep -v '^checking \|^skipped: .*: the index is invalid' "$ROOT/checked" | cut -d , -f 1)"
    check "run $1 has whole transfers" t "$(query "SELECT sum(balance) = 0 AND sum(balance) FILTER (WHERE id > $ACCOUNTS / 2) =
        (SELECT coalesce(sum(amount), 0) FROM transfer) FROM account")"
    transfers=$(query 'SELECT count(*) FROM transfer')
    dump_site >"$ROOT/promoted.sql" || round_is 'the dump of the standby' 1
    start_site spare 1
    must status restore "$DEST" --as-of "$applied"
    check "run $1 equals the restore" '' "$(dump_site | diff - "$ROOT/promoted.sql" | head -n 20)"
    echo "run $1: $transfers transfers, $(find "$OBJECTS/vault/run$1" -maxdepth 1 -name '2*' | wc -l) chains"
    [ "$failed" -eq 0 ] || end_rounds
    remove_site spare
    remove_pair
}
disasters() {
    OPTIMIZATIONS=backup_round_ms=300,archive_staged_bytes=0,online_rewrite_bytes=0
    for run in $(seq "$FIRST_RUN" $((FIRST_RUN + RUNS - 1))); do run_disaster "$run"; done
    OPTIMIZATIONS=
}

# ---- lag, promotion and CPU time ----

# Adds about ten megabytes that do not compress.
add_rows() { # NUMBER
    query "INSERT INTO bulk SELECT i, i % 1000, (SELECT string_agg(sha512((i * 16 + k)::text::bytea), '') FROM generate_series(0, 15) k)
        FROM generate_series($1 * 10000 + 1, $1 * 10000 + 10000) i"
}
create_bulk() { must query 'CREATE TABLE bulk (id bigint PRIMARY KEY, n int, noise bytea); CREATE INDEX ON bulk (n)'; }
watch_lag() { while is_running; do standby lag_seconds >>"$ROOT/lags"; sleep 0.5; done; }
is_split() { [ "$(query 'SELECT count(*) FROM cairn_tablets WHERE range_number > 0')" -gt 0 ]; }

lag() {
    SETTINGS="tablet_size_max = '${TABLET_MEGABYTES:-512}MB'"
    start_pair lag 3 # Smaller clusters do not split tablets.
    SETTINGS=
    start_client watch_lag
    site east
    create_bulk
    start_client run_transfers 1 -R 50
    batches=0
    until is_split; do
        add_rows $batches >/dev/null && batches=$((batches + 1))
        [ $batches -lt 300 ] || { round_is 'the table is split automatically' 1 && end_rounds; }
        sleep 2
    done
    catch_up east west
    stop_clients
    echo "lag: at most $(sort -n "$ROOT/lags" | tail -n 1) s, with a split at $((batches * 10)) MB"
    check 'the standby has all rows' $((batches * 10000)) "$(query 'SELECT count(*) FROM bulk')"
    remove_pair
}

promotion() {
    for size in $MEGABYTES; do
        start_pair "size$size" 1
        site east
        create_bulk
        for batch in $(seq $((size / 10))); do must add_rows "$batch"; done
        catch_up east west
        lose_site east
        site west
        began=$(milliseconds)
        must promote
        must query "INSERT INTO bulk VALUES (0, 0, '')"
        echo "promotion: $(($(milliseconds) - began)) ms to the first write, at $size MB"
        remove_pair
    done
}

# Prints the clock ticks of a cluster's nodes and of their children, which archive and follow.
ticks_of_site() {
    site "$1"
    cat /proc/[0-9]*/stat 2>/dev/null | sed 's/(.*)/name/' |
        awk -v pids=" $(for node in $(seq "$NODES"); do node_pid "$node"; done | paste -sd ' ' -) " \
            'index(pids, " " $1 " ") || index(pids, " " $4 " ") { n += $14 + $15 + $16 + $17 } END { print n }'
}
cpu() {
    start_pair cpu "${SITE_NODES:-3}"
    east_ticks=$(ticks_of_site east) west_ticks=$(ticks_of_site west)
    site east
    must pgbench -n -c 8 -R 500 -T "$SECONDS_OF_LOAD" -f "$ROOT/transfer.sql" "$(node_url 1)"
    catch_up east west
    east_ticks=$(($(ticks_of_site east) - east_ticks)) west_ticks=$(($(ticks_of_site west) - west_ticks))
    echo "cpu: the standby took $west_ticks ticks and the primary $east_ticks, which is $((100 * west_ticks / east_ticks))%," \
        "for $(query 'SELECT count(*) FROM transfer') transfers"
    remove_pair
}

# ---- the lag under a sustained load ----

measure_transfers() { # FILE PGBENCH_OPTION...
    file=$1 && shift
    pgbench -n -c 8 -M prepared --max-tries 10 -f "$ROOT/transfer.sql" "$@" "$(node_url 1)" >"$file"
}
rate_of() { sed -n 's/^tps = \([0-9]*\).*/\1/p' "$1"; }

# Each row has about a hundred bytes.
copy_rows() {
    for first in $(seq 1 "$COPY_ROWS" "$BULK_ROWS"); do
        awk -v first="$first" -v count="$COPY_ROWS" -v last="$BULK_ROWS" 'BEGIN { srand(first)
            for (i = first; i < first + count && i <= last; i++)
                printf "%d\t%d\t%.20f%.20f%.20f%.20f\n", i, rand() * 1e9, rand(), rand(), rand(), rand() }' |
            sql "$(node_url 1)" -c 'COPY loaded FROM STDIN' || return
    done
}

# A phase lasts a quarter of the time, so it includes the lag that follows its command.
run_phase() { # NAME COMMAND...
    phase=$1 && shift
    began=$(date +%s)
    : >"$ROOT/lags"
    must "$@"
    took=$(($(date +%s) - began))
    [ "$took" -ge $((SUSTAINED_SECONDS / 4)) ] || sleep $((SUSTAINED_SECONDS / 4 - took))

    largest=$(sort -n "$ROOT/lags" | tail -n 1)
    echo "sustained: $phase ($took s): a lag of at most $largest s in $(wc -l <"$ROOT/lags") samples"
    check "$phase ends within its phase" yes "$([ "$took" -le $((SUSTAINED_SECONDS / 4)) ] && echo yes)"
    check "the lag with $phase" low "$([ "${largest%.*}" -lt "$LAG_SECONDS_MAX" ] && echo low)"
}

sustained() {
    start_pair sustained "${SITE_NODES:-3}"
    site east
    must query 'CREATE TABLE loaded (id bigint PRIMARY KEY, n int, note text)'
    must measure_transfers "$ROOT/top" -T "$SECONDS_OF_LOAD"
    rate=$(($(rate_of "$ROOT/top") / 2))
    : >"$ROOT/clients.log"
    catch_up east west

    start_client watch_lag
    site east
    start_client measure_transfers "$ROOT/half" -T "$SUSTAINED_SECONDS" -R "$rate"
    run_phase 'only transfers' true
    run_phase 'the bulk load' copy_rows
    run_phase 'CREATE INDEX' query 'CREATE INDEX ON loaded (n)'
    run_phase 'CREATE INDEX CONCURRENTLY' query 'CREATE INDEX CONCURRENTLY ON loaded (n, id)'
    stop_clients

    echo "sustained: $(rate_of "$ROOT/half") transfers a second, of a top rate of $(rate_of "$ROOT/top")"
    check 'the transfers kept their rate' yes "$([ "$(rate_of "$ROOT/half")" -ge $((rate * 9 / 10)) ] && echo yes)"
    check 'no client has ended early' '' "$(grep aborted "$ROOT/clients.log")"
    counts='SELECT (SELECT count(*) FROM transfer), count(*) FROM loaded'
    wanted=$(query "$counts")
    catch_up east west
    check 'the standby has all rows' "$wanted" "$(query "$counts")"
    remove_pair
}

# ---- switchovers ----

# Writes to whichever cluster accepts it, and records each acknowledged sequence value.
run_inserts() {
    while is_running; do
        for name in east west; do
            site "$name"
            yes 'INSERT INTO acknowledged DEFAULT VALUES RETURNING id;' | head -n 20 | sql "$(node_url 1)" >>"$ROOT/acknowledged"
        done
        sleep 0.05
    done
}
has_written() { [ "$(wc -l <"$ROOT/acknowledged")" -gt "$1" ]; }
switch_over() { # FROM TO
    catch_up "$1" "$2"
    began=$(milliseconds)
    must status standby promote --from "$(site_url "$1")"
    echo "switchover from $1 to $2: $(($(milliseconds) - began)) ms"
    eventually has_written "$(wc -l <"$ROOT/acknowledged")"
}
switchovers() {
    start_pair switch "${SITE_NODES:-3}"
    must status backup schedule "$DEST-back" --continuous --with-indexes --pace 100 --wait
    site east
    must query 'CREATE TABLE acknowledged (id bigserial)'
    : >"$ROOT/acknowledged"
    start_client run_inserts
    for _ in $(seq "$SWITCHES"); do
        switch_over east west
        switch_over west east
    done
    stop_clients
    query 'SELECT id FROM acknowledged' | sort >"$ROOT/stored"
    check 'lost writes' 0 "$(sort "$ROOT/acknowledged" | comm -23 - "$ROOT/stored" | wc -l)"
    check 'repeated sequence values' 0 "$(uniq -d "$ROOT/stored" | wc -l)"
    must status check
    echo "switchovers: $(wc -l <"$ROOT/acknowledged") acknowledged writes"
    remove_pair
}

[ $# -gt 0 ] || set -- disasters lag promotion cpu switchovers
start_object_store
for part in "$@"; do
    case $part in
    disasters) disasters ;;
    lag) lag ;;
    sustained) sustained ;;
    promotion) promotion ;;
    cpu) cpu ;;
    switchovers) switchovers ;;
    *) echo "standby.sh: there is no part \"$part\"" && exit 2 ;;
    esac
done
end_rounds
