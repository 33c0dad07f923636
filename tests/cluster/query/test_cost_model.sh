#!/bin/sh
# A node trains a cost model on the statements that it has run, rejects a bad model, keeps a
# promoted model across a restart, and can roll it back. It also calibrates for its machine, notices
# that a table was rewritten, and replans a join that gets too many rows.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
FIXED_PLANS=1 start_cluster "$1"
URL=$(node_url 1)
state() { sql "$URL" -c 'SHOW COST MODELS' | cut -d '|' -f 1-3 | grep -v ^analytic | paste -sd ' ' -; }
machine() { sql "$URL" -c 'SHOW COST MODELS' | grep ^analytic | cut -d '|' -f 2; }
code() { sql "$URL" -v VERBOSITY=sqlstate "$@" 2>&1 | tail -n 1; }

check "nothing to learn from" "ERROR:  55000" "$(code -c 'TRAIN COST MODEL')"
check "no candidate" "ERROR:  55000" "$(code -c 'PROMOTE COST MODEL')"
check "nothing to take back" "ERROR:  55000" "$(code -c 'ROLLBACK COST MODEL')"
check "no such option" "ERROR:  42601" "$(code -c 'TRAIN COST MODEL (force)')"
check "one option" "ERROR:  42601" "$(code -c 'TRAIN COST MODEL (shuffle, calibrate)')"
check "not in a block" "ERROR:  25001" "$(code -c BEGIN -c 'TRAIN COST MODEL')"
check "not for everybody" "ERROR:  42501" "$(code -c 'CREATE ROLE guest' -c 'SET ROLE guest' -c 'SHOW COST MODELS')"

# The advice comes first. Later scans flush the table, after which no index is cheaper than a scan.
sql "$URL" -c 'CREATE TABLE t (id int PRIMARY KEY, k int, v int)' \
    -c 'INSERT INTO t SELECT g, g % 50, g % 7 FROM generate_series(1, 12000) g'
printf 'SELECT v FROM t\n WHERE k = 7 AND v = 3;\n\nSELECT v FROM t WHERE id = 5;\n' >"$DIR/statements"
check "advised and tried" 1 "$(status index try <"$DIR/statements" | grep -c '^CREATE INDEX ON public.t (k, v); -- statements: 1, .* measured')"
printf -- '-- first;\nSELECT v FROM t WHERE k = 7; \nSELECT v FROM t WHERE k = 8; -- last\n-- end\n' >"$DIR/statements"
check "between comments" 1 "$(status index advise <"$DIR/statements" | grep -c '^CREATE INDEX ON public.t (k); -- statements: 2,')"
check "and not left" 1 "$(sql "$URL" -c "SELECT count(*) FROM pg_indexes WHERE tablename = 't'")"

check "calibration is cancelled" "ERROR:  57014" "$(code -c 'SET statement_timeout = 5' -c 'TRAIN COST MODEL (CALIBRATE)')"
check "and keeps nothing" "" "$(find "$(node_store 1)" -name cost_machine)"
sql "$URL" -c 'TRAIN COST MODEL (CALIBRATE)' >/dev/null
calibrated=$(machine)
check "the machine is kept" 21 "$(wc -c <"$(node_store 1)/cost_machine")"

sum=v
for terms in $(seq 20); do
    sum="$sum + k"
    columns="max($sum)"
    for _ in $(seq 12); do
        columns="$columns, min(v + ${#columns})"
        echo "EXPLAIN ANALYZE SELECT $columns FROM t WHERE id < $((terms * 400 + 4000));"
    done
done | sql "$URL" >/dev/null

check "no candidate yet" "default|in force|0" "$(state)"
sql "$URL" -c 'TRAIN COST MODEL (SHUFFLE)' >/dev/null
check "a candidate chooses nothing" "default|in force|0" "$(state | cut -d ' ' -f 1-2)"
ends 0 '"model":"candidate"' cost-model train 1 --json
ends 5 "no such node" cost-model show 9
trained() { sql "$URL" -c "SET cost_model = $1" -c 'EXPLAIN (COST MODEL) SELECT sum(v + k) FROM t' | grep -o -m 1 'trained=[0-9.]*'; }
sql "$URL" -c 'PROMOTE COST MODEL (FORCE)'
check "the analytic model has no trained time" "" "$(trained analytic)"
check "promoted" "default|in reserve|0 local|in force|0" "$(state)"
check "explained" 1 "$(sql "$URL" -c 'EXPLAIN (COST MODEL, ANALYZE) SELECT sum(v) FROM t' | grep -c 'Met: rows=12000 .* trained=.* actual=')"

