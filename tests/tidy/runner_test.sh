#!/bin/sh
# runner_test.sh checks tests/run.sh on lists of made-up tests, and the retries and the port
# reservation of tests/cluster/support/common.sh. It ends with "N passed, N failed".
. "$(dirname "$0")/../cluster/support/common.sh"
DIR=$(mktemp -d)
unset CI RECORD STOP_EARLY
export DIR JOBS=2 TEST_LISTS="$DIR/lists" TEST_TIMEOUT=120

# The two tests named "meet" each wait for the other, so they pass only if they run at once.
cat >"$TEST_LISTS" <<'END'
meet='touch "$DIR/$0"; until [ -e "$DIR/$1" ]; do sleep 0.05; done; sleep 0.2; touch "$DIR/$0.done"'
list_short() {
    suite first
    alone good/after test -e "$DIR/a.done" -a -e "$DIR/b.done"
    shared good/meet_a sh -c "$meet" a b
    sensitive good/meet_b sh -c "$meet" b a
    suite second
    background good/counted echo '5 passed, 0 failed'
    shared bad/counted printf '%s\n' 'the reason' '2 passed, 3 failed'
    shared bad/crash sh -c 'echo "[       OK ] one"; exit 3'
    alone bad/missing "$DIR/missing"
}
list_long() {
    suite first
    shared good/long true
    shared noted/script printf '%s\n' 'RETRIED: why' 'RETRIED: why' 'SKIPPED: no tool' '0 passed, 0 failed'
    shared noted/unit printf '%s\n' '[       OK ] a' '[  SKIPPED ] b' '[  SKIPPED ] 1 test(s)' '[  SKIPPED ] b'
    shared endless sh -c 'echo $$ >"$DIR/pid"; exec sleep 600'
}
END

# summary ARGUMENT... prints the runner's exit status and what follows the results of the tests. It
# omits the numbers of skips and retries if both are zero.
summary() {
    tests/run.sh "$@" >"$DIR/out" 2>&1
    echo "$?|$(sed '1,/^$/d' "$DIR/out" | grep -vx '0 skipped, 0 retried' | tr -s ' ' | paste -sd '|' -)"
}

check 'both lists' \
    '0|suite first 4 passed, 0 failed|suite second 5 passed, 0 failed|9 passed, 0 failed' \
    "$(summary build good/)"
check 'the progress' '1/5 2/5 3/5 4/5 5/5' "$(sed -n 's/^ok .*\[\(.*\)\]$/\1/p' "$DIR/out" | xargs)"
check 'one list' '0|suite first 1 passed, 0 failed|1 passed, 0 failed' "$(summary --long build good/)"
names='failed: bad/counted|failed: bad/crash|failed: bad/missing'
check 'failures' "1|suite second 3 passed, 5 failed|$names|3 passed, 5 failed" "$(summary build bad/)"
check 'the output follows its test' '      the reason' \
    "$(grep -A 1 '^FAIL  bad/counted' "$DIR/out" | tail -n 1)"
check 'a pattern that matches nothing' '2|' "$(summary build nothing)"
check 'one of two patterns matches nothing' '2|' "$(summary build good/long nothing)"
check 'several patterns, one at a time' '6 passed, 0 failed' \
    "$(JOBS=1 summary build good/long good/counted d/long | sed 's/.*|//')"
notes='retried: noted/script: why|retried: noted/script: why|skipped: noted/script: no tool|skipped: noted/unit: b'
check 'skips and retries' "0|suite first 1 passed, 0 failed|$notes|2 skipped, 2 retried|1 passed, 0 failed" \
    "$(summary build noted/)"
check 'a skipped test is not ok' 2 "$(grep -c '^skip  noted/' "$DIR/out")"
check 'a skip fails in CI' '1|1 passed, 2 failed' "$(CI=true summary build noted/ | sed 's/|.*|/|/')"
check 'a timeout' '1|suite first 0 passed, 1 failed|failed: endless|0 passed, 1 failed' \
    "$(TEST_TIMEOUT=1 summary build endless)"

export DURATIONS="$DIR/durations"
printf '%s\n' 'bad/counted 1 1' 'bad/crash 9 1' 'good/long 500 0' >"$DURATIONS"
check 'the longest test starts first, and its failure stops the run' \
    '1|suite second 1 passed, 1 failed|failed: bad/crash|1 passed, 1 failed' "$(JOBS=1 STOP_EARLY=1 summary build bad/)"
