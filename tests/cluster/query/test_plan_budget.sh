#!/bin/sh
# A query that overruns its predicted time is planned again within the same execution. The budget is
# a millisecond here, and the slow plans take about 50 times as long.
. "$(dirname "$0")/../support/common.sh"
# A lookup join that hashes its table would let them finish between two reviews on a fast machine.
export NODES=1 CORES=2 OPTIMIZATIONS=plan_budget_us=eager,plan_budget_percent=0,lookup_join_switch=off
start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1" 2>&1 | xargs; }
has() { sql "$(node_url 1)" -c "$2" | grep -c "$1"; }
rescues() { q "SELECT count(*) FROM cairn_stat_plan_changes WHERE status = 'rescued'"; }
# The planner expects a third of the rows to be late, and so follows the index on `sent`. Each
# column list and each form of the condition is a new statement for it.
late() { echo "SELECT ${2:-sent} FROM parcels WHERE $1 ORDER BY sent LIMIT 10"; }

q 'CREATE TABLE parcels (id int PRIMARY KEY, sent int, promised int, arrived int); CREATE SEQUENCE s;
   INSERT INTO parcels SELECT i * 7919 % 90000, i, i + 5, i + 2 + 9 * (i IN (7, 60000, 90000))::int
   FROM generate_series(1, 90000) i' >/dev/null
q 'CREATE INDEX ON parcels (sent)' >/dev/null
q 'VACUUM ANALYZE parcels' >/dev/null
LATE='7 60000 90000'
FIRST=$(late 'arrived > promised')

check 'the formulas bet on the index' 1 "$(has parcels_sent_idx "EXPLAIN $FIRST")"
check 'they have no budget' "$LATE 0" "$(q "SET cost_model = analytic; $FIRST") $(rescues)"
check 'a buffered row is sent once' "$LATE 1" "$(q "$FIRST") $(rescues)"
check 'the next execution needs no rescue' "$LATE 1" "$(q "$FIRST") $(rescues)"
check 'EXPLAIN has what was learned' 1 "$(has 'Seq Scan on parcels .* rows=3 ' "EXPLAIN $FIRST")"
check 'the rescue is logged' 1 "$(grep -c plan_rescued "$(node_store 1).log")"
check 'EXPLAIN ANALYZE tells when and why' 3 \
    "$(has '^Planned Again: after \|^  Cause: Filter.*estimated rows=30000\|^Predicted Time' \
        "EXPLAIN ANALYZE $(late 'arrived + 1 > promised' id)")"
check 'a restart sees the writes of its transaction' '7 90000 3' \
    "$(q "BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM parcels WHERE sent = 60000;
          $(late 'arrived - 1 > promised')") $(rescues)"
check 'parameters keep their values' "$LATE 4" \
    "$(q "PREPARE p (int) AS $(late "arrived - promised > \$1"); EXECUTE p (2)") $(rescues)"
check 'a volatile query never restarts' '1 2 3 4' \
    "$(q "$(late 'arrived * 2 > promised * 2' "nextval('s')")") $(rescues)"
PINNED=$(late 'arrived * 3 > promised * 3')
q "EXPLAIN (PIN) $PINNED" >/dev/null
check 'a pinned plan stays' "$LATE 4" "$(q "$PINNED") $(rescues)"

# predicted ROWS [TAIL] prints the predicted microseconds of a query whose subquery reads the whole table.
predicted() {
    sql "$(node_url 1)" -c "SET cost_model = analytic; EXPLAIN ANALYZE SELECT FROM parcels o WHERE id < $1
        AND (id = 0 OR (SELECT count(*) FROM parcels WHERE promised < arrived + o.id + 9) > 0) ${2:-}" |
        awk '/^Predicted Time/ { print int(1000 * $3) }'
}
check 'a subplan counts as often as it runs' 1 "$(($(predicted 40) > 10 * $(predicted 2)))"
check 'which is rarely below a LIMIT' 1 "$(($(predicted 400 'LIMIT 1') < $(predicted 40)))"

q 'CREATE ROLE tenant; GRANT SELECT ON parcels TO tenant; ALTER TABLE parcels ENABLE ROW LEVEL SECURITY;
   CREATE POLICY own ON parcels USING (sent <> 60000)' >/dev/null
HIDDEN=$(late 'promised < arrived')
check 'a query under row security is rescued' '7 90000 5' "$(q "SET ROLE tenant; $HIDDEN") $(rescues)"
check 'and needs no rescue next time' '7 90000 5' "$(q "SET ROLE tenant; $HIDDEN") $(rescues)"
check 'but its row counts are forgotten' 1 "$(has 'Seq Scan on parcels .* rows=30000 ' "SET ROLE tenant; EXPLAIN $HIDDEN")"

cursor() { echo "DECLARE c $1 FOR SELECT sent FROM parcels WHERE $2 ORDER BY sent LIMIT 10"; }
check 'a cursor is rescued, and keeps its snapshot' "$LATE 6" \
    "$(q "BEGIN; $(cursor CURSOR 'arrived > promised + 1'); DELETE FROM parcels WHERE sent = 60000; FETCH ALL c") $(rescues)"
check 'so is one that outlives its transaction' "$LATE 7" \
    "$(sql "$(node_url 1)" -c "$(cursor 'NO SCROLL CURSOR WITH HOLD' 'arrived > 1 + promised')" -c 'FETCH ALL c' | xargs) $(rescues)"
check 'but none after a setting has changed' "$LATE 7" \
    "$(q "BEGIN; $(cursor CURSOR 'arrived >= promised + 1'); SET search_path = pg_catalog; FETCH ALL c") $(rescues)"

stop_cluster
OPTIMIZATIONS=plan_budget_us=off,learning_table_rows=1000,plan_trial_rows=off start_cluster "$BUILD"
check 'rescues survive a restart' 7 "$(rescues)"
estimate() { sql "$(node_url 1)" -c "EXPLAIN $1" | sed -n '1s/.* rows=\([0-9]*\).*/\1/p'; }
RARE='SELECT sent FROM parcels WHERE arrived * 4 > promised * 4'
q "$RARE LIMIT 10" >/dev/null
check 'a LIMIT that is not reached teaches exact counts' 3 "$(estimate "$RARE")"
ALL='SELECT sent FROM parcels WHERE promised - sent = 5'
before=$(estimate "$ALL")
check 'a statement is canceled' 1 "$(q "SELECT count(CASE WHEN sent % 30000 = 0 THEN
    pg_cancel_backend(pg_backend_pid())::text || pg_sleep(600) END) FROM ($ALL) s" | grep -c 'canceling statement')"
check 'and teaches its rows so far' 1 "$((before < 1000 && $(estimate "$ALL") > 1000))"

stop_cluster
OPTIMIZATIONS=plan_budget_retry=retry start_cluster "$BUILD"
retries() { curl -s "http://$(node_http 1)/metrics" | awk '/^cairn_sql_retries/ { n += $2 } END { print n + 0 }'; }
before=$(retries)
check 'a forced restart keeps the answer' 89995 \
    "$(q 'SET max_parallel_workers_per_gather = 0; SELECT count(*) FROM parcels a JOIN parcels b ON b.sent = a.promised')"
check 'and has happened' 1 "$(($(retries) >= before + 2))"
check 'a prepared statement keeps the value of a literal that reads the clock' t \
    "$(sql "$(node_url 1)" -c 'SET max_parallel_workers_per_gather = 0' -c "PREPARE p AS
        SELECT 'now'::timestamptz < now() AND count(*) > 0 FROM parcels a JOIN parcels b ON b.sent = a.promised" \
        -c 'EXECUTE p')"

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
