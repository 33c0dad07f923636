# shellcheck shell=sh
# suite.sh lists the tests of `make test` and `make test-long`. run.sh reads it, and explains the
# commands suite, shared, sensitive, alone and background.
#
# A new unit test or tests/cluster/SUBSYSTEM/test_*.sh needs no entry here. It becomes a shared test,
# and short.txt decides which of the two targets runs it.

SQL_SUITE='SQL files'
REPEATED_SUITE='SQL files, repeated on other topologies'

# script KIND NAME[:VARIANT] [VARIABLE=VALUE...] adds tests/cluster/SUBSYSTEM/test_NAME.sh.
script() {
    kind=$1 variant=${2#"${2%%:*}"}
    find_script "${2%%:*}"
    shift 2
    "$kind" "${file#tests/}$variant" env "$@" "$file" "$B"
}

# find_script NAME sets file to the path of test_NAME.sh.
find_script() {
    set -- tests/cluster/*/"test_$1.sh"
    file=$1
    [ -e "$file" ] || { echo "tests/suite.sh: there is no $file" >&2 && exit 2; }
}

# simulation NAME SIMULATOR ARGUMENT...
simulation() {
    name=sim/$1 simulator=$B/tests/sim/$2_sim
    shift 2
    background "$name" "$simulator" "$@"
}

# matches NAME PATTERNS succeeds if the first of the shell patterns that matches has no leading "!".
matches() {
    set -f
    for pattern in $2 '!*'; do
        # shellcheck disable=SC2254
        case $1 in ${pattern#!}) break ;; esac
    done
    set +f
    [ "$pattern" = "${pattern#!}" ]
}

# ---- make test SUBSYSTEM=NAME ----

SUBSYSTEMS=$(awk '/^[a-z]/ && $2 != "=" { print $1 }' tests/subsystems.txt | LC_ALL=C sort -u)

# refuse MESSAGE ends the run with a message that the names of the subsystems follow.
refuse() {
    printf '%s\n\nThe subsystems are listed in tests/subsystems.txt:\n' "$1"
    echo "$SUBSYSTEMS" | xargs | fold -s -w 96 | sed 's/^/    /; s/ $//'
    exit 2
} >&2

# check_folder FOLDER FILES refuses the tests below FOLDER that the lists would miss because they are not
# directly in a subsystem's folder. The lists find a test by its file name, so that must be unique.
check_folder() {
    found=$(find "$1" -name "$2" | LC_ALL=C sort)
    misplaced=$(echo "$found" | grep -Ev "^$1/($(echo "$SUBSYSTEMS" | paste -sd '|' -))/[^/]*\$")
    [ -z "$misplaced" ] || refuse "tests/suite.sh: these tests must move to $1/SUBSYSTEM/: $misplaced"
    repeated=$(echo "$found" | sed 's|.*/||' | sort | uniq -d)
    [ -z "$repeated" ] || { echo "tests/suite.sh: $1 has several tests named $repeated" >&2 && exit 2; }
}
check_folder tests/cluster 'test_*.sh'
check_folder tests/sql/pg '*.slt'
check_folder tests/sql/isolation '*.iso'
check_folder tests/unit/server 'test_*.c'

is_in_subsystem() { matches "$1" "$subsystem_patterns"; }

# subsystems_of NAME prints the subsystems that the name stands for, or nothing.
subsystems_of() {
    awk -v name="$1" '$1 == name { if ($2 == "=") { $1 = $2 = ""; print } else print name; exit }' tests/subsystems.txt
}
patterns_of() {
    echo "cluster/$1/* unit/$1/* unit/server/$1/*"
    sed -n "s/^$1 //p" tests/subsystems.txt
}

# shellcheck disable=SC2153 # run.sh sets SUBSYSTEM.
list_subsystem() {
    subsystems=$(subsystems_of "$SUBSYSTEM")
    [ -n "$subsystems" ] || refuse "tests/run.sh: there is no subsystem '$SUBSYSTEM'"

    suite "$SQL_SUITE"
    subsystem_patterns=
    for subsystem in $subsystems; do
        subsystem_patterns="$subsystem_patterns $(patterns_of "$subsystem")"
        # The subsystem that has one of these scripts runs it on every folder.
        if [ -d "tests/sql/pg/$subsystem" ] && [ "$subsystem" != sql ]; then
            script shared "postgres:$subsystem" TABLETS=3 SQL_FOLDER="$subsystem"
        fi
        if [ -d "tests/sql/isolation/$subsystem" ] && [ "$subsystem" != transaction ]; then
            script shared "isolation:$subsystem" SQL_FOLDER="$subsystem"
        fi
    done
    filtered is_in_subsystem list_short
    filtered is_in_subsystem list_slow
}

# ---- make test ----

SHORT_PATTERNS=$(grep '^[^#]' tests/short.txt)
is_short() { matches "$1" "$SHORT_PATTERNS"; }

# No test of the short list gets a low priority, at which other programs could starve it.
keep_short() { is_short "$1" && { [ "$queue" = alone ] || queue=shared; }; }
keep_long() { ! is_short "$1"; }

list_short() { filtered keep_short list_features; }

# ---- The tests that short.txt divides between the two targets ----

list_features() {
    list_sql_files
    list_cluster_scripts
    list_unit_tests
    list_simulations
    list_disturbed
    list_fuzzers

    suite 'model checkers'
    for checker in "$B"/tests/model/*_explorer; do
        background "model/${checker##*/}" "$checker" check
    done

    suite 'conventions and tools'
    background bench/tpch_gen tests/bench/tpch_test.sh "$B/tests/bench/tpch_gen"
    background tidy/checker tests/tidy/tidy_test.sh "$B/tests/tidy/tidy"
    background tidy/tree "$B/tests/tidy/tidy" .
    background tidy/symbols tests/tidy/symbols.sh "$B"
    background console/check tests/console/check.sh
    background tidy/words tests/tidy/words.sh
    background tidy/size tests/tidy/size.sh
    background tidy/tables tools/source_tables.pl --check
    background tidy/workflows tests/tidy/workflows.sh
    background tidy/build tests/tidy/build_test.sh
    shared tidy/runner env BUILD="$B" tests/tidy/runner_test.sh
    shared kubernetes/chart tests/kubernetes/chart_test.sh "$B"
}

