#!/bin/sh
# The statistics views add up the work of three nodes, and answer while one of them is frozen.
. "$(dirname "$0")/../support/common.sh"
export CORES=2 SETTINGS='pg_stat_statements.max = 100'
start_cluster "$1"

on() { # NODE STATEMENT...
    url=$(node_url "$1")
    shift
    for statement; do
        set -- "$@" -c "$statement"
        shift
    done
    sql "$url" "$@" 2>&1
}
run() { on "$@" >"$DIR/out" || round_is "$* $(cat "$DIR/out")" 1; }
expect() { # ROWS QUERY: asks again if a node on a busy machine missed the time limit
    for _ in $(seq 100); do
        got=$(on 1 "$2" | paste -sd ' ' -)
        case $got in *'WARNING:  the statistics of node'*) sleep 0.1 ;; *) break ;; esac
        record_retry 'a query of statistics, after a warning that a node answered too late'
    done
    check "$2" "$1" "$got"
}
gives() { got=$(on 1 "$2" | paste -sd ' ' -) && echo "$got" && [ "$got" = "$1" ]; }
pid_of() { echo "(SELECT pid FROM pg_stat_activity WHERE application_name = '$1')"; }

# ---- statements ----
run 1 'CREATE EXTENSION pg_stat_statements' 'CREATE ROLE ann' \
    'CREATE TABLE t (id int PRIMARY KEY, n int, secret text) WITH (tablets = 3)' \
    "INSERT INTO t SELECT i, i, 'x' FROM generate_series(1, 3000) i" 'SELECT pg_stat_reset()'
for node in 1 2 3; do
    run "$node" "SELECT n FROM t WHERE id = $node" "SELECT n FROM t WHERE id = -$node"
done
point="query = 'SELECT n FROM t WHERE id = \$1'"
expect '6|3|1|t' "SELECT calls, rows, plan_count, min_exec_time <= p50_exec_time
    AND p50_exec_time <= p99_exec_time AND p99_exec_time <= max_exec_time
    FROM public.pg_stat_statements WHERE $point"
expect '6' "SELECT sum(calls) FROM cairn_node_stat_statements WHERE $point AND node_id IN (1, 2, 3)"
expect 'temp_blks_read wal_records wal_bytes' \
    "SELECT key FROM pg_stat_statements s, json_each_text(to_json(s)) WHERE $point AND value IS NULL"
expect '0|t' 'SELECT count(query), count(*) > 0 FROM pg_stat_statements(showtext := false)'
for mode in simple extended prepared; do
    printf '\\set a random(1, 3000)\nSELECT n AS %s FROM t WHERE id = :a\n' "$mode" |
        pgbench -n -f - -t 20 -c 2 -M "$mode" "$(node_url 2)" >"$DIR/out" 2>&1
    expect '40|40' "SELECT calls, rows FROM pg_stat_statements WHERE query ~ 'n AS $mode'"
done
run 2 "PREPARE p AS SELECT 1 + \$1::int AS by_name" 'EXECUTE p(1)' 'EXECUTE p(2)'
expect '2' "SELECT calls FROM pg_stat_statements WHERE query ~ 'by_name|EXECUTE'"
run 2 'SET pg_stat_statements.track = none' 'SELECT 1 AS untracked' "SET track_statements = 'all'" \
    "DO 'BEGIN PERFORM count(*) AS nested FROM t WHERE id = 1; END'" "ALTER ROLE ann PASSWORD 'hush'"
expect 'f|1 t|1' "SELECT toplevel, calls FROM pg_stat_statements
    WHERE query ~ 'untracked|nested|hush' ORDER BY 1"
expect "ALTER ROLE ann PASSWORD \$1" "SELECT query FROM pg_stat_statements WHERE query ~ '^ALTER'"

# ---- plans, and the counters of tables and indexes ----
# A statement that is retried does its work again, so these counts are lower bounds.
search="SELECT id FROM t WHERE n = 7 AND secret <> 'hush'"
run 2 "$search" 'CREATE INDEX t_n ON t (n)' 'CREATE INDEX t_unused ON t (secret)' 'ANALYZE t' "$search"
expect 't|t|f|1 f|f|f|1' "SELECT plan::text ~ 'Seq Scan', rows_read >= 3000, plan::text ~ 'hush',
    plan->0->'Plan'->>'Actual Rows' FROM cairn_stat_plans WHERE query ~ 'secret <>' ORDER BY first_call"
expect '2|2' "SELECT calls, plan_count FROM pg_stat_statements WHERE query ~ 'secret <>'"
expect 't_n|t t_pkey|t t_unused|f' 'SELECT indexrelname, idx_scan > 0 FROM pg_stat_user_indexes ORDER BY 1'
expect 't|t|t|1' 'SELECT seq_scan > 0, seq_tup_read >= 3000, idx_scan >= 128, analyze_count
    FROM pg_stat_user_tables'