check 'the rest is named' '2 tests were left out. bad/counted bad/missing' "$(grep -A 1 'left out' "$DIR/out" | xargs)"
RECORD=1 summary build good/long good/counted bad/ >/dev/null
check 'only tests that pass are recorded' 'bad/counted bad/crash good/counted good/long' \
    "$(awk '$2 < 500 { print $1 }' "$DURATIONS" | xargs)"
unset DURATIONS

# share DAY chooses 8 of 30 equal tests, of which 3 have changed.
share() { seq 30 | awk '{ print $1, "alone 10 1", ($1 <= 3 ? 1 : 3) }' | tests/share.sh 80 "$1" | sort -n; }
check 'a share has the changed tests, and fills its time' '1 2 3 8' "$(share 1 | head -n 3 | xargs) $(share 1 | wc -l)"
check 'a share is repeatable' "$(share 1)" "$(share 1)"
check 'the shares reach every test' 30 "$(for day in $(seq 30); do share "$day"; done | sort -u | wc -l)"
check 'CI stops at a step without a result' 'echo later: left out after a failure|2 passed, 1 failed|1' "$({
    STOP_EARLY=1 sh -c '. .ci/steps.sh; test_step echo 2 passed, 0 failed; test_step true; build_step echo later; end_steps'
    echo $?
} | tail -n 4 | sed 2d | paste -sd '|' -)"

check 'a missing simulator detects no bug' '0 passed' "$(tests/sim/bugs.sh "$DIR/none" | sed -n '$s/,.*//p')"
check 'a failed command proves no absence' 1 "$(failed=0 && check_absent name text false >/dev/null && echo "$failed")"
. tests/cluster/support/dump.sh
made_up_dump() { # FIRST_COLUMN SECOND_COLUMN SEQUENCE_VALUE
    printf '%s\n' '-- PostgreSQL database dump' '-- Name: a' "$1" '-- Name: b' "$2" '-- Name: s' \
        "SELECT pg_catalog.setval('s', $3, true);" '-- PostgreSQL database dump complete' | canonical_dump
}
made_up_dump x y 5 >"$DIR/dump"
differences() { dump_difference "$DIR/dump" - | wc -l; }
check 'a sequence that is ahead, one that is behind, and exchanged columns' '0 1 4' \
    "$(made_up_dump x y 32 | differences) $(made_up_dump x y 4 | differences) $(made_up_dump y x 5 | differences)"
check 'two failed dumps differ' 2 "$({ true | canonical_dump && true | canonical_dump; } | sort -u | wc -l)"

rm -f "$DIR/pid"
tests/run.sh build endless >"$DIR/out" 2>&1 &
runner=$!
eventually test -s "$DIR/pid"
kill "$runner"
wait "$runner"
check 'a signal ends the runner and its test' '1 ended' \
    "$? $([ -e "/proc/$(cat "$DIR/pid")" ] || echo ended)"

TEST_LISTS='' DRY_RUN=1 tests/run.sh "${BUILD:-build}" | awk '{ print $2 }' >"$DIR/names"
check 'no test is in both targets' '' "$(sort "$DIR/names" | uniq -d)"
check 'every script is in a target' '' "$(cd tests && printf '%s\n' cluster/*/test_*.sh | grep -vxFf "$DIR/names")"
check 'short.txt names existing tests' '' "$(grep -v '^#\|^$\|\*' tests/short.txt | tr -d '!' | grep -vxFf "$DIR/names")"
check 'subsystems.txt names existing tests' '' "$(
    sed -n '/=/!s/^[a-z_]* //p' tests/subsystems.txt | xargs -n 1 | while read -r pattern; do
        grep -qx "$(echo "$pattern" | sed 's/\*/.*/g')" "$DIR/names" || echo "$pattern"
    done
)"

# listed ARGUMENT... prints the names of the real tests that the runner selects, or its first complaint.
listed() {
    TEST_LISTS='' DRY_RUN=1 tests/run.sh "$@" >"$DIR/out" 2>"$DIR/err" || echo "$? $(head -n 1 "$DIR/err")"
    awk '{ print $2 }' "$DIR/out" | LC_ALL=C sort | xargs -r
}
check 'a subsystem has SQL files, short and long scripts, unit tests and simulations' \
    'cluster/schema/test_changes.sh cluster/schema/test_changing_tables.sh cluster/sql/test_postgres.sh:schema cluster/transaction/test_isolation.sh:schema sim/cluster_rewrites unit/server/schema/test_ddl_node' \
    "$(listed --subsystem schema build test_chang postgres isolation ddl_node cluster_rewrites)"
