#!/bin/sh
# Only an administrator sets the weights and memory limits of roles and databases. They follow a
# statement to other nodes, and cairn_stat_usage shows what each role uses there.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1 SETTINGS='rebalance_delay = -1' # The table's leader must stay off the gateway.
use_ram_disk
start_cluster "$1"
sql_across_elections "$(node_url 1)" -c "CREATE ROLE free; CREATE ROLE ann LOGIN IN ROLE free;
    CREATE ROLE bob LOGIN; ALTER DATABASE cairn OWNER TO ann;
    CREATE TABLE t (id int PRIMARY KEY, h text); GRANT ALL ON t TO PUBLIC;
    INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 20000) i; ANALYZE t" || exit 1
eventually wait_healthy
gateway=$(($(leader_of t) % 3 + 1))

url_of() { node_url "$gateway" | sed "s#//cairn#//$1#"; }
as() { echo "$2" | sql -v VERBOSITY=terse "$(url_of "$1")" 2>&1 | sed 's/^.*\(ERROR\|FATAL\):  //'; }
expect() { check "$1: $3" "$2" "$(as "$1" "$3")"; } # ROLE OUTPUT STATEMENTS
gives() { got=$(as "$1" "$3") && echo "$got" && [ "$got" = "$2" ]; }

# ---- settings ----
expect cairn '' "ALTER ROLE ann SET total_mem_limit = '16MB'; ALTER ROLE ann SET CPU_weight = 50;
    ALTER ROLE ann IN DATABASE cairn SET cpu_weight = 300; ALTER DATABASE cairn SET cpu_weight = 7"
for statement in 'ALTER ROLE ann RESET cpu_weight' 'ALTER DATABASE cairn SET cpu_weight = 9' 'SET cpu_weight = 9'; do
    expect ann 'permission denied to set parameter "cpu_weight"' "$statement"
done
check 'a connection option' 'permission denied to set parameter "total_mem_limit"' \
    "$(export PGOPTIONS='-c total_mem_limit=1GB' && as ann '')"
expect cairn 'parameter "cpu_weight" can only be set for a role or database' 'SET cpu_weight = 9'
expect cairn '0 is outside the valid range for parameter "cpu_weight" (1 .. 1000)' 'ALTER ROLE ann SET cpu_weight = 0'
expect cairn 'total_mem_limit for a role in one database is not supported' \
    "ALTER ROLE ann IN DATABASE cairn SET total_mem_limit = '1GB'"
expect ann '' 'ALTER ROLE ann RESET ALL; ALTER DATABASE cairn RESET ALL'
eventually gives ann 'ann|300|16777216|7|' 'SELECT DISTINCT usename, role_cpu_weight, role_mem_limit,
    database_cpu_weight, database_mem_limit FROM cairn_stat_usage'
check 'a dump' 2 "$(pg_dumpall -r -d "$(node_url 1)" | grep -c '^ALTER ROLE ann SET \(cpu_w\|total_m\)')"

# ---- memory ----
large="SELECT length(string_agg(repeat(h, 40), '')) FROM t;"
exceeded='out of memory: role "ann" would exceed total_mem_limit (16 MB)'
expect bob 25600000 "$large"
expect ann "$exceeded" "SET ROLE free; $large"
expect ann "$exceeded" "SELECT count(*) FROM t WHERE id < 3 AND repeat(h, 1000000) LIKE '%x'"
expect ann 20000 'SELECT count(*) FROM (SELECT FROM t GROUP BY repeat(h, 40)) s'
# The limit is set while the session is open.
expect bob 'out of memory: database "cairn" would exceed total_mem_limit (12 MB)' \
    "\\! psql -Xq $(url_of cairn) -c \"ALTER DATABASE cairn SET total_mem_limit = '12MB'\"
    $large"
expect cairn '' 'ALTER DATABASE cairn RESET total_mem_limit'

# Each statement fits by itself and cannot spill, so they take turns. The second runs on another node.
for query in "SELECT length(string_agg(repeat(md5(g::text), 4), '')) FROM generate_series(1, 24000) g" \
    "SELECT count(*) FROM t WHERE id < 2 AND md5(repeat(h, 120000)) = ''"; do
    echo "$query" | pgbench -n -f - -c 10 -t 2 "$(url_of ann)" >"$DIR/out" 2>&1
    check "$query: $(cat "$DIR/out")" 1 "$(grep -c 'processed: 20/20' "$DIR/out")"
done

expect cairn '' "ALTER ROLE bob SET statement_mem_limit = '8MB'"
cursors() { seq "$1" | sed "s/.*/DECLARE c& CURSOR WITH HOLD FOR SELECT * FROM t WHERE id <= $2;/"; }
check 'large cursors spill' 't 20000' "$(as bob "$(cursors 12 20000)
    SELECT memory_bytes < 10e6 FROM cairn_stat_usage WHERE node_id = $gateway; FETCH ALL c12" |
    awk 'NR == 1 { first = $0 } END { print first, NR - 1 }')"
check 'small cursors add up' "out of memory: the session's cursors would exceed statement_mem_limit (8 MB)" \
    "$(as bob "$(cursors 1000 500)")"

expect cairn '' 'GRANT SET ON PARAMETER cpu_weight TO bob'
expect bob '' 'ALTER ROLE bob SET cpu_weight = 1'

# ---- usage ----
expect cairn '' 'CREATE ROLE eve LOGIN'
expect eve 20000 'SELECT count(md5(h)) FROM t'
eventually gives cairn t "SELECT sum(cpu_time) > 0 FROM cairn_stat_usage WHERE usename = 'eve' AND node_id <> $gateway"
# Large writes use other connections. Their leader needs many times the CPU time that is asserted.
expect cairn '' 'CREATE ROLE loader LOGIN'
expect loader '' 'INSERT INTO t SELECT -g, repeat(md5(g::text), 30) FROM generate_series(1, 10000) g'
expect cairn t "SELECT sum(cpu_time) > 1 FROM cairn_stat_usage WHERE usename = 'loader' AND node_id = $(leader_of t)"
eventually gives cairn '0|0|0' "SELECT sum(sessions), sum(waiting), sum(memory_bytes) FROM cairn_stat_usage
    WHERE usename <> 'cairn'"

# ---- an explicit max_active_statements limits all roles together ----
stop_cluster
export SETTINGS='max_active_statements = 1'
start_cluster "$1"
eventually wait_healthy
echo 'SELECT max(md5(g::text)) FROM generate_series(1, 300000) g' >"$DIR/report"
for role in bob eve loader; do
    pgbench -n -f "$DIR/report" -T 900 "$(url_of $role)" >/dev/null 2>&1 &
    STARTED="$STARTED $!"
done
eventually gives cairn t "SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'CPU' AND usename <> 'cairn'"
end_rounds
