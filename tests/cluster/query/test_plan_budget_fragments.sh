#!/bin/sh
# The work of fragments counts toward a query's budget, on whichever node they run. The budget is a
# millisecond here, and the slow plans take about 100 times as long.
. "$(dirname "$0")/../support/common.sh"
export CORES=2 OPTIMIZATIONS=plan_budget_us=eager,plan_budget_percent=0,lookup_join_switch=off
start_cluster "$1"
q() { sql "$(node_url "${2:-1}")" -c "$1" 2>&1; }
has() { q "$2" "$3" | grep -c "$1"; }

for tablets in 1 6; do
    for node in 1 2 3; do
        # Nothing has been learned about a new table. All of its rows pass, but few are expected to.
        table=t_${tablets}_$node
        q "CREATE TABLE $table (id int PRIMARY KEY, a int, b int) WITH (tablets = $tablets);
           INSERT INTO $table SELECT g, g, g * 7919 % 90000 + 1 FROM generate_series(1, 90000) g"
        q "VACUUM ANALYZE $table"
        query="SELECT count(*), sum(y.a) FROM $table x JOIN $table y ON y.id = x.b
               WHERE x.a - x.id = 0 AND length((x.a + 100000)::text) = 6"
        what="$tablets tablets through node $node"
        check "$what: a fragment looks the rows up" 'Gather Lookup' \
            "$(q "EXPLAIN $query" "$node" | grep -o 'Gather\|Lookup Join' | cut -d ' ' -f 1 | xargs)"
        check "$what: the answer" '90000|4050045000' "$(q "$query" "$node")"
        check "$what: it was rescued" 1 \
            "$(has rescued "SELECT status FROM cairn_stat_plan_changes WHERE query LIKE '%$table%'" "$node")"
    done
done

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