run 3 "SELECT pg_stat_reset_single_table_counters('t_n'::regclass)"
expect '0|t' "SELECT pg_stat_get_numscans('t_n'::regclass), pg_stat_get_numscans('t'::regclass) > 0"
run 1 'UPDATE t SET n = 0 WHERE id <= 100'
run 2 'DELETE FROM t WHERE id > 2000'
run 3 'INSERT INTO t VALUES (1), (5000) ON CONFLICT (id) DO UPDATE SET n = 1'
expect 't|t|t' 'SELECT n_tup_ins BETWEEN 1 AND 9, n_tup_upd BETWEEN 101 AND 999, n_tup_del >= 1000
    FROM pg_stat_user_tables'
eventually gives '2001|t|t' 'SELECT n_live_tup, table_bytes = pg_table_size(relid), index_bytes > 0
    FROM cairn_stat_tables'
run 2 'VACUUM ANALYZE t'
eventually gives '0|0|1' 'SELECT n_mod_since_analyze, n_ins_since_vacuum, vacuum_count FROM pg_stat_user_tables'
check 'counts of the transaction' 2 "$(on 2 'BEGIN' 'DELETE FROM t WHERE id < 3' \
    'SELECT n_tup_del FROM pg_stat_xact_user_tables' 'ROLLBACK')"
expect 't|t|t|t' "SELECT xact_commit > 126, xact_rollback > 0, tup_updated >= 101, stats_reset IS NOT NULL
    FROM pg_stat_database WHERE datname = 'cairn'"
run 1 'CREATE TABLE w_owner (id int PRIMARY KEY); INSERT INTO w_owner VALUES (1), (2);
    CREATE TABLE w (k int, owner int REFERENCES w_owner ON DELETE CASCADE) PARTITION BY LIST (k);
    CREATE TABLE w_1 PARTITION OF w FOR VALUES IN (1); CREATE TABLE w_2 PARTITION OF w DEFAULT;
    CREATE TABLE w_base (k int); CREATE TABLE w_child () INHERITS (w_base);
    INSERT INTO w VALUES (1, 1), (2, 2); INSERT INTO w_child VALUES (1)'