list_sql_files() {
    suite "$SQL_SUITE"
    script shared postgres TABLETS=3 PART=1/3
    script shared postgres:part_2 TABLETS=3 PART=2/3
    script shared postgres:part_3 TABLETS=3 PART=3/3
    script shared walls TABLETS=3
    script shared drivers
    script shared index_plans
    script sensitive isolation
    script alone large_value TABLETS=3

    suite "$REPEATED_SUITE"
    script sensitive isolation_remote
}

list_cluster_scripts() {
    suite 'cluster scripts'
    script shared generated SEEDS=1..1 FIXED_LEADERS=1
    script sensitive scenes:remote REMOTE=1
    for path in $(printf '%s\n' tests/cluster/*/test_*.sh | LC_ALL=C sort -t / -k 4); do
        name=${path#*/test_}
        name=${name%.sh}
        case $name in
        # These are listed above.
        postgres | walls | drivers | index_plans | isolation | isolation_remote | large_value | generated) ;;
        # These are in list_slow.
        changing_tables | cores | flips | late_start | lost_partition | no_room | rebalance | survival) ;;
        # This one may link the programs again.
        install) script alone "$name" ;;
        # These depend on how fast a statement runs.
        admission | cost_model | greedy) script alone "$name" ;;
        # These expect that no leader changes and no node seems slow unless the script causes it.
        colocation | console_incidents | follower_reads | reference_tables | group_recovery | leader_check | leaders | lost_group | machines | members | pause | rolling_restart | shares | stall | tablespace_regions | tablets | transfers | range_soak | range_transfers | zones)
            script sensitive "$name"
            ;;
        # This one expects a running primary to archive within each write lease.
        promotion_series) script sensitive "$name" ;;
        # These mount file systems and check what the nodes report about their disks.
        full_disk | status) script alone "$name" ;;
        # These depend on how soon a statement starts to wait.
        scenes | sequence_loans | temporary) script sensitive "$name" ;;
        *) script shared "$name" ;;
        esac
    done
}

