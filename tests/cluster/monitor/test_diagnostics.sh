#!/bin/sh
# Checks the replication metrics, `cairnctl top` and `cairnctl debug bundle`, with all nodes and
# with one of them stopped.
. tests/cluster/support/common.sh
export SETTINGS="log_user_data = on
log_statement = all
app.key = 'hidden'"
start_cluster "$1"
url=$(node_url 1)

metrics() { for node in "$@"; do curl -s "http://$(node_http "$node")/metrics"; done; }
reports() { metrics 1 2 | grep -x "$1"; }
top_shows() { status top --interval 0.3 >"$DIR/top" && cat "$DIR/top" && grep -q -e "$1" "$DIR/top"; }
bundled() { tar -xzOf "$DIR/$1.tar.gz" ${2:+"cairn-debug/$2"}; }

eventually reports 'cairn_nodes_live 3'
eventually reports 'cairn_groups_under_replicated 0'
metrics 1 | grep -o '^cairn_[a-z_]*' >"$DIR/served"
check 'the alerts and the dashboard use existing metrics' '' \
    "$(grep -hv description: deploy/monitoring/alerts.yml deploy/monitoring/dashboard.json | grep -o 'cairn_[a-z_]*' | grep -vxFf "$DIR/served")"

sql "$url" -c "CREATE TABLE item (id int, note text DEFAULT 'hidden' CHECK (note <> 'hidden!'))" \
    -c "CREATE INDEX partial ON item (id) WHERE note = 'hidden'" -c "INSERT INTO item VALUES (1, 'hidden')" -c ANALYZE
for format in json postgresql text; do
    sql "$url" -c "ALTER SYSTEM SET log_format = $format" -c "SELECT id /* hidden */ FROM item WHERE note = 'hidden
2026-03-01T12:00:00.123456Z W node=1 event=hidden'" -c 'SELECT note::int FROM item' 2>/dev/null
done

sql "$(node_url 2)" -c "SELECT pg_sleep(600), 'hidden $(printf '\033')[2J'" 2>/dev/null &
eventually top_shows 'cairn  *cairn .* SELECT pg_sleep(600)'
check 'top escapes control characters' 1 "$(grep -cF 'hidden \u001b[2J' "$DIR/top")"
printf '%s\n' 'SELECT count(*) FROM item \watch 0.05' | sql "$(node_url 3)" >/dev/null 2>&1 &
eventually top_shows '^ *[0-9.]*  *[0-9.]*[1-9][0-9. ]* SELECT count(\*) FROM item'
check 'top repeats' 2 "$(status top --interval 0.1 --count 2 | grep -c 'nodes up')"
ends 2 '--interval needs' top --interval nan
ends 2 '--count needs' top --count many

ends 0 wrote debug bundle "$DIR/all.tar.gz" --log "$(node_store 1).log"
for part in node-3/status.json:'"node":3' node-2/metrics.txt:cairn_ready node-1/settings.jsonl:log_user_data \
    sessions.jsonl:active databases.jsonl:xact_commit tables.jsonl:item plans.jsonl:'Node Type' columns.jsonl:note \
    indexes.jsonl:public.partial server.log:event=ready; do
    check "the bundle has ${part%%:*}" yes "$(bundled all "${part%%:*}" | grep -q "${part#*:}" && echo yes || cat "$DIR/said")"
done
check_absent 'no query of the bundle failed' ERROR bundled all README.txt
check_absent 'the bundle has no user data' hidden bundled all
ends 5 'File exists' debug bundle "$DIR/all.tar.gz"
ends 5 'could not read' debug bundle "$DIR/other.tar.gz" --log "$DIR/absent"

stop_node 3
eventually reports 'cairn_nodes_live 2'
eventually reports 'cairn_groups_under_replicated [1-9][0-9]*'
eventually sql "$url" -c 'INSERT INTO item VALUES (2)'
eventually reports 'cairn_follower_lag_entries{follower="3"} [1-9][0-9]*'
eventually top_shows '3  DOWN'
ends 0 'node-3/status.json' debug bundle "$DIR/degraded.tar.gz"

stop_cluster
ends 1 cairnctl: top
ends 1 'missing or incomplete' debug bundle "$DIR/nothing.tar.gz"
ends 0 wrote debug bundle "$DIR/nothing.tar.gz" --log "$(node_store 1).log"
end_rounds
