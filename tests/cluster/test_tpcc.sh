#!/bin/sh
# Runs a fixed number of TPC-C transactions on two small warehouses through all three nodes at once.
# No transaction may fail, and the consistency conditions must hold through every node.
. "$(dirname "$0")/common.sh"
TPCC=tests/bench/tpcc WAREHOUSES=2 ITEMS=200 CUSTOMERS=12
. "$TPCC/lib.sh"

# pgbench comes only with PostgreSQL's server package, so its scripts are translated for psql.
translate() {
    sed -e 's/^\\set \([a-z_]*\) \(.*\)/SELECT \2 AS \1 \\gset/' \
        -e 's/^\\if \(.*\)/SELECT (\1)::boolean AS condition \\gset\n\\if :condition/' \
        -e 's/^\(SELECT .* AS \([a-z]*\)[, ].*\)\\aset/SELECT coalesce(max(\2), 0) AS \2 FROM (\1) q \\gset/' "$1"
}

# A client runs 15 transactions. It starts again if a change of leader has aborted one of them.
run_client() { # NODE NUMBER
    for _ in 1 2 3 4 5; do
        sql "$(node_url "$1")" -v VERBOSITY=verbose -v warehouses=$WAREHOUSES -v items=$ITEMS -v customers=$CUSTOMERS \
            -o /dev/null -c "SELECT setseed(0.$1$2)" -f "$DIR/client.psql" >"$DIR/client$1$2" 2>&1
        grep -q 'ERROR:  40001' "$DIR/client$1$2" || break
    done
}

start_cluster "$1"
tpcc_load "$(node_url 1)" || exit 1
sql "$(node_url 1)" -c 'CREATE FUNCTION random(low int, high int) RETURNS int LANGUAGE sql
    AS $$ SELECT low + floor(random() * (high - low + 1))::int $$' || exit 1
tpcc_write_scripts "$DIR"
for other in delivery order_status stock_level; do
    for transaction in new_order payment $other payment new_order; do translate "$DIR/$transaction.sql"; done
done >"$DIR/client.psql"
printf '%s\n' '\echo finished' >>"$DIR/client.psql"

clients=
for node in 1 2 3; do
    for number in 1 2; do
        run_client $node $number &
        clients="$clients $!"
    done
done
# shellcheck disable=SC2086 # there are several process ids
wait $clients

for node in 1 2 3; do
    check "transactions through node $node" "finished finished" "$(cat "$DIR/client$node"? | paste -sd ' ' -)"
    check "consistency through node $node" "" "$(tpcc_violations "$(node_url $node)")"
done
check "orders, payments and deliveries were committed" "t|t|t" "$(sql "$(node_url 1)" -c "
    SELECT (SELECT max(o_id) > $CUSTOMERS FROM orders), max(c_payment_cnt) > 1, max(c_delivery_cnt) > 0 FROM customer")"

sql "$(node_url 2)" -c "DELETE FROM order_line WHERE (ol_w_id, ol_d_id, ol_o_id, ol_number) = (1, 1, 1, 1)" \
    -c "UPDATE district SET d_ytd = d_ytd + 1 WHERE d_w_id = 2 AND d_id = 3"
check "the conditions find a lost order line and a wrong total" "1,4,6 and 7,9" \
    "$(tpcc_violations "$(node_url 3)" | cut -d: -f1 | paste -sd, -)"
end_rounds
