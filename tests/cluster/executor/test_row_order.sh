#!/bin/sh
# A small table returns its rows in the same order whether or not it is sharded.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE keyed (n int PRIMARY KEY) WITH (tablets = 6)' \
    -c 'CREATE TABLE keyless (n int) WITH (tablets = 6)' \
    -c 'INSERT INTO keyed SELECT generate_series(1, 12)' -c 'INSERT INTO keyless TABLE keyed' || exit 1
rows() { sql "$(node_url "$node")" -c "$1" | xargs; }
for node in 1 2 3; do
    for table in keyed keyless; do
        check "$table through node $node" "$(seq -s ' ' 12)" "$(rows "TABLE $table")"
        check 'with a filter and a limit' '2 4 6' "$(rows "SELECT n FROM $table WHERE n % 2 = 0 LIMIT 3")"
        check 'in COPY' "$(seq -s ' ' 12)" "$(rows "COPY $table TO STDOUT")"
    done
    check 'with uncommitted rows' "{$(seq -s , 14)}" "$(rows 'BEGIN; INSERT INTO keyed VALUES (13), (14);
        SELECT array_agg(n) FROM keyed; ROLLBACK')"
done
check 'a large table is not merged' f "$(rows 'INSERT INTO keyed SELECT generate_series(13, 5000);
    SELECT ARRAY(TABLE keyed) = ARRAY(SELECT generate_series(1, 5000))')"
end_rounds