check 'a subsystem has no other tests' "2 tests/run.sh: no test has 'test_backup' in its name; DRY_RUN=1 lists the names" \
    "$(listed --subsystem schema build test_backup)"
check 'a small subsystem stands for others' 'cluster/pgwire/test_files.sh cluster/sql/test_postgres.sh:query' \
    "$(listed --subsystem command build test_files postgres)"
check 'subsystems.txt has every folder of the server' '' "$(for folder in server/*/; do
    grep -qE "^$(basename "$folder")( |\$)" tests/subsystems.txt || echo "$folder"
done)"
check 'small subsystems stand for existing ones' '' "$(sed -n 's/^[a-z_]* *= //p' tests/subsystems.txt | xargs -n 1 |
    while read -r name; do [ -d "tests/cluster/$name" ] || echo "$name"; done)"
check 'an unknown subsystem' "2 tests/run.sh: there is no subsystem 'back'" "$(listed --subsystem back build)"
check 'the message names the subsystems' 1 "$(grep -c ' backup base ' "$DIR/err")"
check 'the SQL files of a subsystem' tests/sql/pg/schema "$(SQL_FOLDER=schema pg_files | xargs dirname | sort -u)"
check 'all SQL files' "$(find tests/sql/pg -name '*.slt' | wc -l)" "$(pg_files | wc -l)"
check 'all transcripts' "$(find tests/sql/isolation -name '*.iso' | wc -l)" "$(isolation_files | wc -l)"

# with_file PATH prints what the runner says about a copy of tests/ that has one more file.
mkdir "$DIR/tree" && cp -rs "$PWD/tests" "$DIR/tree"
with_file() (
    cd "$DIR/tree" && mkdir -p "${1%/*}" && touch "$1" && listed --short build tidy/tree && rm "$1"
)
for path in cluster/test_new.sh cluster/other/test_new.sh cluster/support/test_new.sh cluster/job/deep/test_new.sh; do
    check "$path is refused" "2 tests/suite.sh: these tests must move to tests/cluster/SUBSYSTEM/: tests/$path" \
        "$(with_file "tests/$path")"
done
check 'an SQL file is refused' '2 tests/suite.sh: these tests must move to tests/sql/pg/SUBSYSTEM/: tests/sql/pg/new.slt' \
    "$(with_file tests/sql/pg/new.slt)"
check 'a transcript is refused' \
    '2 tests/suite.sh: these tests must move to tests/sql/isolation/SUBSYSTEM/: tests/sql/isolation/new.iso' \
    "$(with_file tests/sql/isolation/new.iso)"
check 'a unit test is refused' \
    '2 tests/suite.sh: these tests must move to tests/unit/server/SUBSYSTEM/: tests/unit/server/test_new.c' \
    "$(with_file tests/unit/server/test_new.c)"
check 'a repeated name is refused' '2 tests/suite.sh: tests/cluster has several tests named test_backup.sh' \
    "$(with_file tests/cluster/job/test_backup.sh)"
check 'a test in the folder of a subsystem is accepted' tidy/tree "$(with_file tests/cluster/job/test_new.sh)"

echo 'event=group_leads' >"$DIR/n1.log"
note_leaders
check 'no retry without a new leader' 1 "$(sleep() { :; }; may_retry first; echo $?; print_retries)"
echo 'event=group_leads' >>"$DIR/n1.log"
check 'a retry after an election' 'RETRIED: second, after a change of leader' "$(may_retry second && print_retries)"

# Eight scripts start their search at the same block, and hold their ports until all have some.
: >"$DIR/ports"
for _ in 1 2 3 4 5 6 7 8; do
    (
        reserve_ports 0
        echo "$(free_port) $(free_port 1) $(free_port 14)" >>"$DIR/ports"
        until [ "$(wc -l <"$DIR/ports")" -eq 8 ]; do sleep 0.05; done
    ) &
done
wait
check 'scripts that start together get different ports' 72 "$(awk '
    { for (i = 1; i <= NF; i++) print $i "\n" $i + 100 "\n" $i + 200 }' "$DIR/ports" | sort -u | wc -l)"
end_rounds