list_unit_tests() {
    suite 'unit tests'
    for source in $(find tests/unit -name 'test_*.c' | LC_ALL=C sort); do
        name=${source#tests/}
        name=${name%.c}
        case $name in
        unit/raft/*) kind=background ;;
        # These use short timers, or release a port that the kernel chose and then bind it again.
        unit/base/* | unit/server/*) kind=alone ;;
        *) kind=shared ;;
        esac
        "$kind" "$name" "$B/tests/$name"
    done
}

list_fuzzers() {
    suite fuzzers
    shared fuzz/all tests/fuzz/run_all.sh 1000 "$B"/tests/fuzz/fuzz_*
}

# disturb NAME ARGUMENT... runs SQL files in the simulator of tests/sim/disturb.
disturb() {
    name=$1
    shift
    background "$name" "$B/tests/sim/disturb_sim" "$@"
}
disturb_all() { disturb "$@" tests/sql/pg/*/*.slt tests/sql/walls/*.slt tests/sql/session/*.slt; }

list_disturbed() {
    suite 'SQL files, disturbed'
    disturb_all disturb/sample --rounds 1..2 --every 7
    disturb disturb/side_effects --seeds 1..4 tests/sql/pg/*/*_side_effects.slt \
        tests/sql/pg/session/lastval_arguments.slt tests/sql/pg/write/late_checks_and_locks.slt
    disturb disturb/moves --rounds 1..3 --only move tests/sql/pg/catalog/declared_size.slt
    disturb_all disturb/ranges --rounds 1..1 --every 15 --only split,join
    disturb disturb/repeated_column --seeds 2..2 --only split,join tests/sql/walls/index_column_twice.slt
    disturb disturb/redefined --seeds 1..2 --rounds 1..3 --only move tests/sql/pg/schema/index_redefined.slt
    disturb disturb/jobs --seeds 1..4 --only restart tests/sql/pg/schema/job_steps.slt
    disturb disturb/subqueries --seeds 1..2 --rounds 1..2 --only restart tests/sql/pg/security/access_leaks.slt
    disturb disturb/long_replay --seeds 44498138 --rounds 7 --lines 1..7 tests/sql/pg/types/calendar_fields.slt
    disturb disturb/released_locks --seeds 1..4 --only reset,leader,crash tests/sql/pg/schema/savepoint_locks.slt
}

list_simulations() {
    suite simulations
    simulation raft raft --seeds 1..500
    simulation store store --seeds 1..6
    simulation store_scenes store --scenes 2
    simulation engine engine --seeds 1..15
    simulation engine_every engine --every 16
    simulation kv kv --seeds 1..200
    simulation kv_late_request kv --seeds 3678..3678
    simulation kv_unheard_writer kv --seeds 6020..6020
    simulation kv_journal kv --seeds 1..60 --journal
    simulation kv_stack_journal kv_stack --seeds 1..4 --journal
    simulation kv_followers kv --seeds 1..60 --followers
    simulation kv_lazy kv --seeds 1..20 --lazy
    simulation kv_clock_service kv --seeds 1..20 --lazy --nodes 5 --ms 8000
    simulation kv_stack_followers kv_stack --seeds 1..4 --followers
    simulation kv_stack kv_stack --seeds 1..10
    simulation cluster cluster --seeds 1..8
    simulation cluster_everything cluster --seeds 1..10 --everything
    simulation cluster_drawn cluster --seeds 1..6 --changes all --optimizations drawn
    simulation cluster_drawn_lists cluster --seeds 7..12 --lists --optimizations drawn
    simulation kv_stack_ranges kv_stack --seeds 1..6 --ranges
    simulation kv_stack_ranges_followers kv_stack --seeds 1..4 --ranges --followers
    simulation kv_stack_record_ahead kv_stack --seeds 742191..742191 --ranges --followers
    simulation kv_stack_spilled_rollback kv_stack --seeds 10181..10181 --ranges
    simulation cluster_ranges cluster --seeds 1..3 --ranges --changes all --backup
    simulation cluster_ranges_full cluster --seeds 1..4 --full-moves
    simulation cluster_ranges_costs cluster --seeds 1..1 --move-costs
    simulation cluster_ranges_lists cluster --seeds 1..4 --ranges --lists
    simulation cluster_ranges_members cluster --seeds 1..2 --ranges --members --big --ms 6000
    simulation cluster_resharding cluster --seeds 1..2 --changes tablets
    simulation cluster_big cluster --seeds 1..3 --big --everything
    simulation cluster_stop_fetching cluster --seeds 852..852 --everything --ms 3000
    simulation cluster_slow_disk cluster --seeds 1..2 --slow-disk --calm --ms 200
    simulation cluster_starved cluster --seeds 1..2 --starved --calm --ms 200
    simulation cluster_duplicates cluster --seeds 1..2 --duplicates --calm --ms 2000
    simulation cluster_lists cluster --seeds 1..4 --lists
    simulation cluster_rewrites cluster --seeds 1..2 --changes retype,primary,foreign,tablets --backup \
        --optimizations online_rewrite_bytes=eager
    simulation cluster_jobs cluster --seeds 60..62 --optimizations eager \
        --changes concurrently,primary,tablets,retype,column,truncate,foreign
    simulation cluster_lists_eager cluster --seeds 5..7 --lists --optimizations eager
    simulation cluster_recovery cluster --seeds 1..12 --recovery
    simulation cluster_recovery_in_backup cluster --seeds 79088350..79088350 --recovery
    simulation cluster_recovery_expired cluster --seeds 6456810..6456810 --recovery
    simulation cluster_failovers cluster --seeds 1..2 --failovers
    simulation cluster_handovers cluster --seeds 3..4 --failovers \
        --optimizations lock_log_bytes=eager,transaction_spill_bytes=eager
    simulation cluster_links cluster --seeds 1..2 --links --lanes
    simulation cluster_freeze cluster --seeds 1..1 --freeze
    simulation cluster_gaps cluster --seeds 1..3 --gaps
    simulation cluster_fence cluster --seeds 1..3 --fence --optimizations lock_log_bytes=65536
    simulation cluster_slow_links cluster --seeds 1..1 --slow-links --optimizations follower_backlog_bytes=65536
    simulation cluster_buffers cluster --seeds 1..1 --buffers
    simulation cluster_round_trips cluster --round-trips
    simulation cluster_regions cluster --seeds 1..1 --regions
    simulation cluster_scale cluster --scale 12,24,15:150
    simulation cluster_sparse cluster --seeds 9..11 --members --ms 4000 \
        --optimizations sparse_heartbeat_nodes=eager
    simulation cluster_policies cluster --seeds 1..2 --policies --ms 8000
    simulation cluster_survival cluster --seeds 1..4 --survival
    simulation cluster_queries cluster --seeds 1..2 --queries --lanes --optimizations eager
    simulation cluster_short_scans cluster --seeds 1..3 --short-scans
    simulation cluster_commit_costs cluster --seeds 1..1 --commit-costs
    simulation cluster_load cluster --seeds 1..1 --load
    simulation cluster_forwarding cluster --seeds 1..3 --forwarding
    simulation cluster_forwarding_calm cluster --seeds 1..2 --forwarding --calm
    simulation cluster_distant cluster --seeds 1..3 --distant
    simulation cluster_distant_calm cluster --seeds 1..1 --distant --calm
    simulation cluster_targets cluster --seeds 1..1 --targets
    simulation cluster_sequence cluster --seeds 1..4 --sequence
    simulation cluster_sequence_calm cluster --seeds 1..2 --sequence --calm --members --ms 2000
    simulation cluster_lanes cluster --seeds 1..2 --lanes --twice --ms 500
}

# ---- make test-long ----

list_long() {
    list_static
    list_slow
}

list_static() {
    suite 'static analysis (source files)'
    background tidy/analyser tests/tidy/analyse.sh "$B"
    background tidy/lint tests/tidy/lint.sh "$B"
    background bench/check tests/bench/check.sh
    background tidy/analyser_test tests/tidy/analyse_test.sh
}

list_slow() {
    suite simulations
    # list_bugs includes the named bugs.
    case " $LISTS " in *' bugs '*) ;; *) background sim/bugs tests/sim/bugs.sh "$B" named ;; esac
    simulation raft:more_seeds raft --seeds 501..2000
    simulation store:more_seeds store --seeds 7..20
    simulation engine:more_seeds engine --seeds 16..40
    simulation cluster:more_seeds cluster --seeds 9..20
    simulation cluster_survival:more_seeds cluster --seeds 5..20 --survival
    simulation cluster_survival:leaving_region cluster --seeds 98..98 --survival
    simulation cluster_survival:entering_region cluster --seeds 131..131 --survival
    simulation cluster_survival:unfinished_move cluster --seeds 240..240 --survival
    simulation cluster_survival:before_move cluster --seeds 88..88 --survival
    simulation cluster_survival:changing_votes cluster --seeds 455..455 --survival

    suite "$REPEATED_SUITE"
    for part in 1 2 3; do
        script shared "postgres:one_tablet_$part" TABLETS=1 PART="$part/3"
    done
    script shared walls:one_tablet TABLETS=1
    script alone large_value:one_tablet TABLETS=1
    script alone cores

    suite 'SQL files, repeated in optimization modes'
    sensitive modes/eager tests/cluster/sql/modes.sh "$B" eager
    sensitive modes/off_retry tests/cluster/sql/modes.sh "$B" off,retry
    sensitive modes/ranges env TABLETS=1 tests/cluster/sql/modes.sh "$B" shuffle_ranges=retry
    sensitive modes/drawn tests/cluster/sql/modes.sh "$B" seed=2
    for part in 1 2 3; do
        sensitive "modes/off_three_nodes_$part" env NODES=3 PART="$part/3" tests/cluster/sql/modes.sh "$B" off
    done

    suite 'cluster scripts'
    script shared generated:more_seeds SEEDS=2..6 FIXED_LEADERS=1
    script shared late_start
    script sensitive lost_partition
    script sensitive survival
    for name in changing_tables flips no_room rebalance; do
        script alone "$name"
    done

    filtered keep_long list_features
}

