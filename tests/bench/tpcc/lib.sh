# shellcheck shell=sh
# lib.sh loads, runs and checks the TPC-C workload. The script that sources it sets TPCC to this
# folder, and WAREHOUSES, ITEMS and CUSTOMERS to the scale (see load.sql).

tpcc_psql() { # URL FILE
    psql -X -q -A -t -v ON_ERROR_STOP=1 -v warehouses="$WAREHOUSES" -v items="$ITEMS" \
        -v customers="$CUSTOMERS" -f "$TPCC/$2" "$1"
}
tpcc_load() { tpcc_psql "$1" load.sql; }
# Prints the violated consistency conditions or the error, and nothing if all is well.
tpcc_violations() { tpcc_psql "$1" check.sql 2>&1 || echo "the check did not finish"; }

# expand_repeats FILE prints a script for pgbench or psql. These have no loops, so the lines between
# "-- repeat N" and "-- end repeat" are copied N times, with the variable n counting from 1.
expand_repeats() {
    awk '/^-- repeat / { count = $3; body = ""; next }
         /^-- end repeat/ { for (n = 1; n <= count; n++) printf "\\set n %d\n%s", n, body; count = 0; next }
         count { body = body $0 "\n"; next }
         { print }' "$1"
}

# tpcc_write_scripts DIR writes the pgbench scripts.
tpcc_write_scripts() {
    TPCC_SCRIPTS=$1
    for transaction in new_order payment order_status delivery stock_level; do
        expand_repeats "$TPCC/$transaction.sql" >"$TPCC_SCRIPTS/$transaction.sql"
    done
}

# tpcc_pgbench ARGUMENT... runs the standard mix. A transaction that fails with a serialization
# failure or a deadlock is tried again.
tpcc_pgbench() {
    pgbench -n -D warehouses="$WAREHOUSES" -D items="$ITEMS" -D customers="$CUSTOMERS" --max-tries 20 \
        -f "$TPCC_SCRIPTS/new_order.sql@45" -f "$TPCC_SCRIPTS/payment.sql@43" \
        -f "$TPCC_SCRIPTS/order_status.sql@4" -f "$TPCC_SCRIPTS/delivery.sql@4" \
        -f "$TPCC_SCRIPTS/stock_level.sql@4" "$@"
}
