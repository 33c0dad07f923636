#!/bin/sh
# Sessions read a group of another core without messages to that core, and see what it would show
# them (transactions.md, R24 to R26).
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
: "${CORES:=4}" "${TRANSACTIONS:=200}"
CLIENTS=16
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE account (id int PRIMARY KEY, balance int, version int)' \
    -c 'CREATE INDEX ON account (version)' \
    -c 'INSERT INTO account SELECT g, 0, 0 FROM generate_series(0, 999) g' -c 'VACUUM ANALYZE account' || exit 1
leader=$(leader_of account)

messages() { metric_sum "$leader" core_messages_total; }
# run NODE SCRIPT... runs the scripts with pgbench, and fails if one of their statements does.
run() {
    url=$(node_url "$1") && shift
    for name; do shift && set -- "$@" -f "$DIR/$name.sql"; done
    pgbench -n -M prepared -c $CLIENTS -t "$TRANSACTIONS" --max-tries=100 "$@" "$url" >>"$DIR/pgbench" 2>&1
}

# ---- messages ----
echo '\set id random(0, 999)
SELECT balance FROM account WHERE id = :id' >"$DIR/select.sql"
before=$(messages)
run "$leader" select
round_is 'reads by key' $?
check 'a read by key takes less than one message' 0 $((($(messages) - before) / (CLIENTS * TRANSACTIONS)))

# ---- answers ----
# Accounts 2n and 2n + 1 always add up to 0. Each client has a further account above 900 to itself.
pair='\set id 2 * random(0, 7)'
cat >"$DIR/transfer.sql" <<END
$pair
BEGIN;
UPDATE account SET balance = balance + 1 WHERE id = :id RETURNING balance AS written \\gset
SELECT 1 / (balance = :written)::int FROM account WHERE id = :id;
UPDATE account SET balance = balance - 1 WHERE id = :id + 1;
SELECT 1 / (sum(balance) = 0)::int FROM account WHERE id BETWEEN :id AND :id + 1;
COMMIT;
END
cat >"$DIR/audit.sql" <<END
$pair
SELECT 1 / (sum(balance) = 0)::int FROM account WHERE id IN (:id, :id + 1);
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT balance AS first FROM account WHERE id = :id \\gset
SELECT 1 / (balance + :first = 0)::int FROM account WHERE id = :id + 1;
SELECT 1 / (balance = :first)::int FROM account WHERE id = :id;
COMMIT;
END
cat >"$DIR/own.sql" <<'END'
\set id 900 + :client_id
BEGIN;
UPDATE account SET version = version + 1 WHERE id = :id RETURNING version AS written \gset
SELECT 1 / count(*) FROM account WHERE version = :written AND id + 0 = :id;
COMMIT;
SELECT 1 / (version = :written)::int FROM account WHERE id = :id;
END
# VACUUM replaces the memtables and files that the readers have been given.
while [ ! -e "$DIR/done" ] && sql "$(node_url "$leader")" -c 'VACUUM account'; do sleep 0.05; done &
LOAD_PID=$!
run $((leader % 3 + 1)) audit &
remote=$!
run "$leader" transfer audit own
round_is 'reads beside writes at the leader' $?
wait $remote
round_is 'reads through another node' $?
touch "$DIR/done"
wait $LOAD_PID
LOAD_PID=
# shellcheck disable=SC2154 # common.sh counts the failures.
[ "$failed" -eq 0 ] || cat "$DIR/pgbench"
end_rounds
