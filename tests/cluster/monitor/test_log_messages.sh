#!/bin/sh
# Checks that the messages of RAISE reach the server log, and that passwords and bound values do not.
# shellcheck disable=SC2016 # The statements contain dollar quotes and parameters.
. tests/cluster/support/common.sh
export SETTINGS='rebalance_delay = -1
leader_follows_workload = off
log_min_duration_statement = 0'
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE item (id int PRIMARY KEY, n int)' -c 'INSERT INTO item VALUES (1, 0)' \
    -c "CREATE PROCEDURE step() LANGUAGE plpgsql AS 'BEGIN UPDATE item SET n = n + 1 WHERE id = 1;
        RAISE LOG ''step %'', (SELECT n FROM item WHERE id = 1); UPDATE item SET n = n WHERE id = 1; END'"
node=$(($(leader_of item) % 3 + 1))
log=$(node_store $node).log
run() { printf '%s;\n' "$@" | psql -X -qAt "$(node_url $node)" 2>&1; }
is_set() { [ "$(run "SHOW $1")" = "$2" ]; }
configure() { run "ALTER SYSTEM SET $1 = '$2'" && eventually is_set "$1" "$2"; }
bind() {
    curl -s --noproxy '*' "http://$(node_http $node)/api/v1/sql" -u cairn: --json "{\"sql\": \"$1\", \"params\": [\"plum\"]}"
}
# Prints the severities that the client received, a slash, and those that were logged.
raise() {
    start=$(($(wc -l <"$log") + 1))
    {
        run "$@" "DO \$\$ BEGIN $(printf "RAISE %s '$text';" DEBUG LOG INFO NOTICE WARNING) END \$\$" | cut -d: -f1
        echo /
        tail -n "+$start" "$log" | sed -n 's/.*event=statement_message severity=\([A-Z]*\).*/\1/p'
    } | xargs
}

text=plum
check 'the default levels' 'INFO NOTICE WARNING / LOG WARNING' "$(raise)"
check 'the level log' 'LOG INFO NOTICE WARNING / LOG' "$(raise 'SET client_min_messages = log' 'SET log_min_messages = log')"
check 'the levels are independent' 'INFO / DEBUG LOG INFO NOTICE WARNING' \
    "$(raise 'SET client_min_messages = error' 'SET log_min_messages = debug1')"
run "SELECT 'It's plum, isn't it'" 'SET log_min_error_statement = panic' 'ALTER ROLE a PASSWORD "plum"' >/dev/null
check 'a syntax error is redacted as a slow statement' 2 "$(grep -c 'slow_statement.*statement="*<redacted' "$log")"

configure log_user_data on
configure log_statement all
check 'the client gets no LOG from the leader' '' "$(yes 'CALL step();' | head -n 30 | sql "$(node_url $node)" 2>&1)"
check "the client's node logs each message once" '30 30' \
    "$(grep -c 'message="step' "$log") $(cat "$DIR"/nodes/*.log | grep -c 'message="step')"
run 'CREATE ROLE a' "SELECT 'visible'::int" >/dev/null
bind 'SELECT $1 FROM missing' >/dev/null
check 'harmless messages are logged' 2 "$(grep -c 'message=.*\(visible\|missing\).* statement=' "$log")"

for format in json postgresql; do
    configure log_format $format
    run "DO \$\$ BEGIN EXECUTE format('ALTER ROLE a PASSWORD %L', 'plum'); END \$\$" \
        "DO \$\$ DECLARE p text := 'plum'; BEGIN $(printf '%20000s' '') RAISE WARNING '%', p; EXECUTE 'ALTER ROLE a PASSWORD ' || p; END \$\$" \
        'ALTER ROLE a PASSWORD "plum"' 'ALTER ROLE a PASSWORD plum' "CREATE USER b IDENTIFIED BY 'plum'" \
        'SET auto_explain.log_min_duration = 0' "SELECT format('ALTER ROLE a PASSWORD %L', 'plum')" >/dev/null
    for cast in int text::int text::regclass; do
        check "the client sees its value in a cast to $cast" 1 "$(bind "SELECT \$1::$cast" | grep -c plum)"
    done
done
text=visible
raise >/dev/null
check "messages in PostgreSQL's format" 2 "$(grep -c ' \(LOG\|WARNING\):  visible' "$log")"
check 'the activity' 'SELECT query, format(?' \
    "$(run "SELECT query, format('PASSWORD %L', 'plum') FROM pg_stat_activity WHERE pid = pg_backend_pid()" | cut -d'|' -f1)"
check 'the statistics' '' "$(run 'SELECT query FROM pg_stat_statements' | grep -v 'RAISE DEBUG' | grep plum | cut -c -200)"
check 'the logs' '' "$(grep -h plum "$DIR"/nodes/*.log | cut -c -300)"
end_rounds
