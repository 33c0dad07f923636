#!/bin/sh
# run.sh runs the tests, prints the count of each suite, and ends with "N passed, N failed".
#
#   tests/run.sh [LIST...] BUILD_DIR [PATTERN...]
#
# With patterns, only the tests whose name contains one of them run. LIST is --short (make test),
# --long (make test-long, which consists of --static and --slow), --lint (make lint), --share (a part
# of --slow), --fresh (make test-fresh), --upgrade (make upgrade-test), --sanitizers (make sanitize),
# --bugs (make sim-bugs), --fuzz (make fuzz), --coverage (make coverage), --release (make
# release-test) or --subsystem NAME (make test SUBSYSTEM=NAME). Without it, the tests come from both the
# short and the long list.
#
#   JOBS           the number of processors to keep busy (all, but at most 8); see the kinds below
#   CI=true        makes each skip a failure
#   TEST_TIMEOUT   the seconds after which a test fails; a background test gets four times that. The
#                  default is five times the recorded duration but at least 300, or 900 without a record.
#   STOP_EARLY=1   starts no test after a failure
#   RECORD=1       writes the durations of the tests that pass to DURATIONS (tests/durations.txt)
#   DRY_RUN=1      prints the selected tests and runs nothing
#   TEST_LISTS     a file to read instead of tests/suite.sh, for the test of this script
#
# Each case of a cmocka program counts as one test. Any other command either prints its own line
# "N passed, N failed", or counts as one test by its exit status. The output of a test is printed
# only if it fails, and then in one piece.
#
# A test prints "SKIPPED: reason" for each part that it could not run, and "RETRIED: reason" for each
# retry after a failure. The summary repeats and counts these lines, and cmocka's skipped cases.
set -u
USAGE='usage: tests/run.sh [--short | --long | --static | --slow | --lint | --share | --fresh | --upgrade |
                     --bugs | --fuzz | --sanitizers | --coverage | --release | --subsystem NAME]...
                    BUILD_DIR [PATTERN...]'
LISTS=
while :; do
    case ${1:-} in
    --short | --long | --static | --slow | --lint | --share | --fresh | --upgrade | --bugs | --fuzz | \
        --sanitizers | --coverage | --release)
        LISTS="${LISTS:+$LISTS }${1#--}" && shift
        ;;
    --subsystem) LISTS="${LISTS:+$LISTS }subsystem" SUBSYSTEM=${2:?$USAGE} && shift 2 ;;
    -*) echo "$USAGE" >&2 && exit 2 ;;
    *) break ;;
    esac
done
: "${LISTS:=short long}"
# shellcheck disable=SC2034 # The lists use B.
B=${1:?$USAGE}
shift
[ $# -gt 0 ] || set -- ''
: "${DURATIONS:=tests/durations.txt}" "${JOBS:=$(nproc | awk '{ print ($1 > 8 ? 8 : $1) }')}"
case $JOBS in
*[!0-9]* | 0*) echo "tests/run.sh: JOBS must be a positive number, not '$JOBS'" >&2 && exit 2 ;;
esac
TMP=$(mktemp -d)
trap 'rm -rf "$TMP"' EXIT

# ---- Selecting tests ----

# A list calls `suite TITLE` and then, for each test of that suite, one of these with NAME COMMAND...:
#
#   shared       The test tolerates a busy machine. JOBS shared tests run at once. When the sensitive
#                tests have ended, JOBS / 2 further shared tests take their place. A list without
#                sensitive tests runs 3 * JOBS at once, because most tests wait for timers.
#   sensitive    The test mostly waits, but its nodes must get a processor promptly. JOBS sensitive
#                tests run beside the shared ones, at a higher priority. With JOBS=1 they run first.
#   alone        The test needs the whole machine or changes what others use. It runs after the
#                shared tests, and only background tests run beside it.
#   background   The result does not depend on real time. The test runs at the lowest priority, in
#                the processor time that the other tests leave.
#
# Of each kind, the tests without a recorded duration start first, and then the longest.
suite() { suite_title=$1; }
shared() { enqueue shared "$@"; }
sensitive() { enqueue sensitive "$@"; }
alone() { enqueue alone "$@"; }
background() { enqueue background "$@"; }

