#!/bin/sh
# Runs a fixed number of TPC-C transactions on two small warehouses through all three nodes at once.
# Only a change of leader may fail a transaction, and the consistency conditions must hold through
# every node.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/workloads.sh"

# A client runs 15 transactions. It starts again if a change of leader has aborted one of them.
run_client() { # NODE NUMBER
    until note_leaders; run_tpcc "$1" "$1$2" >"$DIR/client$1$2" 2>&1; do
        abort=$(grep 'ERROR:  40001' "$DIR/client$1$2") && may_retry "$abort" || break
    done
}

start_cluster "$1"
prepare_tpcc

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
    check "transactions through node $node" "30 finished" "$(cat "$DIR/client$node"? | uniq -c | sed 's/^ *//')"
    check "consistency through node $node" "" "$(tpcc_violations "$(node_url $node)")"
done
check "orders, payments and deliveries were committed" "t|t|t" "$(sql "$(node_url 1)" -c "
    SELECT (SELECT max(o_id) > $CUSTOMERS FROM orders), max(c_payment_cnt) > 1, max(c_delivery_cnt) > 0 FROM customer")"

sql "$(node_url 2)" -c "DELETE FROM order_line WHERE (ol_w_id, ol_d_id, ol_o_id, ol_number) = (1, 1, 1, 1)" \
    -c "UPDATE district SET d_ytd = d_ytd + 1 WHERE d_w_id = 2 AND d_id = 3"
check "the conditions find a lost order line and a wrong total" "1,4,6 and 7,9" \
    "$(tpcc_violations "$(node_url 3)" | cut -d: -f1 | paste -sd, -)"
end_rounds
