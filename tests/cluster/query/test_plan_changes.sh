#!/bin/sh
# A statement goes back to its earlier plan when a new index misleads the planner. Plans can be
# pinned, both survive a restart, and the index advisor reads the recorded workload.
# One node compares CPU times, which other load does not disturb. NODES=3 also checks the sharing.
. "$(dirname "$0")/../support/common.sh"
# A budget would replace the slow plan before a trial could.
export NODES="${NODES:-1}" OPTIMIZATIONS="${OPTIMIZATIONS:-normal},plan_budget_us=off"
start_cluster "$1"
URL=$(node_url 1)
OTHER=$(node_url "$NODES")
code() { sql "$URL" -v VERBOSITY=sqlstate "$@" 2>&1 | tail -n 1; }
# The matching rows come last in the order of k, so an index on k leads to almost the whole table.
first_after() { echo "SELECT id FROM t WHERE v > $1 ORDER BY k LIMIT 1"; }
run() { for i in $(seq "$1"); do echo "$(first_after $((100000 + i)));"; done | sql "$URL" | tail -n 1; }
plan_has() { sql "$OTHER" -c "EXPLAIN $(first_after 100500)" | grep -q "$1"; }
shows() { eventually plan_has "$2"; check "$1" 0 $?; }
reverted() { sql "$OTHER" -c "SET ROLE ${2:-NONE}" -c "SELECT $1 FROM cairn_stat_plan_changes WHERE status = 'reverted'"; }
index_calls() { sql "$URL" -c "SELECT sum(calls) FROM cairn_stat_plans WHERE planid = '$slow'"; }

sql "$URL" -c 'CREATE TABLE t (id int PRIMARY KEY, k int, v int)' -c 'CREATE ROLE guest' \
    -c 'INSERT INTO t SELECT g * 7919 % 120000, g, g FROM generate_series(1, 120000) g' -c 'ANALYZE t'
answer=$(run 8)
sql "$URL" -c 'CREATE INDEX misleading ON t (k)'
shows 'the planner prefers the new index' misleading
check 'the answer stays' "$answer" "$(run 8)"
# On a fast machine, new values start with the earlier plan, so only repeated ones compare the two.
check 'also for repeated values' "$answer" "$(run 8)"
shows 'the statement goes back' 'Plan Choice: an earlier plan'
slow=$(reverted planid_before)
check 'the slow plan ran at most five times' 1 "$(($(index_calls) <= 5))"
check 'the view has no constants' "SELECT id FROM t WHERE v > \$1 ORDER BY k LIMIT \$2" "$(reverted query)"
check 'other roles see no text or ID' '<insufficient privilege>||' "$(reverted 'query, queryid, planid_after' guest)"

check 'pinning needs a superuser' 'ERROR:  42501' "$(code -c 'SET ROLE guest' -c "EXPLAIN (PIN) $(first_after 1)")"
check 'an unknown plan' 'ERROR:  42704' "$(code -c "EXPLAIN (PIN '7') $(first_after 1)")"
check 'a malformed plan ID' 'ERROR:  42601' "$(code -c "EXPLAIN (PIN 'x') $(first_after 1)")"
check 'nothing to unpin' 'ERROR:  42704' "$(code -c "EXPLAIN (UNPIN) $(first_after 1)")"
calls=$(index_calls)
sql "$URL" -c "$(first_after 100001)" -c "EXPLAIN (PIN '$slow') $(first_after 1)" -c "$(first_after 100001)" >/dev/null
check 'a pin replaces a cached plan' $((calls + 1)) "$(index_calls)"
shows 'the pin applies to other sessions' 'Plan Choice: pinned'
join='SELECT sum(b.v) FROM t a JOIN t b ON b.id = a.v WHERE a.id <'
method() { sql "$URL" -c "EXPLAIN $1" | grep -o '[A-Za-z]* Join'; }
check 'a join method is pinned for all constants' 'Hash Join, Lookup Join, Lookup Join' \
    "$(method "$join 110000"), $(method "(PIN) $join 3"), $(method "$join 110000")"
check 'a new pin replaces it' 'Hash Join, Hash Join' "$(method "(PIN) $join 110000"), $(method "$join 3")"
pinned=$(sql "$URL" -c "SELECT planid_after FROM cairn_stat_plan_changes WHERE query LIKE '%sum(b.v)%'")
check 'a pinned plan is found by its ID' 'Hash Join' "$(method "(PIN '$pinned') $join 3")"

stop_node "$NODES"
start_node "$NODES"
wait_healthy
shows 'the pin survives a restart' 'Plan Choice: pinned'
sql "$URL" -c "EXPLAIN (UNPIN) $(first_after 1)" >/dev/null
shows 'and so does the decision' 'Plan Choice: an earlier plan'
sql "$URL" -c "EXPLAIN (PIN '$slow') $(first_after 1)" -c 'DROP INDEX misleading' >/dev/null
shows 'an impossible pin is reported' 'the pinned plan is not possible'
check 'and the statement still runs' "$answer" "$(run 8)"
check 'with one warning' 1 "$(grep -c plan_pin_ignored "$(node_store 1).log")"

sql "$URL" -c 'SELECT pg_stat_reset(), pg_stat_statements_reset()' -c 'SELECT k FROM t WHERE v = 5' \
    -c 'UPDATE t SET k = 0 WHERE id < 100' >/dev/null
check 'advice from the recorded workload counts writes' 1 \
    "$(status index advise </dev/null | grep -c 'CREATE INDEX ON public.t (v); -- statements: 1, .* writes: +0.800 ms')"
for query in 'SELECT k FROM t WHERE v = 5 OR v = 6' 'SELECT max(v) FROM t'; do
    check "advice for $query" 1 "$(sql "$URL" -c "EXPLAIN (ADVISE) $query" | grep -c 'CREATE INDEX ON public.t (v)')"
done
check 'a refused statement is named' 1 "$(echo 'SELECT 1; COMMIT;' | status index advise 2>&1 | grep -c '^ *COMMIT')"

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
