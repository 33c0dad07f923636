#!/bin/sh
# Learning does not make a stream of calls much more costly than it is with `cost_model = analytic`.
# The work of a call is the number of rows that it reads. A search reads at most about a thousand
# for a common value, and the whole table for a rare one.
. "$(dirname "$0")/../support/common.sh"
export NODES=1 OPTIMIZATIONS=statistics_cache_us=1,plan_budget_us=eager
use_ram_disk
start_cluster "$1"
ROWS=110000

# The messages are long, so that a scan is not cheap even on a fast machine. The planner would otherwise
# regard it as harmless for new values (plan_memory.c), and the rows would not measure the work.
q "CREATE TABLE entry (id int PRIMARY KEY, at int, message text);
   INSERT INTO entry SELECT i, i * 7919 % 110017,
       CASE WHEN i % 40000 = 0 THEN 'refund' WHEN i % 3 = 0 THEN 'login' ELSE 'order' END ||
       repeat(md5(i::text), 6)
   FROM generate_series(1, $ROWS) i"
q "CREATE INDEX ON entry (at); CREATE TABLE summary (id int PRIMARY KEY, n int); INSERT INTO summary VALUES (1, 0);
   GRANT ALL ON entry, summary TO public; ALTER TABLE entry ENABLE ROW LEVEL SECURITY;
   CREATE POLICY own ON entry USING (strpos(message, current_setting('app.word')) > 0)"
q 'VACUUM ANALYZE entry'
feed 3 sql "$(node_url 1)" >"$DIR/locker"
echo "BEGIN; INSERT INTO summary VALUES (2, 0); SELECT 'locked';" >&3
eventually grep -q locked "$DIR/locker"

first_cost() { q "SET cost_model = $1; EXPLAIN SELECT max(at) FROM entry WHERE at % 7 = 1" | head -n 1; }
check 'a first plan has trained costs' "$(first_cost default) 1" \
    "$(first_cost local) $([ "$(first_cost local)" = "$(first_cost analytic)" ] || echo 1)"

WORK="SELECT 'work', seq_tup_read, idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'entry';"
FOUND="SELECT id FROM entry WHERE message LIKE \$1 ORDER BY at DESC LIMIT 20"
PREPARE="PREPARE search (text, int) AS SELECT id / \$2 FROM entry WHERE message LIKE \$1 ORDER BY at DESC LIMIT 20;
    PREPARE list (int) AS SELECT id / \$1 FROM entry ORDER BY at DESC LIMIT 20;
    PREPARE save (text, int, int) AS INSERT INTO summary SELECT \$3, count(*) / \$2 FROM ($FOUND) l
        ON CONFLICT (id) DO UPDATE SET n = excluded.n;"

# stream SEED KIND prints calls that begin with rare values. Some divide by zero, and some wait for
# the locked row until they time out. The users of a `list` differ in the setting of the policy.
stream() {
    awk -v state="$1" -v kind="$2" -v work="$WORK" '
        function draw(n) { state = (state * 75 + 74) % 65537; return state % n }
        BEGIN {
            print work
            head = 1 + draw(4)
            for (i = 0; i < head + 30; i++) {
                is_rare = i < head || (i > head + 22 && draw(3) == 0)
                word = is_rare ? (draw(2) ? "refund" : "absent" draw(3)) : (draw(3) ? "order" : "login")
                divisor = is_rare || draw(8) ? 1 : 0
                if (kind == "search")
                    printf "EXECUTE search (\047%%%s%%\047, %d);\n", word, divisor
                else if (kind == "list")
                    printf "SET app.word = %s; EXECUTE list (%d);\n", word, divisor
                else if (i == head + 3 || i == head + 4)
                    print "SET statement_timeout = 100; EXECUTE save (\047%order%\047, 1, 2); RESET statement_timeout;"
                else
                    printf "EXECUTE save (\047%%%s%%\047, %d, 1);\n", word, divisor
                print work
            }
        }'
}
# run ROLE MODEL runs the calls on its input, and prints their results, errors and counters.
run() { { echo "SET ROLE $1; SET cost_model = $2; $PREPARE"; cat; } | sql "$(node_url 1)" -v ON_ERROR_STOP=0 2>&1; }
work_of() { awk -F '|' '$1 == "work" { if (calls++) print $2 + $3 - sum; sum = $2 + $3 }' "$1"; }

seed=0
for kind in search search list list save save; do
    seed=$((seed + 1))
    q "CREATE ROLE user_$seed $([ $kind = list ] || echo BYPASSRLS)"
    for model in analytic local; do
        stream $seed $kind | run user_$seed $model >"$DIR/$model"
        work_of "$DIR/$model" >"$DIR/$model.work"
    done
    check "$kind $seed: the answers" "$(grep -v '^work' "$DIR/analytic")" "$(grep -v '^work' "$DIR/local")"
    check "$kind $seed: the windows" 'the rows were counted' "$(paste "$DIR/analytic.work" "$DIR/local.work" | awk -v rows=$ROWS '
        { total += $2; excess[NR] = $2 - 2 * $1; window += excess[NR] - excess[NR - 20] }
        NR >= 20 && window > rows / 2 { print "the 20 calls up to", NR, "read", window, "rows too many" }
        END { if (NR > 30 && total > rows) print "the rows were counted" }')"
done
check 'the searches were rescued' 4 \
    "$(q "SELECT count(DISTINCT userid) FROM cairn_stat_plan_changes WHERE status = 'rescued'")"
check 'and claim no saving' 0 "$(q "SELECT count(total_time_saved) FROM cairn_stat_plan_changes WHERE status = 'rescued'")"

# last_plan SETUP CALL prints `table` if one of three calls after the setup avoids the index. A call
# may repeat the comparison of the plans if the call before it happened to be slow.
last_plan() {
    printf '%s\n' "$1" "$WORK" "$2" "$WORK" "$2" "$WORK" "$2" "$WORK" | run user_1 local |
        awk -F '|' '$1 == "work" { avoids += calls++ && $3 == fetched && $2 > scanned; scanned = $2; fetched = $3 }
                    END { print avoids ? "table" : "index" }'
}
RARE="SELECT id FROM entry WHERE strpos(message, 'fund') > 0 ORDER BY at DESC LIMIT 20"
SAVE="INSERT INTO summary SELECT current_setting('app.id')::int, count(*) FROM ($RARE) l ON CONFLICT (id) DO UPDATE SET n = 1;"
check 'COPY is rescued' 1 "$(echo "COPY ($RARE) TO STDOUT;" | run user_1 local >/dev/null
    q "SELECT count(*) FROM cairn_stat_plan_changes WHERE status = 'rescued' AND query LIKE '%strpos%'")"
check 'and then gets the plan of its query' table "$(last_plan "$RARE; $RARE;" "COPY ($RARE) TO STDOUT;")"
check 'and so does a cursor' table "$(last_plan '' "BEGIN; DECLARE c CURSOR FOR $RARE; FETCH ALL c; COMMIT;")"
check 'timeouts behind a lock ban no plan' table "$(last_plan "SET app.id = 1; $SAVE $SAVE $SAVE $SAVE
    SET app.id = 2; SET statement_timeout = 100; $SAVE $SAVE RESET statement_timeout; SET app.id = 1; $SAVE $SAVE $SAVE" "$SAVE")"

exec 3>&-
end_rounds
