#!/bin/sh
# The planner learns row counts from executions, applies them to other statements, shares them
# between nodes, keeps them across a restart, and hides them from roles that may not read the rows.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
export OPTIMIZATIONS=learning_table_rows=1000,learning_warmup_rows=1,learning_execution_rows=1,plan_trial_rows=off
start_cluster "$1"
URL=$(node_url 1)
run() { sql "$URL" -c "$1" >/dev/null; }
# estimate QUERY [SETUP [NODE]] prints the estimated rows.
estimate() {
    sql "$(node_url "${3:-1}")" -c "${2:-RESET ROLE}" -c "EXPLAIN $1" | sed -n '1s/.* rows=\([0-9]*\).*/\1/p'
}
# near ROWS QUERY [SETUP [NODE]] succeeds if the estimate is within a factor of 1.5.
near() {
    wanted=$1
    shift
    rows=$(estimate "$@")
    [ $((3 * ${rows:-0})) -gt $((2 * wanted)) ] && [ $((2 * rows)) -lt $((3 * wanted)) ]
}
is_near() { if near "$@"; then echo yes; else echo "no: $rows"; fi; }
marks() { sql "$URL" -c "${2:-RESET ROLE}" -c "EXPLAIN $1" | grep -c 'Learned Rows'; }

run 'CREATE TABLE kinds (id int PRIMARY KEY, area int); CREATE TABLE facts (id int PRIMARY KEY, kind int, area int, a int, b int)'
FILL='INSERT INTO facts SELECT g, g % 500, g % 20, g, g FROM generate_series(1, 10000) g'
run "INSERT INTO kinds SELECT g, g % 20 FROM generate_series(0, 499) g; $FILL"
run 'CREATE ROLE reader; GRANT SELECT ON facts, kinds TO reader'
run ANALYZE
EQUAL='SELECT id FROM facts WHERE a - b = 0'
ANALYTIC='SET cost_model = analytic'
joined() { echo "SELECT f.id FROM facts f JOIN kinds k ON k.id = f.kind WHERE f.area = $1 AND k.area = $1"; }

run "$ANALYTIC; $EQUAL"
check "the formulas teach nothing" 0 "$(marks "$EQUAL")"
run "$EQUAL LIMIT 1"
check "a LIMIT does not reduce an estimate" 1 "$(($(estimate "$EQUAL") >= $(estimate "$EQUAL" "$ANALYTIC")))"
run "$EQUAL"
check "a condition is learned" yes "$(is_near 10000 "$EQUAL")"
check "EXPLAIN marks it" 1 "$(marks "$EQUAL")"
check "the formulas ignore it" 0 "$(marks "$EQUAL" "$ANALYTIC")"
run 'SELECT count(*) FROM facts f JOIN kinds k ON k.id = f.kind WHERE a - b = 0 AND k.id + 0 < 9'
check "a runtime filter does not reduce it" yes "$(is_near 10000 "$EQUAL")"

check "statistics miss the correlation" 1 "$(($(estimate "$(joined 3)") < 100))"
run "$(joined 3)"
check "a join is learned for other constants" yes "$(is_near 500 "$(joined 4)")"
check "and for other statements" yes "$(is_near 500 'SELECT g.a FROM kinds x, facts g, facts y WHERE x.area = 5 AND y.kind = x.id AND g.id = y.id AND y.area = 5')"
GROUPED='SELECT a - b, count(*) FROM facts GROUP BY 1'
run "$GROUPED"
check "groups are learned" 1 "$(estimate "$GROUPED")"
SPOOLED='WITH w AS MATERIALIZED (SELECT id FROM facts WHERE b - a = 0) SELECT id FROM w'
run "$SPOOLED"
check "a WITH query is not corrected twice" yes "$(is_near 10000 "$SPOOLED")"
run 'SELECT (SELECT count(*) FROM facts WHERE a / b = 1)'
check "a subplan teaches" yes "$(is_near 10000 'SELECT id FROM facts WHERE a / b = 1')"

plans_made() { metric_sum 1 sql_plans_cached; }
# Each core has its own cache, so one session runs all executions. Background work can also cause
# planning, so the check is repeated with a condition that has not been learned yet.
remainder='a % b'
is_replaced_once() {
    remainder="$remainder % b"
    before=$(plans_made)
    for _ in 1 2 3 4; do echo "SELECT count(*) FROM facts WHERE $remainder = 0;"; done | sql "$URL" >/dev/null
    [ $(($(plans_made) - before)) -eq 2 ]
}
eventually is_replaced_once
check "a cached plan is replaced once" 0 $?

chain='c0 AS MATERIALIZED (SELECT id FROM facts WHERE a = 1)'
for i in $(seq 30); do
    chain="$chain, c$i AS MATERIALIZED (SELECT x.id FROM c$((i - 1)) x JOIN c$((i - 1)) y USING (id))"
done
check "factors do not multiply through WITH queries" 1 "$(sql "$URL" -c "WITH $chain TABLE c30")"
check "a subplan teaches costs" t "$(sql "$URL" \
    -c 'EXPLAIN ANALYZE SELECT (SELECT max(r) FROM (SELECT rank() OVER (ORDER BY -g) r FROM generate_series(1, 20000) g) w)' \
    -c "SELECT bool_or(learned_from) FROM cairn_pipelines WHERE operators LIKE '%window%'" | tail -n 1)"

READER='SET ROLE reader'
check "another role sees nothing" 0 "$(marks "$EQUAL" "$READER")"
run "$READER; $EQUAL"
check "it learns for itself" 1 "$(marks "$EQUAL" "$READER")"
run 'ALTER TABLE facts ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON facts USING (id > 10)'
run "$READER; $EQUAL"
check "but not under a policy" 0 "$(marks "$EQUAL" "$READER")"

eventually near 500 "$(joined 6)" '' 3
check "other nodes learn it" yes "$(is_near 500 "$(joined 6)" '' 3)"
for n in 1 2 3; do stop_node $n; done
echo damage >>"$(node_store 2)/LEARNED"
for n in 1 2 3; do start_node $n; done
wait_healthy
check "it survives a restart of all nodes" yes "$(is_near 500 "$(joined 7)")"
check "a damaged file is reported" 1 "$(grep -c cost_model_not_read "$(node_store 2).log")"
check "and kept" damage "$(tail -c 7 "$(node_store 2)/LEARNED.unread")"
eventually near 500 "$(joined 7)" '' 2
check "and is replaced from other nodes" yes "$(is_near 500 "$(joined 7)" '' 2)"

run "TRUNCATE facts; $FILL"
check "TRUNCATE forgets" 0 "$(marks "$EQUAL")"

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
