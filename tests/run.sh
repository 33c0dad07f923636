#!/bin/sh
# run.sh: every test, one after another; ends with "N passed, N failed".
#
#   tests/run.sh BUILD_DIR [PATTERN]     only tests whose name contains PATTERN
#   tests/run.sh --sanitizers BUILD_DIR [PATTERN]     the tests of sanitizer_suite.sh instead
#
# A unit test is a cmocka program: each of its tests counts. Every other test is a command that either prints a closing line
# "N passed, N failed" of its own, which is added, or counts as one by its exit status. What fails prints its output.
set -u
SUITE=tests/suite.sh
if [ "${1:-}" = --sanitizers ]; then
    SUITE=tests/sanitizer_suite.sh
    shift
fi
B=${1:?usage: tests/run.sh [--sanitizers] BUILD_DIR [PATTERN]}
PATTERN=${2:-}
TMP=$(mktemp -d)
trap 'rm -rf "$TMP"' EXIT
trap 'for job in $running; do kill "${job%%:*}"; done; exit 1' INT TERM
running=
passed=0
failed=0
: "${TEST_TIMEOUT:=900}"

# count NAME STATUS OUTPUT_FILE [NOTE]
count() {
    name=$1 status=$2 out=$3
    line=$(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$out" | tail -n 1)
    ok=$(grep -ac '^\[       OK \]' "$out")
    bad=$(grep -aE '^\[  FAILED  \] [a-z]' "$out" | sort -u | wc -l)
    if [ -n "$line" ]; then
        ok=${line%% passed*}
        bad=$(echo "$line" | sed 's/.*passed, \([0-9]*\) failed.*/\1/')
    elif [ "$ok" -eq 0 ] && [ "$bad" -eq 0 ]; then
        [ "$status" -eq 0 ] && ok=1
    fi
    # A crash or a leak after the last test is a failure too.
    [ "$status" -ne 0 ] && [ "$bad" -eq 0 ] && bad=1
    passed=$((passed + ok))
    failed=$((failed + bad))
    if [ "$bad" -ne 0 ]; then
        echo "FAIL  $name (exit status $status)"
        tail -c 6000 "$out" | sed 's/^/      /'
    else
        echo "ok    $name ($ok${4:-})"
    fi
}

# run NAME COMMAND...
run() {
    name=$1
    shift
    case "$name" in *"$PATTERN"*) ;; *) return ;; esac
    began=$(date +%s)
    timeout "$TEST_TIMEOUT" "$@" >"$TMP/out" 2>&1 </dev/null
    count "$name" $? "$TMP/out" ", $(($(date +%s) - began)) s"
}

# beside NAME COMMAND...: the same, with the processor time that the tests after it leave; counted at the end.
beside() {
    name=$1
    shift
    case "$name" in *"$PATTERN"*) ;; *) return ;; esac
    nice -n 19 timeout 3600 "$@" >"$TMP/beside.${name##*/}" 2>&1 </dev/null &
    running="$running $!:$name"
}

if [ "$SUITE" = tests/suite.sh ]; then
    for t in $(find "$B/tests/unit" -type f -name 'test_*' ! -name '*.*' | LC_ALL=C sort); do
        run "${t#"$B/tests/"}" "$t"
    done
fi
# shellcheck source=tests/suite.sh
. "$SUITE"
for job in $running; do
    wait "${job%%:*}"
    count "${job#*:}" $? "$TMP/beside.${job##*/}"
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