surprised='SELECT count(*), sum(b.v) FROM t a JOIN t b ON b.id = a.id WHERE a.k + a.v = a.v + a.k'
check "a look-up join changes its method" 1 "$(sql "$URL" -c "EXPLAIN ANALYZE $surprised" | grep -c 'Method: hashed')"
check "and gives the same" "$(sql "$URL" -c 'SELECT count(*), sum(v) FROM t')" "$(sql "$URL" -c "$surprised")"

sevens() { sql "$URL" -c 'EXPLAIN SELECT id FROM u WHERE k = 7' | sed -n '1s/.* rows=\([0-9]*\).*/\1/p'; }
sql "$URL" -c 'CREATE TABLE u (id int PRIMARY KEY, k int)' -c 'INSERT INTO u SELECT g, g % 1000 FROM generate_series(1, 30000) g' -c 'ANALYZE u'
check "few by ANALYZE" 1 "$(($(sevens) < 100))"
sql "$URL" -c 'UPDATE u SET k = 7 WHERE id > 9000'
# The rows of a large transaction reach their table, and so its sample, some time after the commit.
are_many() { [ "$(sevens)" -gt 10000 ]; }
eventually are_many
check "many without another" 1 "$(($(sevens) > 10000))"

sql "$URL" -c 'CREATE TABLE names (id int PRIMARY KEY, name text)' -c "INSERT INTO names SELECT g, 'n' || g FROM generate_series(0, 9999) g" \
    -c 'GRANT SELECT ON u TO guest' -c 'GRANT SELECT ON names TO guest'
named() { sql "$URL" -c "SET ROLE ${2:-NONE}" -c "EXPLAIN SELECT u.id FROM u JOIN names ON names.id = u.k WHERE $1" | sed -n '1s/.* rows=\([0-9]*\).*/\1/p'; }
check "a name of a common key" 1 "$(($(named "name = 'n7'") > 10000))"
check "by any condition" 1 "$(($(named "upper(name) LIKE '_7'") > 10000))"
check "a name of another" 1 "$(($(named "name = 'n8'") < 100))"
sql "$URL" -c 'ALTER TABLE names ENABLE ROW LEVEL SECURITY' -c 'CREATE POLICY shown ON names USING (id <> 7)'
check "no estimate tells of a hidden row" "$(named "name = 'n8'" guest)" "$(named "name = 'n7'" guest)"

pairs='SELECT count(*) FROM t a JOIN u b ON b.k = a.k WHERE a.id <= 100 AND b.id <= 9000 AND EXISTS (SELECT FROM u WHERE u.id = a.id)'
counted() { sql "$URL" -c "EXPLAIN (ANALYZE, SETS) $1" | sed -n 's/.* rows=\([0-9]*\) loops.*/\1/p; s/^ *Set: //p' | grep -x -B 1 "$2" | head -n 1; }
check "a set is counted without key filters" 9000 "$(counted 'SELECT 1 FROM t a JOIN u b ON b.k = a.k WHERE a.id = 1 AND b.id <= 9000' 1)"
check "and so is a join" 18 "$(counted 'SELECT 1 FROM t a JOIN u b ON b.k = a.k WHERE a.id <= 2 AND b.id <= 9000' 0+1)"
joined() { sql "$URL" -c "EXPLAIN (ROWS '$1') SELECT a.v, b.k FROM t a JOIN u b ON b.id = a.k WHERE a.v = 1" | grep -o '[A-Za-z]* Join\|rows=[0-9]*' | sed -n "$2"p; }
check "given rows are taken" "rows=777" "$(joined '0+1=777' 1)"
check "and choose the plan" "Lookup Join, Hash Join" "$(joined '0=1' 2), $(joined '0=900000' 2)"
check "but change no answer" "$(sql "$URL" -c "$pairs")" "$(sql "$URL" -c "EXPLAIN (ANALYZE, SETS, ROWS '0=1 1=0') $pairs" | sed -n 's/.* rows=\([0-9]*\) loops.*/\1/p' | sed -n 2p)"
for bad in 0 0= =1 0+=1 64=1 0=-1 0=1x 0=99999999999999999999999; do
    check "no count: $bad" "ERROR:  22023" "$(code -c "EXPLAIN (ROWS '$bad') SELECT 1")"
done

stop_node 1
start_node 1
wait_healthy
check "kept over a restart" "default|in reserve|0 local|in force|0" "$(state)"
check "and so is the machine" "$calibrated" "$(machine)"
check "which stays under a local model" "ERROR:  55000" "$(code -c 'TRAIN COST MODEL (CALIBRATE)')"
ends 0 "ROLLBACK COST MODEL" cost-model rollback 1
check "taken back" "default|in force|0" "$(state)"
check "to the shipped predictions" "$(trained default)" "$(trained local)"

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