writes() { # COUNTS STATEMENT: a statement that is retried counts twice, so this may try again
    got=$(printf '1,1\n2,2\n' | on 1 BEGIN "$2" 'SELECT relname, n_tup_ins, n_tup_upd, n_tup_del
        FROM pg_stat_xact_user_tables WHERE n_tup_ins + n_tup_upd + n_tup_del > 0 ORDER BY 1' \
        ROLLBACK | paste -sd ' ' -)
    echo "$got" && [ "$got" = "$1" ]
}
eventually writes 'w_1|1|0|0 w_2|2|0|0' 'INSERT INTO w VALUES (1), (2), (3)'
eventually writes 'w_1|1|0|0 w_2|1|0|0' 'COPY w FROM STDIN (FORMAT csv)'
eventually writes 'w_1|0|1|0 w_2|0|1|0' 'UPDATE w SET owner = 1'
eventually writes 'w_1|0|0|1 w_2|1|1|0' 'UPDATE w SET k = k + 1'
eventually writes 'w_1|0|0|1 w_2|0|0|1' 'DELETE FROM w'
eventually writes 'w_1|0|1|0 w_2|1|0|0' 'MERGE INTO w USING (VALUES (1), (3)) s (k) ON w.k = s.k
    WHEN MATCHED THEN UPDATE SET owner = 2 WHEN NOT MATCHED THEN INSERT VALUES (s.k)'
eventually writes 'w_2|0|0|1 w_owner|0|0|1' 'DELETE FROM w_owner WHERE id = 2'
eventually writes 'w_child|0|1|1' 'UPDATE w_base SET k = 2; DELETE FROM w_base'
expect 'w_1 w_2' "SELECT relname FROM pg_stat_user_tables WHERE relname ~ '^w'
    AND n_tup_ins >= 3 AND n_tup_upd >= 2 AND n_tup_del >= 2 ORDER BY 1"
run 1 'DROP TABLE w, w_owner, w_child, w_base'
expect '3' 'SELECT count(*) FROM cairn_node_stat_wal WHERE wal_bytes > 0'

# ---- privileges ----
expect '0|0|<insufficient privilege>' "SET ROLE ann; SELECT count(queryid), count(plan), max(query)
    FROM cairn_stat_plans WHERE userid <> 'ann'::regrole"
for function in pg_stat_reset pg_stat_statements_reset; do
    check "$function" "ERROR:  permission denied for function $function" \
        "$(on 1 'SET ROLE ann' "SELECT $function()" | head -n 1)"
done
for name in track_counts track_statements pg_stat_statements.track; do
    expect "ERROR:  permission denied to set parameter \"$name\"" "SET ROLE ann; SET $name = DEFAULT"
done
run 1 'GRANT pg_monitor TO ann'
expect '6' "SET ROLE ann; SELECT calls FROM pg_stat_statements WHERE $point"

# ---- resets and eviction ----
expect 't' 'SELECT public.pg_stat_statements_reset(minmax_only => true) IS NOT NULL'
expect '6|0|0|t' "SET postgresql_version = 18; SELECT calls, min_exec_time, max_exec_time, minmax_stats_since > stats_since
    FROM pg_stat_statements WHERE $point"
run 3 "SELECT public.pg_stat_statements_reset(queryid => queryid) FROM pg_stat_statements WHERE $point"
expect 'f' "SELECT bool_or($point) FROM pg_stat_statements"
run 3 'SELECT pg_stat_statements_reset()'
run 2 "$(seq 300 | sed 's/.*/SELECT 1 AS c&; SELECT 1 AS frequent;/')"
expect '100|300|201' "SELECT count(*), max(calls), (SELECT dealloc FROM pg_stat_statements_info)
    FROM cairn_node_stat_statements WHERE node_id = 2"

# ---- a chain of lock waits over all nodes ----
run 1 'CREATE TABLE u (a int)'
(PGAPPNAME=holder on 2 'BEGIN' 'UPDATE t SET n = 1 WHERE id = 1' 'SELECT pg_sleep(1000)' >/dev/null) &
eventually gives 't' "SELECT query_id IS NOT NULL FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
(PGAPPNAME=waiter on 3 'BEGIN' 'INSERT INTO u VALUES (1)' 'SELECT pg_advisory_xact_lock(1)' \
    'DELETE FROM t WHERE id = 1' >/dev/null) &
eventually gives 't' "SELECT pg_blocking_pids($(pid_of waiter)) = ARRAY[$(pid_of holder)]"
(PGAPPNAME=indexer on 1 'CREATE INDEX ON u (a)' >/dev/null) &
(PGAPPNAME=advised on 2 'SELECT pg_advisory_lock(1)' >/dev/null) &
eventually gives '1|3|relation|public.u 2|3|advisory| 3|2|tuple|public.t' \
    'SELECT node_id, blocking_node_id, locktype, relname FROM cairn_lock_waits ORDER BY 1'
expect '3|2' 'SELECT cairn_backend_node(w.pid), cairn_backend_node(h.pid)
    FROM pg_locks w JOIN pg_locks h USING (transactionid) WHERE h.granted AND NOT w.granted'
expect 't|3' "SELECT relation::regclass, cairn_backend_node(pid) FROM pg_locks WHERE locktype = 'tuple'"
expect 'public.t|For No Key Update|1' 'SELECT relname, mode, row_count FROM cairn_row_locks WHERE node_id = 2'
expect 'u|CREATE INDEX' 'SELECT relid::regclass, command FROM pg_stat_progress_create_index'
run 1 "$(on 1 "SELECT format('SELECT * FROM %I;', relname) FROM pg_class
    WHERE relkind = 'v' AND relname ~ '^(pg|cairn|cairn_node)_stat(io)?_|_lock'")"
run 1 "$(on 1 "SELECT format('SELECT %I(o) FROM unnest(%L::oid[]) o;', proname,
    ARRAY[0, 't'::regclass::oid, 't_n'::regclass::oid, (SELECT max(oid) FROM pg_database)])
    FROM pg_proc WHERE proname ~ '^pg_stat_get_' AND pronargs = 1 AND proargtypes[0] = 'oid'::regtype")"
run 1 "SELECT pg_terminate_backend($(pid_of holder))"
eventually gives '1|1' 'SELECT sum(sessions_killed), sum(numbackends) FROM pg_stat_database'

# ---- progress: the trigger holds the COPY after its rows have been read ----
run 1 "CREATE FUNCTION nap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1000); END'" \
    'CREATE TRIGGER nap AFTER INSERT ON u EXECUTE FUNCTION nap()'
seq 5 | on 3 'COPY u FROM STDIN' >/dev/null &
eventually gives 'u|COPY FROM|5|10' \
    'SELECT relid::regclass, command, tuples_processed, bytes_processed FROM pg_stat_progress_copy'
expect 't' 'SELECT pg_cancel_backend(pid) FROM cairn_stat_progress'

# ---- a frozen node ----
pause_node 3
for _ in 1 2 3 4 5; do # The first attempts may meet an election.
    on 1 'SELECT node_id FROM cairn_node_stat_wal ORDER BY 1' >"$DIR/out"
    grep -qx 2 "$DIR/out" && break
done
kill -CONT "$(node_pid 3)"
check 'without node 3' 'WARNING:  the statistics of node 3 are missing from this result 1 2' \
    "$(grep -v HINT "$DIR/out" | paste -sd ' ' -)"
end_rounds
