# suite.sh: the tests that are no cmocka programs; read by run.sh. run NAME COMMAND...
sim_bin=$B/tests/sim
beside tidy/analyser tests/tidy/analyse.sh "$B"
beside tidy/lint tests/tidy/lint.sh "$B"
for e in "$B"/tests/model/*_explorer; do
    [ -x "$e" ] && run "model/${e##*/}" "$e" check
done
[ -x "$sim_bin/raft_sim" ] && run sim/raft "$sim_bin/raft_sim" --seeds 1..2000
[ -x "$sim_bin/store_sim" ] && run sim/store "$sim_bin/store_sim" --seeds 1..20
[ -x "$sim_bin/engine_sim" ] && run sim/engine "$sim_bin/engine_sim" --seeds 1..40
[ -x "$sim_bin/engine_sim" ] && run sim/engine_every "$sim_bin/engine_sim" --every 16
[ -x "$sim_bin/store_sim" ] && run sim/store_scenes "$sim_bin/store_sim" --scenes 2
[ -x "$sim_bin/kv_sim" ] && run sim/kv "$sim_bin/kv_sim" --seeds 1..200
[ -x "$sim_bin/kv_sim" ] && run sim/kv_late_request "$sim_bin/kv_sim" --seeds 3678..3678
[ -x "$sim_bin/kv_sim" ] && run sim/kv_unheard_writer "$sim_bin/kv_sim" --seeds 6020..6020
[ -x "$sim_bin/kv_stack_sim" ] && run sim/kv_stack "$sim_bin/kv_stack_sim" --seeds 1..10
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster "$sim_bin/cluster_sim" --seeds 1..20
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_everything "$sim_bin/cluster_sim" --seeds 1..10 --everything
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_big "$sim_bin/cluster_sim" --seeds 1..3 --big --everything
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_stop_fetching "$sim_bin/cluster_sim" --seeds 852..852 --everything --ms 3000
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_slow_disk "$sim_bin/cluster_sim" --seeds 1..2 --slow-disk --calm --ms 200
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_starved "$sim_bin/cluster_sim" --seeds 1..2 --starved --calm --ms 200
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_duplicates "$sim_bin/cluster_sim" --seeds 1..2 --duplicates --calm --ms 2000
[ -x "$sim_bin/cluster_sim" ] && run sim/cluster_lanes "$sim_bin/cluster_sim" --seeds 1..2 --lanes --twice --ms 500
[ -x "$sim_bin/cluster_sim" ] && run sim/bugs tests/sim/bugs.sh "$B" named
[ -x "$B/tests/fuzz/fuzz_sql" ] && run fuzz/all tests/fuzz/run_all.sh 1000 "$B"/tests/fuzz/fuzz_*
[ -x "$B/tests/bench/tpch_gen" ] && run bench/tpch_gen tests/bench/tpch_test.sh "$B/tests/bench/tpch_gen"
[ -x "$B/tests/tidy/tidy" ] && run tidy/checker tests/tidy/tidy_test.sh "$B/tests/tidy/tidy"
[ -x "$B/tests/tidy/tidy" ] && run tidy/tree "$B/tests/tidy/tidy" .
run tidy/symbols tests/tidy/symbols.sh "$B"
run tidy/build tests/tidy/build_test.sh
run modes/eager tests/cluster/modes.sh "$B" eager
run modes/off_retry tests/cluster/modes.sh "$B" off,retry
for t in $(find tests/cluster -name 'test_*.sh' 2>/dev/null | LC_ALL=C sort); do
    run "${t#tests/}" "$t" "$B"
done
