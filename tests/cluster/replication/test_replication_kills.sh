#!/bin/sh
# A PostgreSQL subscriber ends with the same rows as the cluster, although nodes are killed during
# writes, bulk loads, resharding, TRUNCATE and online rewrites.
#
#   KILLS         the number of kills (default 2)
#   SUBSCRIBERS   the URLs of further empty databases that subscribe, in PostgreSQL or Cairn
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
start_cluster "$1"
start_postgres 'fsync = off' "wal_retrieve_retry_interval = '200ms'" 'max_sync_workers_per_subscription = 1'
SUBSCRIBERS="$SOURCE ${SUBSCRIBERS:-}"
ports=$(for n in 1 2 3; do node_url "$n" | sed 's#.*:\([0-9]*\)/.*#\1#'; done | paste -sd, -)
ANY="host=127.0.0.1,127.0.0.1,127.0.0.1 port=$ports dbname=cairn"
run() { sql "$ANY user=cairn" -c "$1"; }
# The table `history` has no key, so a repeated change would show as much as a missing one.
SCHEMA='CREATE TABLE account (id int PRIMARY KEY, balance bigint); CREATE TABLE history (id int, amount int);
    CREATE TABLE bulk (id bigint PRIMARY KEY, body text)'
sum_of() { echo "(SELECT (count(*), sum(hashtextextended(t::text, 0))) FROM $1 t)"; }
CHECKSUM="SELECT $(sum_of account), $(sum_of history), $(sum_of bulk)"
run "$SCHEMA; INSERT INTO account SELECT g, 0 FROM generate_series(1, 1000) g;
    CREATE PUBLICATION everything FOR ALL TABLES;
    CREATE ROLE reader LOGIN REPLICATION PASSWORD 'secret' IN ROLE pg_read_all_data"
cat >"$DIR/transfer.sql" <<'END'
\set a random(1, 500)
\set amount random(1, 1000000)
BEGIN;
UPDATE account SET balance = balance - :amount WHERE id = :a;
UPDATE account SET balance = balance + :amount WHERE id = :a + 500;
INSERT INTO history VALUES (:a, :amount);
COMMIT;
END
touch "$DIR/writing"
writers=
for n in 1 2 3; do
    while [ -e "$DIR/writing" ]; do
        pgbench -n -T 1 -R 40 -f "$DIR/transfer.sql" "$(node_url "$n")" || sleep 0.2
    done >/dev/null 2>&1 &
    writers="$writers $!"
done
count=0
for url in $SUBSCRIBERS; do
    count=$((count + 1))
    sql "$url" -c "$SCHEMA" -c "CREATE SUBSCRIPTION s$count CONNECTION '$ANY user=reader password=secret' PUBLICATION everything" || exit 1
done
shows() { [ "$(sql "$1" -c "$2")" = "$3" ]; }
for url in $SUBSCRIBERS; do
    eventually shows "$url" "SELECT count(*) FROM pg_subscription_rel WHERE srsubstate = 'r'" 3
done

# Any of these statements may fail because of the kill.
disturb() {
    seq "${1}0000" "${1}2999" | sed "s/\$/\t$(printf '%0200d' "$1")/" | run 'COPY bulk FROM STDIN' && echo load
    run "ALTER TABLE account SET (tablets = $((2 + $1 % 4)))" && echo reshard
    [ $(($1 % 2)) = 0 ] && type=bigint || type=numeric
    run "ALTER TABLE account ALTER balance TYPE $type" && echo rewrite
    [ $(($1 % 3)) != 1 ] || { run "TRUNCATE bulk; INSERT INTO bulk VALUES ($1, 'after')" && echo truncate; }
    run "DELETE FROM bulk WHERE id % 17 = $1 % 17"
}
await_subscribers() {
    eventually run "INSERT INTO history VALUES (-$1, 0)"
    for url in $SUBSCRIBERS; do
        eventually shows "$url" "SELECT count(*) > 0 FROM history WHERE id = -$1" t
        check "whole transactions in round $1" 0 "$(sql "$url" -c 'SELECT sum(balance) FROM account')"
    done
}
for round in $(seq "${KILLS:-2}"); do
    # Every other kill hits the node of a sender.
    victim=$(run 'SELECT min(pid) / 10000000 FROM pg_stat_replication')
    [ $((round % 2)) = 1 ] && [ -n "$victim" ] || victim=$((1 + round % 3))
    disturb "$round" >>"$DIR/done" 2>/dev/null &
    disturber=$!
    sleep "0.$((round * 3 % 10))"
    kill_node "$victim"
    await_subscribers "$round"
    start_node "$victim"
    wait "$disturber"
    eventually status status
done
rm "$DIR/writing"
# shellcheck disable=SC2086
wait $writers
await_subscribers 0
for url in $SUBSCRIBERS; do
    check "the rows of $url" "$(run "$CHECKSUM")" "$(sql "$url" -c "$CHECKSUM")"
done
check 'transfers were committed' t "$(run 'SELECT count(*) > 0 FROM history WHERE id > 0')"
echo "${KILLS:-2} kills; $(sort "$DIR/done" | uniq -c | xargs); $(run "$CHECKSUM")"
end_rounds