# ---- make lint ----

list_lint() {
    suite 'static analysis (changed files)'
    background tidy/tree "$B/tests/tidy/tidy" .
    background tidy/words tests/tidy/words.sh
    background tidy/size tests/tidy/size.sh
    background tidy/lint:changed tests/tidy/lint.sh "$B" --changed
    background tidy/analyser:changed tests/tidy/analyse.sh "$B" --changed

    tests/changed.sh >"$TMP/changed" || exit 2
    if grep -q '^tests/bench/' "$TMP/changed"; then
        background bench/check tests/bench/check.sh
    fi
    if grep -qE '^(client|tests)/console/|\.mjs$' "$TMP/changed"; then
        background console/check tests/console/check.sh
    fi
}

# ---- make test-fresh ----

# fresh_seeds A..B prints as many seeds, starting at FRESH_SEED.
fresh_seeds() { echo "$FRESH_SEED..$((FRESH_SEED + ${1#*..} - ${1%..*}))"; }

# The simulations and the generators run with seeds that nobody has selected.
list_fresh() {
    : "${FRESH_SEED:=$(shuf -i 10000-100000000 -n 1)}"
    echo "To repeat this run, set FRESH_SEED=$FRESH_SEED." >&2
    simulation() {
        [ "$3" = --seeds ] || return 0
        name=fresh/$1 simulator=$B/tests/sim/$2_sim seeds=$(fresh_seeds "$4")
        shift 4
        background "$name" "$simulator" --seeds "$seeds" "$@"
    }
    list_simulations

    suite 'SQL files, disturbed'
    disturb_all fresh/disturb --seeds "$(fresh_seeds 1..10)" --disturbances 100000
    disturb_all fresh/disturb:more_seeds --seeds "$((FRESH_SEED + 10))..$((FRESH_SEED + 19))" --disturbances 100000

    suite generators
    for generator in generated generated_alter changes conflicts; do
        script shared "$generator:fresh" SEEDS="$(fresh_seeds 1..4)" FIXED_LEADERS=1
    done
    shared fresh/fuzz env SEED="$FRESH_SEED" tests/fuzz/run_all.sh 1000 "$B"/tests/fuzz/fuzz_*
}

