#!/bin/sh
# A table is spread for its requests even if they all come from its leader's node, unless its
# transactions use several keys.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS='rebalance_delay = 500
tablet_load_max = 20' start_cluster "$1"
tablets_of() { status tablet ls "$1" --plain | wc -l; }
count_elections() { cat "$DIR"/nodes/*.log | grep -c 'group_leads group=2 '; }

for table in single several; do
    sql "$(node_url 1)" -c "CREATE TABLE $table (id int PRIMARY KEY, n int)" \
        -c "INSERT INTO $table SELECT i, 0 FROM generate_series(1, 10) i" || exit 1
done
eventually status rebalance status
elections=$(count_elections)
leader=$(leader_of several)
is_spread() {
    yes 'SELECT n FROM single WHERE id = 1; SELECT n FROM several WHERE id IN (1, 2);' | head -n 100 |
        sql "$(node_url "$leader")" >/dev/null
    [ "$(tablets_of single)" = 3 ]
}
eventually is_spread
check 'its rows' 55 "$(sql "$(node_url 2)" -c 'SELECT sum(id) FROM single')"
# After a change of leader, the requests are no longer local.
[ "$(count_elections)" != "$elections" ] || check 'the other table stays' 1 "$(tablets_of several)"
end_rounds
