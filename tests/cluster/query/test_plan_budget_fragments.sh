#!/bin/sh
# The work of fragments counts toward a query's budget, on whichever node they run. The budget is a
# millisecond here. A query is restarted only if that pays, so the slow plans must be far from the
# break-even point: they make three lookups for each row, where a small hash table would do.
. "$(dirname "$0")/../support/common.sh"
export CORES=2 OPTIMIZATIONS=plan_budget_us=eager,plan_budget_percent=0,lookup_join_switch=off
start_cluster "$1"
has() { q "$2" "$3" | grep -c "$1"; }

for tablets in 1 6; do
    for node in 1 2 3; do
        # Nothing has been learned about a new table. All of its rows pass, but few are expected to.
        table=t_${tablets}_$node
        q "CREATE TABLE $table (id int PRIMARY KEY, a int, b int) WITH (tablets = $tablets);
           INSERT INTO $table SELECT g, g, g * 7919 % 6000 + 1 FROM generate_series(1, 180000) g;
           CREATE TABLE ${table}_small (LIKE $table INCLUDING ALL) WITH (tablets = $tablets);
           INSERT INTO ${table}_small SELECT * FROM $table WHERE id <= 6000"
        q "VACUUM ANALYZE $table, ${table}_small"
        query="SELECT count(*), sum(w.a) FROM $table x JOIN ${table}_small y ON y.id = x.b
               JOIN ${table}_small z ON z.id = y.b JOIN ${table}_small w ON w.id = z.b
               WHERE x.a - x.id = 0 AND length((x.a + 100000)::text) = 6"
        what="$tablets tablets through node $node"
        check "$what: a fragment looks the rows up" 'Gather Lookup Lookup Lookup' \
            "$(q "EXPLAIN $query" "$node" | grep -o 'Gather\|Lookup Join' | cut -d ' ' -f 1 | xargs)"
        check "$what: the answer" '180000|540090000' "$(q "$query" "$node")"
        check "$what: it was rescued" 1 \
            "$(has rescued "SELECT status FROM cairn_stat_plan_changes WHERE query LIKE '%$table%'" "$node")"
    done
done

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
