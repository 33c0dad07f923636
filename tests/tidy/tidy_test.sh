#!/bin/sh
# tidy_test.sh TIDY tests the convention checker. The tree in bad/ breaks every rule at least once,
# and the checker's output for it must equal bad.expected. A clean tree must pass. The script ends
# with "N passed, N failed".
set -u
TIDY=$1
HERE=$(cd "$(dirname "$0")" && pwd)
W=$(mktemp -d)
trap 'rm -rf "$W"' EXIT
passed=0 failed=0
result() { # what, status
    if [ "$2" = 0 ]; then passed=$((passed + 1)); else failed=$((failed + 1)); echo "FAILED: $1"; fi
}

cp -R "$HERE/bad" "$W/bad"
# Exceed the size limits with a 1001-line file, a 71-line function and a 401-line header.
{
    echo "int long_one(int x)"; echo "{"
    awk 'BEGIN { for (i = 0; i < 71; i++) print "    x++;" }'
    echo "}"
    awk 'BEGIN { for (i = 0; i < 927; i++) print "#undef X\n" }'
} >"$W/bad/raft/long.c"
{ echo "/* long.h: too long */"; awk 'BEGIN { for (i = 0; i < 401; i++) print "#undef X\n" }'; } >"$W/bad/raft/long.h"
# Create a dependency cycle of eleven files.
for i in 0 1 2 3 4 5 6 7 8 9 10; do
    { echo "int ring_$i(int x)"; echo "{"; echo "    return ring_$(((i + 1) % 11))(x);"; echo "}"; } >"$W/bad/raft/ring_$i.c"
done
"$TIDY" "$W/bad" >"$W/out" 2>/dev/null
[ $? = 1 ]
result "a bad tree must fail with status 1" $?
if [ "${UPDATE:-}" = 1 ]; then cp "$W/out" "$HERE/bad.expected"; fi
diff "$HERE/bad.expected" "$W/out"
result "faults of the bad tree" $?
for check in include include-order system thread-local typedef macro global blank columns file-size \
    function-size left-over workplace essay readme folder-circle file-circle names exception \
    subsystem subsystem-size; do
    grep -q ": $check: " "$W/out"
    result "no planted fault was found by $check" $?
done

mkdir -p "$W/good/base"
cp -R "$HERE/bad/base/os" "$W/good/base"
cp "$HERE/bad/base/clean.c" "$HERE/bad/base/clean.h" "$HERE/bad/base/README.md" \
    "$W/good/base"
"$TIDY" "$W/good" >"$W/out" 2>/dev/null
result "a good tree must pass: $(cat "$W/out")" $?
# Removing an exception must make the checker report the violation that it covered.
"$TIDY" "$HERE/bad" 2>/dev/null | grep -c ': system: ' >"$W/with"
: >"$W/bad/tests/tidy/exceptions.txt"
"$TIDY" "$W/bad" 2>/dev/null | grep -c ': system: ' >"$W/without"
[ "$(cat "$W/without")" -gt "$(cat "$W/with")" ]
result "an exception must excuse something" $?
echo "tidy: $passed passed, $failed failed"
[ $failed = 0 ]
