#!/bin/sh
# share.sh SECONDS DAY chooses tests that take about SECONDS on two cores, and prints their names. Each
# line of its input describes a test:
#
#   NAME KIND ELAPSED_SECONDS CPU_SECONDS RANK
#
# The rank is 1 if the test itself has changed, 2 if its subsystem has, and otherwise 3. Tests of rank 1
# may use half of the time, and with those of rank 2 three quarters. Any test may use the rest. The
# order within a rank depends only on the names and on DAY, so another attempt cannot avoid a failure.
set -eu
while read -r name facts; do
    echo "$(echo "$2 $name" | sha256sum | cut -c 1-16) $name $facts"
done | LC_ALL=C sort | awk -v budget="$1" '
    # About four tests wait at the same time, and two compute.
    function cost_of(kind, elapsed, cpu) {
        if (kind == "alone")
            return elapsed
        return kind == "background" || cpu / 2 > elapsed / 4 ? cpu / 2 : elapsed / 4
    }
    function choose(rank_max, limit,    i) {
        for (i = 1; i <= NR; i++) {
            if (i in chosen || rank[i] > rank_max || elapsed[i] > budget || used + cost[i] > limit)
                continue
            chosen[i]
            used += cost[i]
            print name[i]
        }
    }
    { name[NR] = $2; elapsed[NR] = $4; cost[NR] = cost_of($3, $4, $5); rank[NR] = $6 }
    END { choose(1, budget / 2); choose(2, budget * 3 / 4); choose(3, budget) }'