# filtered FILTER LIST keeps the tests of a list for which `FILTER NAME` succeeds. The filter may give a
# test another kind by setting the variable queue. Calls can be nested, and the inner filter runs first.
filters=
filtered() {
    filters="$1 $filters"
    "$2"
    filters=${filters#* }
}

# recorded_duration NAME prints the test's elapsed and CPU seconds, or nothing.
recorded_duration() { awk -v name="$1" '$1 == name { print $2, $3 }' "$DURATIONS"; }

# Appends the test's number and duration to its queue, and writes the file $TMP/NUMBER.test with
# the suite, the name and the words of the command, one on each line.
selected=0
enqueue() {
    queue=$1
    shift
    for filter in $filters; do
        "$filter" "$1" || return 0
    done
    echo "$1" | grep -Ff "$TMP/patterns" >>"$TMP/names" || return 0
    selected=$((selected + 1))
    printf '%s\n' "$suite_title" "$@" >"$TMP/$selected.test"
    duration=$(recorded_duration "$1")
    echo "$selected ${duration:-unknown}" >>"$TMP/$queue"
    [ -z "${DRY_RUN:-}" ] || printf '%-10s  %-52s  %s\n' "$queue" "$1" "$suite_title"
}

printf '%s\n' "$@" >"$TMP/patterns"
touch "$TMP/shared" "$TMP/sensitive" "$TMP/alone" "$TMP/background" "$TMP/left_out" "$TMP/measured"
# shellcheck source=tests/suite.sh
. "${TEST_LISTS:-tests/suite.sh}"
# shellcheck source=tests/sanitizer_suite.sh
. tests/sanitizer_suite.sh
# shellcheck source=tests/share_suite.sh
. tests/share_suite.sh
for list in $LISTS; do
    "list_$list"
done
for pattern; do
    grep -qF -e "$pattern" "$TMP/names" && continue
    echo "tests/run.sh: no test has '$pattern' in its name; DRY_RUN=1 lists the names" >&2
    exit 2
done
[ -z "${DRY_RUN:-}" ] || exit 0

# ---- Running tests ----

# count STATUS OUTPUT_FILE sets ok and bad to the numbers of passed and failed tests.
count() {
    line=$(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$2" | tail -n 1)
    ok=$(grep -ac '^\[       OK \]' "$2")
    bad=$(grep -aE '^\[  FAILED  \] [a-z]' "$2" | sort -u | wc -l)
    if [ -n "$line" ]; then
        ok=${line%% passed*}
        bad=$(echo "$line" | sed 's/.*passed, \([0-9]*\) failed.*/\1/')
    elif [ "$ok" -eq 0 ] && [ "$bad" -eq 0 ] && [ "$1" -eq 0 ]; then
        ok=1
    fi
    # A crash or a leak after the last test is a failure too.
    [ "$1" -eq 0 ] || [ "$bad" -gt 0 ] || bad=1
}

# cpu_seconds FILE prints the processor time of the children that ended between two calls of `times`.
cpu_seconds() {
    awk -F '[ms ]+' 'NR % 2 == 0 { used = 60 * ($1 + $3) + $2 + $4 - used } END { printf "%.0f", used }' "$1"
}

# run_test NUMBER COMMAND_PREFIX... runs one test, prints its result and writes $TMP/NUMBER.result.
run_test() {
    files=$TMP/$1
    shift
    {
        read -r suite_title
        read -r name
        while IFS= read -r word; do set -- "$@" "$word"; done
    } <"$files.test"
    began=$(date +%s)
    times >"$files.times"
    "$@" >"$files.out" 2>&1 </dev/null &
    children=$!
    wait "$children" 2>>"$files.out"
    status=$?
    children=
    times >>"$files.times"
    elapsed=$(($(date +%s) - began)) cpu=$(cpu_seconds "$files.times")
    cost="$elapsed s, CPU $cpu s"
    count "$status" "$files.out"
    {
        sed -n 's/^\[  SKIPPED \] \([a-z]\)/SKIPPED: \1/p' "$files.out" | sort -u
        grep -aE '^(SKIPPED|RETRIED): ' "$files.out"
    } | awk -v name="$name" '{ $1 = tolower($1) " " name ":"; print }' >"$files.notes"
    skips=$(grep -ac '^skipped: ' "$files.notes")
    [ "${CI:-}" != true ] || bad=$((bad + skips))
    if [ "$bad" -eq 0 ] && [ "$skips" -gt 0 ]; then
        echo "skip  $name ($ok, $cost)"
    elif [ "$bad" -eq 0 ]; then
        echo "ok    $name ($ok, $cost)"
        # The elapsed time of a background test only shows how busy the other tests were.
        [ "$queue" != background ] || elapsed=$cpu
        echo "$name $elapsed $cpu" >>"$TMP/measured"
    else
        [ -z "${STOP_EARLY:-}" ] || touch "$TMP/stopped"
        echo "FAIL  $name (exit status $status, $cost)"
        grep -a -m 5 '^FAILED: ' "$files.out"
        tail -c 6000 "$files.out" | awk '{ print "      " $0 }'
    fi >"$files.report"
    {
        flock 9
        echo "$ok $bad" >"$files.result"
        set -- "$TMP"/*.result
        sed "1s|\$| [$#/$selected]|" "$files.report"
    } 9<"$TMP"
}

# A signal is passed down to the tests, which stop their nodes before the runner exits.
children=
stop_children() {
    trap '' INT TERM HUP
    for child in $children; do
        grep -qs "^PPid:[[:space:]]*$self\$" "/proc/$child/status" && kill "$child"
    done
    wait
    exit 1
}
forward_signals() {
    read -r self _ </proc/self/stat
    trap stop_children INT TERM HUP
}

# time_limit NUMBER prints the seconds that a test of the current queue may take.
time_limit() {
    awk -v number="$1" -v limit="${TEST_TIMEOUT:-0}" -v queue="$queue" '$1 == number {
        if (!limit)
            limit = $2 == "unknown" ? 900 : $2 < 60 ? 300 : 5 * $2
        print queue == "background" ? 4 * limit : limit
    }' "$TMP/$queue"
}

# worker QUEUE COMMAND_PREFIX... runs each test of the queue that no other worker has taken.
worker() {
    children=
    forward_signals
    queue=$1
    shift
    for number in $(sed 's/unknown/inf/' "$TMP/$queue" | sort -s -k 2,2gr | cut -d ' ' -f 1); do
        [ ! -e "$TMP/stopped" ] || break
        if mkdir "$TMP/$number.taken" 2>/dev/null; then
            run_test "$number" "$@" timeout -k 60 "$(time_limit "$number")"
        fi
    done
}

# start_workers COUNT QUEUE COMMAND_PREFIX... sets started to the process IDs of the new workers.
start_workers() {
    started=
    workers=$1
    shift
    for _ in $(seq "$workers"); do
        worker "$@" &
        started="$started $!"
        children="$children $!"
    done
}

forward_signals
lowest='' niceness=0
[ "$(wc -l <"$TMP/background")" -eq "$selected" ] || lowest=tests/when_idle.sh
[ ! -s "$TMP/sensitive" ] || niceness=5
start_workers "$JOBS" background $lowest
start_shared() { start_workers "$1" shared nice -n "$niceness"; }
start_shared $((JOBS > 1 ? JOBS : 0))
first_workers=$started
start_workers "$JOBS" sensitive
# shellcheck disable=SC2086
wait $started
start_shared $((JOBS == 1 ? 1 : niceness ? JOBS / 2 : 2 * JOBS))
# shellcheck disable=SC2086
wait $first_workers $started
start_workers 1 alone
wait

# ---- The summary ----

if [ -n "${RECORD:-}" ]; then
    awk '!seen[$1]++' "$TMP/measured" "$DURATIONS" | LC_ALL=C sort -o "$DURATIONS"
fi

cat "$TMP"/*.notes >"$TMP/notes"
# A test without a result, for example because its worker was killed, counts as failed.
for number in $(seq "$selected"); do
    { read -r suite_title && read -r name; } <"$TMP/$number.test"
    if [ -e "$TMP/stopped" ] && [ ! -e "$TMP/$number.taken" ]; then
        echo "$name" >>"$TMP/left_out"
        continue
    fi
    ok=0 bad=1
    [ ! -s "$TMP/$number.result" ] || read -r ok bad <"$TMP/$number.result"
    printf '%s\t%s\t%s\t%s\n' "$suite_title" "$name" "$ok" "$bad"
done >"$TMP/results"
if [ -s "$TMP/left_out" ]; then
    echo "$(wc -l <"$TMP/left_out") tests were left out."
    xargs <"$TMP/left_out" | fold -s -w 150 | sed 's/^/    /'
fi
awk -F '\t' -v notes="$TMP/notes" '
    !($1 in ok) { titles[++count] = $1 }
    { ok[$1] += $3; bad[$1] += $4; passed += $3; failed += $4 }
    $4 > 0 { failures = failures "failed: " $2 "\n" }
    END {
        print ""
        for (i = 1; i <= count; i++)
            printf "suite %-48s %6d passed, %d failed\n", titles[i], ok[titles[i]], bad[titles[i]]
        while ((getline note <notes) > 0) {
            print note
            if (note ~ /^skipped/) skipped++; else retried++
        }
        printf "%s%d skipped, %d retried\n", failures, skipped, retried
        printf "%d passed, %d failed\n", passed, failed
        exit (failed > 0)
    }' "$TMP/results"
