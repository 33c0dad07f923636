#!/bin/sh
# A request counts once towards tablet_load_max, however many rows it locks. The foreign key checks
# of one bulk load would otherwise hash the table that they reference.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/hot_table.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS="rebalance_delay = 500
tablet_load_max = 100
debug_optimizations = 'transaction_spill_bytes=32768'" start_cluster "$1"
tablets_of() { status tablet ls "$1" --plain | wc -l; }

for table in batched polled; do
    sql "$(node_url 1)" -c "CREATE TABLE $table (id int PRIMARY KEY)" \
        -c "INSERT INTO $table SELECT generate_series(1, 2000)" || exit 1
done
sql "$(node_url 1)" -c 'CREATE TABLE child (parent int REFERENCES batched)' || exit 1
eventually status rebalance status
follower=$(($(leader_of batched) % 3 + 1))
load='INSERT INTO child SELECT generate_series(1, 2000)'

# The polled table shows that the controller has had the time to decide.
is_polled_table_spread() {
    sql "$(node_url "$follower")" -c 'BEGIN' -c "$load" -c "$load" -c 'ROLLBACK' || exit 1
    read_often polled 'id = 1'
    read_often polled 'id = 2'
    [ "$(tablets_of polled)" = 3 ]
}
eventually is_polled_table_spread
check 'the referenced table stays' 1 "$(tablets_of batched)"
check 'the loaded table stays' 1 "$(tablets_of child)"
end_rounds
