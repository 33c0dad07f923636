#!/bin/sh
# Stages the causes of the insights on three nodes, and checks that the history survives a restart.
# filling_disk.sh stages the remaining one.
. "$(dirname "$0")/../support/common.sh"
SETTINGS='history_interval = 50' start_cluster "$1"

holds() { [ "$(q "SELECT $1")" = t ]; }
as_app() { yes "$3;" | head -n "$2" | sql "$(node_url "$1")?user=app" 2>&1; } # NODE COUNT SQL
over_http() { # NODE SQL CURL_OPTION...
    url=http://$(node_http "$1")/api/v1/sql text=$2
    shift 2
    curl -s --noproxy '*' -u app: --json "{\"sql\": \"$text\"}" "$@" "$url"
}
# insight CONDITION COLUMNS prints the matching insights, and fails if there is none.
insight() { sql "$(node_url 1)" -c "SELECT $2 FROM cairn_insights WHERE $1" 2>/dev/null | grep .; }
# raises CAUSE CONDITION COLUMNS WANTED repeats the cause until the insight appears.
raises() {
    eventually stage "$@"
    check "$2" "$4" "$(cat "$DIR/said")"
}
stage() { "$1" >/dev/null; insight "$2" "$3"; }
is_gone() { holds "count(*) = 0 FROM cairn_insights WHERE $1"; }

q 'CREATE TABLE orders (id int PRIMARY KEY, "Customer" int, note text, shop int);
     CREATE INDEX by_hash ON orders (md5(note)); CREATE INDEX by_shop ON orders (shop);
     CREATE ROLE app LOGIN; GRANT ALL ON orders TO app'
q "INSERT INTO orders SELECT i, i, repeat('x', 1000) || i, i FROM generate_series(1, 10000) i; ANALYZE orders"
has_denial() { as_app 1 1 "TABLE $1" | grep -c 'permission denied'; }
check 'the views need a privilege' '1 1' "$(has_denial cairn_insights) $(has_denial cairn_statement_history)"

query="SELECT id FROM orders WHERE md5(note) = 'none'"
look_up() { as_app 2 5 "$query"; }
of_app="FROM cairn_statement_history WHERE userid = 'app'::regrole"
# Scans of the table in the first calls would hide the later surge of reads.
uses_index() { q "EXPLAIN $query" 2 | grep -q by_hash; }
eventually uses_index
# A role has habits after 30 samples that span 60 intervals. Each round waits for its sample.
for round in $(seq 32); do
    yes "$query;" | head -n 10
    printf '%s\n' '\connect - cairn'
    echo "DO \$\$ BEGIN FOR i IN 1..600 LOOP PERFORM pg_sleep(0.1);
          EXIT WHEN (SELECT sum(calls) $of_app) >= $round * 10; END LOOP; END \$\$;"
    printf '%s\n' '\connect - app'
done | sql "$(node_url 2)?user=app"
# Steps are later merged into ones of 1.5 seconds. The unusual work must not share one with these.
q 'SELECT pg_sleep(1.6)' >/dev/null
# Another node has never seen this role, but the cluster has.
as_app 3 1 'SELECT 1' >/dev/null
eventually holds "sum(calls) = 321 $of_app"
check_silent 'steady work raises no alarm about the role' sql "$(node_url 1)" -c "SELECT summary FROM cairn_insights WHERE subject = 'app'"

raises look_up "kind = 'unused_index'" subject public.by_shop
q 'SELECT id FROM orders WHERE shop = 1' 3 >/dev/null
eventually is_gone "kind = 'unused_index'"

export_rows() { as_app 3 1 "$(yes 'SELECT sum(id + "Customer") FROM orders' | head -n 20 | paste -sd '|' | sed 's/|/ UNION ALL /g')"; }
export_rows >/dev/null
raises true "kind = 'role_reads_more'" "subject, evidence->'rows_read'" 'app|200000'
as_app 1 1 '/* a comment */ WITH one AS (SELECT 0) DELETE FROM orders WHERE id = 0'
raises true "kind = 'role_new_statements' AND subject = 'app'" \
    "evidence->>'new_commands', evidence->>'usual_commands'" 'DELETE|SELECT'
over_http 3 'SELECT 1' --interface 127.0.0.2 >/dev/null
raises true "kind = 'role_new_address'" summary 'Role "app" has logged in from 127.0.0.2 for the first time.'

# An index on the column would not help this statement, so only the next one gets advice.
as_app 3 10 "SELECT id FROM orders WHERE left(note, 1) = 'y'"
by_customer() { as_app 3 10 'SELECT id FROM orders WHERE "Customer" IN (5, 9995)'; }
raises by_customer "kind = 'missing_index'" "substring(advice FROM 'CREATE.*')" \
    'CREATE INDEX CONCURRENTLY ON public.orders ("Customer");'
check 'the advice runs' '' "$(q "$(cat "$DIR/said")")"
eventually is_gone "kind = 'missing_index'"

q 'DROP INDEX by_hash'
raises look_up "kind = 'statement_slower' AND subject LIKE '%md5%' AND summary LIKE '%plan changed.'" \
    "evidence->'rows_read_per_call_now'" 10000

# A statement that is forwarded to its leader returns text, which JSON must not get.
for n in 1 2 3; do
    as_app $n 5 'UPDATE orders SET shop = 7 WHERE id = 7 RETURNING shop' >/dev/null
    check "typed rows over HTTP at node $n" '[7]' \
        "$(over_http $n 'UPDATE orders SET shop = 7 WHERE id = 7 RETURNING shop;' | grep -o '^\[[^]]*\]')"
done

for view in hour day week; do
    eventually holds "count(DISTINCT node_id) = 3 AND max(latency_p99_ms) > 0 FROM cairn_history_$view
                      WHERE cpu_percent > 0 AND memory_bytes > 0 AND disk_free_bytes <= disk_total_bytes"
done
stopped=$(q 'SELECT now()')
stop_node 2
warns() { q 'SELECT count(*) FROM cairn_history_week' | grep -q 'node 2 did not send'; }
eventually warns
start_node 2
eventually holds "sum(statements_per_second * seconds) >= 320 FROM cairn_history_week
                  WHERE node_id = 2 AND sample_time < '$stopped'"
stop_node 2
echo damage >>"$(node_store 2)/HISTORY"
start_node 2
eventually holds 'sum(statements_per_second * seconds) < 320 FROM cairn_history_week WHERE node_id = 2'
check 'a corrupt file is reported' 1 "$(grep -ac event=metric_history_lost "$(node_store 2).log")"
end_rounds
