# shellcheck shell=sh
# workloads.sh runs three workloads through all three nodes at once, and checks them at the end:
# TPC-C, calls of nextval, and appends to lists (lists.c). The clients reconnect after a failure.
# Source it after common.sh.
#
#   prepare_tpcc        loads two small warehouses, and writes 15 transactions to $DIR/client.psql
#   run_tpcc NODE SEED  runs those transactions, and prints a line after each
#   start_workloads     creates the tables and starts the clients; TABLETS applies to the lists
#   await_progress      waits until each workload has done some more work
#   check_workloads     stops the clients and checks the results; all nodes must be running
#   start_lists, check_lists   start and check only the appends to lists
TPCC=tests/bench/tpcc WAREHOUSES=2 ITEMS=200 CUSTOMERS=12
. "$TPCC/lib.sh"

# pgbench comes only with PostgreSQL's server package, so its scripts are translated for psql.
translate() {
    sed -e 's/^\\set \([a-z_]*\) \(.*\)/SELECT \2 AS \1 \\gset/' \
        -e 's/^\\if \(.*\)/SELECT (\1)::boolean AS condition \\gset\n\\if :condition/' \
        -e 's/^\(SELECT .* AS \([a-z]*\)[, ].*\)\\aset/SELECT coalesce(max(\2), 0) AS \2 FROM (\1) q \\gset/' "$1"
}

prepare_tpcc() {
    tpcc_load "$(node_url 1)" || exit 1
    sql "$(node_url 1)" -c 'CREATE FUNCTION random(low int, high int) RETURNS int LANGUAGE sql
        AS $$ SELECT low + floor(random() * (high - low + 1))::int $$' || exit 1
    tpcc_write_scripts "$DIR"
    for other in delivery order_status stock_level; do
        for transaction in new_order payment $other payment new_order; do
            translate "$DIR/$transaction.sql"
            printf '%s\n' '\echo finished'
        done
    done >"$DIR/client.psql"
}

run_tpcc() {
    sql "$(node_url "$1")" -v VERBOSITY=verbose -v warehouses=$WAREHOUSES -v items=$ITEMS -v customers=$CUSTOMERS \
        -o /dev/null -c "SELECT setseed(0.$2)" -f "$DIR/client.psql"
}

draw_values() { # NODE
    yes "SELECT nextval('plain'), nextval('cached'), pg_sleep(0.005);" | head -n 100 |
        sql "$(node_url "$1")" -v VERBOSITY=verbose
}

# repeat_client FUNCTION NODE runs in the background, with its output in the file FUNCTION.NODE.
repeat_client() {
    trap - EXIT
    runs=0
    while [ -d "$DIR" ] && [ ! -e "$DIR/stop" ]; do
        runs=$((runs + 1))
        "$1" "$2" "$runs$2" >>"$DIR/$1.$2" 2>>"$DIR/errors" || sleep 0.2
    done
}

start_lists() {
    : >"$DIR/lists"
    # shellcheck disable=SC2046 # there are three ports
    "$BUILD/tests/cluster/lists" "$DIR/stop" "${TABLETS:-3}" \
        $(for n in 1 2 3; do node_url $n | sed 's#.*:\([0-9]*\)/.*#\1#'; done) >>"$DIR/lists" 2>&1 &
    LISTS_PID=$!
    STARTED="$STARTED $!"
    eventually grep -q '^ready' "$DIR/lists"
}

check_lists() {
    touch "$DIR/stop"
    wait "$LISTS_PID"
    lists_status=$?
    round_is "$(tail -n 1 "$DIR/lists")" $lists_status
}

start_workloads() {
    prepare_tpcc
    sql "$(node_url 1)" -c 'CREATE SEQUENCE plain' -c 'CREATE SEQUENCE cached CACHE 7' || exit 1
    start_lists
    CLIENT_PIDS=
    for n in 1 2 3; do
        for client in run_tpcc draw_values; do
            : >"$DIR/$client.$n"
            repeat_client $client $n &
            CLIENT_PIDS="$CLIENT_PIDS $!"
        done
    done
}

count_lines() { cat "$DIR/$1"* | wc -l; }
has_lines() { [ "$(count_lines "$1")" -ge "$2" ] || { tail -n 3 "$DIR/errors" "$DIR/lists"; false; }; }
await_progress() {
    set -- $(($(count_lines run_tpcc) + 8)) $(($(count_lines draw_values) + 100)) $(($(count_lines lists) + 2))
    eventually has_lines run_tpcc "$1"
    eventually has_lines draw_values "$2"
    eventually has_lines lists "$3"
}

repeated_values() { cut -d '|' -f "$1" "$DIR"/draw_values.? | sort -n | uniq -d | head -n 5; }
check_workloads() {
    touch "$DIR/stop"
    # shellcheck disable=SC2086 # there are several process ids
    wait $CLIENT_PIDS
    check_lists
    echo "$(count_lines run_tpcc) TPC-C transactions, $(count_lines draw_values) values of each sequence"
    for n in 1 2 3; do
        check_silent "TPC-C's consistency through node $n" tpcc_violations "$(node_url $n)"
        check "the order of the values through node $n" '' "$(cut -d '|' -f 1 "$DIR/draw_values.$n" | sort -n -c 2>&1)"
    done
    check 'repeated values' '' "$(repeated_values 1)"
    check 'repeated values with CACHE' '' "$(repeated_values 2)"
    check 'errors that no fault explains' '' "$(grep -E 'ERROR:|gset' "$DIR/errors" |
        grep -vE 'ERROR:  (40001|40003|40P01|57P01|57P03|58000)' | head -n 5)"
}
