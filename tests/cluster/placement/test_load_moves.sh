#!/bin/sh
# Six nodes relieve the leader of a busy database. They first move the tenants' schemas, and then
# shard two tables by the key that transactions share. No transaction fails meanwhile.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},sustained_load_seconds=eager
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 NODES=6 SETTINGS='rebalance_delay = 100
rebalance_cpu_percent = 1' start_cluster "$1"
A=$(node_url 1)
tenants='1 2 3 4 5 6 7 8'
groups_of() { for table; do status tablet ls "$table" --plain; done | cut -f 4 | paste -sd ' '; }
count_groups() { groups_of "$@" | tr ' ' '\n' | sort -u | wc -l; }
count_logged() { cat "$DIR"/nodes/*.log | grep -c "$1"; }

# create SCHEMA SUFFIX TENANTS creates two tables without a foreign key.
create() {
    sql "$A" -c "CREATE SCHEMA $1" \
        -c "CREATE TABLE $1.account$2 (tenant int, id int, balance bigint, PRIMARY KEY (tenant, id))" \
        -c "CREATE TABLE $1.entry$2 (owner bigint, id uuid, amount int, PRIMARY KEY (owner, id))" \
        -c "INSERT INTO $1.account$2 SELECT t, i, 0 FROM generate_series(1, $3) t, generate_series(1, 2000) i" || exit 1
}
# run_until SCHEMA SUFFIX TENANTS COMMAND... makes transfers through all nodes until the command
# succeeds. The filter is evaluated at the leader, which is therefore much busier than the others.
run_until() {
    cat >"$DIR/script" <<SCRIPT
\\set s random(1, 8)
\\set t random(1, $3)
\\set i random(1, 2000)
BEGIN;
SELECT id FROM $1.account$2 WHERE tenant = :t AND balance < 0;
UPDATE $1.account$2 SET balance = balance + 1 WHERE tenant = :t AND id = :i;
INSERT INTO $1.entry$2 VALUES (:t, gen_random_uuid(), 1);
END;
SCRIPT
    shift 3
    clients=
    for n in 1 2 3 4 5 6; do
        pgbench -n -R 40 -T 600 -f "$DIR/script" "$(node_url $n)" >"$DIR/client$n" 2>&1 &
        clients="$clients $!"
    done
    STARTED="$STARTED $clients"
    eventually "$@"
    for pid in $clients; do kill -ALRM "$pid" && wait "$pid"; done # This ends pgbench as its time limit would.
    check 'no transaction failed' 6 "$(cat "$DIR"/client? | grep -c 'number of failed transactions: 0 ')"
    check 'no client was aborted' 0 "$(cat "$DIR"/client? | grep -ci 'error')"
}
# A further plan may be under way, between the copies of two tables.
are_together() { [ "$(groups_of "account$1")" = "$(groups_of "entry$1")" ]; }
is_consistent() { sql "$A" -c "SELECT (SELECT sum(balance) FROM $1.account$2) = (SELECT sum(amount) FROM $1.entry$2)"; }

for t in $tenants; do create "s$t" "$t" 1; done
create common '' 12
eventually status rebalance status

# The plan is shown until all its steps have ended. If that takes less than one poll, a later plan
# must show the CPU time.
has_moved() {
    sleep 0.4
    count_logged "tables_moved.*$1" >"$DIR/count"
    status rebalance plan >"$DIR/plan"
    cat "$DIR/plan" >>"$DIR/plans"
    [ "$(cat "$DIR/count")" -gt 0 ] && ! grep -q 'being moved' "$DIR/plan" &&
        grep -q '^  node 6 uses [0-9]*% of what it can get' "$DIR/plans"
}
run_until 's:s' ':s' 1 has_moved 'move cairn\.s.*% busy'
[ "$(count_groups account1 account2 account3 account4 account5 account6 account7 account8)" -ge 2 ]
round_is 'the schemas are spread' $?
for t in $tenants; do
    eventually are_together "$t"
    check "the sums in schema $t" t "$(is_consistent "s$t" "$t")"
done

# Slow transactions that always overlap, as on an overloaded node, must not starve the copy.
printf '%s\n' '\set ms random(600, 1000)' 'BEGIN;' 'SELECT FROM common.account WHERE tenant = 1 AND id = 1;' \
    '\sleep :ms ms' 'END;' >"$DIR/slow"
pgbench -n -c 20 -T 600 -f "$DIR/slow" "$A" >"$DIR/slow_clients" 2>&1 &
LOAD_PID=$!
run_until common '' 12 has_moved 'shard cairn\.common.* and 1 related table into 12 tablets'
kill -ALRM "$LOAD_PID" && wait "$LOAD_PID"
round_is 'no slow client was aborted' $?
LOAD_PID=
check 'no slow transaction failed' 1 "$(grep -c 'number of failed transactions: 0 ' "$DIR/slow_clients")"
eventually are_together ''
check 'the sums in the sharded tables' t "$(is_consistent common '')"
check 'their family is inferred' 2 "$(sql "$A" -c 'SELECT count(*) FROM cairn_colocated_tables WHERE inferred')"
end_rounds
