#!/bin/sh
# Runs promtool on the alert rules, the dashboard and /metrics, and pgBadger on a real log.
# `make monitoring-test` starts this script.
# shellcheck disable=SC2016 # The dashboard and the log contain dollar signs.
for program in promtool pgbadger; do
    command -v "$program" >/dev/null || { echo "$program is missing; run deploy/deps.sh monitoring"; exit 1; }
done
. tests/cluster/support/common.sh
export NODES=1
export SETTINGS='log_format = postgresql'
start_cluster "$1"

promtool test rules deploy/monitoring/alerts_test.yml
check 'the alerts fire when they should' 0 $?
check 'every alert has a test' "$(sed -n 's/.*- alert: //p' deploy/monitoring/alerts.yml)" \
    "$(sed -n 's/.*- alertname: //p' deploy/monitoring/alerts_test.yml)"
{
    printf 'groups:\n- name: dashboard\n  rules:\n'
    sed -n 's/$__rate_interval/5m/g; s/^ *"expr": \(".*"\),*$/  - {record: panel, expr: \1}/p' deploy/monitoring/dashboard.json
} >"$DIR/panels.yml"
check "the dashboard's queries are valid" "$(grep -c '"expr"' deploy/monitoring/dashboard.json) rules found" \
    "$(promtool check rules --lint=none "$DIR/panels.yml" | sed -n 's/.*SUCCESS: //p')"
# Released metrics keep their names, although they count in microseconds.
check 'the metrics are well formed' '' \
    "$(curl -s "http://$(node_http 1)/metrics" | promtool check metrics 2>&1 | grep -v 'abbreviated units')"

PGOPTIONS='-c log_min_duration_statement=0' psql -X -q "$(node_url 1)" -c 'CREATE TABLE t (a int)' \
    -c 'INSERT INTO t VALUES (1)' -c 'INSERT INTO t VALUES (2)' -c 'SELECT a / 0 FROM t' >/dev/null 2>&1
pgbadger --quiet --pid-dir "$DIR" --format stderr --prefix '%m [%p]: user=%u,db=%d,app=%a,client=%h ' \
    --outfile "$DIR/report.txt" "$(node_store 1).log"
for line in 'Number of queries: 4' 'Number of unique normalized queries: 3' 'sqlstate_22012'; do
    check "pgBadger reports \"$line\"" "$line" "$(grep -o -m 1 "$line" "$DIR/report.txt" || cat "$DIR/report.txt")"
done
end_rounds