# ---- make sim-bugs and make fuzz ----

list_bugs() {
    suite 'injected bugs'
    for part in $(seq 8); do
        background "sim/bugs:all_$part" env PART="$part/8" tests/sim/bugs.sh "$B"
    done
}

list_fuzz() {
    suite fuzzers
    for fuzzer in "$B"/tests/fuzz/fuzz_*; do
        background "fuzz/${fuzzer##*/}" tests/fuzz/run_all.sh "${FUZZ_RUNS:?}" "$fuzzer"
    done
}

# ---- make upgrade-test ----

list_upgrade() {
    suite 'upgrade from the previous release'
    alone cluster/upgrade/upgrade.sh tests/cluster/upgrade/upgrade.sh "$B" "${PREVIOUS_BUILD:?}"
    alone cluster/upgrade/upgrade_replication.sh \
        tests/cluster/upgrade/upgrade_replication.sh "$B" "$PREVIOUS_BUILD"
    alone cluster/upgrade/upgrade_access.sh tests/cluster/upgrade/upgrade_access.sh "$B" "$PREVIOUS_BUILD"

    suite 'upgrade of killed clusters'
    for old in ${OLDER_BUILDS:?} "$PREVIOUS_BUILD"; do
        for nodes in 3 6; do
            alone "cluster/upgrade/upgrade_stopped.sh:$(printf %.8s "${old##*/}"):$nodes" \
                env NODES="$nodes" tests/cluster/upgrade/upgrade_stopped.sh "$B" "$old"
        done
    done
}

# ---- make release-test ----

# These tests use real nodes, because the simulators intercept calls that the release build inlines.
list_release() {
    suite 'SQL files, repeated with the release build'
    script shared postgres:release TABLETS=3 PART=1/3
    sensitive modes/drawn:release env PART=2/3 tests/cluster/sql/modes.sh "$B" seed=2
    sensitive modes/ranges:release env TABLETS=1 PART=3/6 tests/cluster/sql/modes.sh "$B" shuffle_ranges=retry

    suite 'cluster scripts, repeated with the release build'
    background tidy/allocator tests/tidy/allocator.sh "$B/cairnd"
    for name in tpch memory memory_budget bad_input crash_spread leader_faults; do
        script alone "$name:release"
    done
    alone bench/partial_faults python3 -B tests/bench/partial_faults/run.py "$B" --nodes 3 --faults 11
    alone cluster/upgrade/upgrade.sh:release tests/cluster/upgrade/upgrade.sh "$B" "${PREVIOUS_BUILD:?}"
}

# ---- make coverage ----

# These are the tests of list_features that run Cairn's code, with fewer seeds for the simulators. To
# save time, no test runs alone, so a test that is sensitive to load may fail here.
list_coverage() {
    alone() { shared "$@"; }
    list_sql_files
    list_cluster_scripts
    list_unit_tests
    list_fuzzers

    suite simulations
    simulation raft raft --seeds 1..100
    simulation store store --seeds 1..5
    simulation engine engine --seeds 1..10
    simulation kv kv --seeds 1..50
    simulation cluster_everything cluster --seeds 1..5 --everything
    simulation cluster_big cluster --seeds 1..1 --big --everything
}
