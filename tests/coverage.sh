#!/bin/sh
# coverage.sh runs tests on a build with gcov instrumentation, and prints the line coverage of each
# top-level folder. `make coverage` builds the programs and then calls it.
#
#   tests/coverage.sh BUILD_DIR [PATTERN]
#
# Without PATTERN it runs list_coverage of suite.sh. With PATTERN it runs the matching tests of
# `make test` and `make test-long`. The figures for each file are written to BUILD_DIR/files.txt. The
# exit status is that of the tests. GCOV can name another gcov than the compiler's.
set -u
B=${1:?usage: tests/coverage.sh BUILD_DIR [PATTERN]}
PATTERN=${2:-}
FOLDERS='base types parser raft storage planner executor server extensions client'

find "$B/obj" -name '*.gcda' -delete
# Instrumented code exceeds the limit on the CPU time between yields. Messages of the gcov library,
# for example in a process that a test runs as another user, would change the compared output.
export STALL_MS=0 GCOV_ERROR_FILE="$B/gcov_errors.txt"
if [ -n "$PATTERN" ]; then
    tests/run.sh "$B" "$PATTERN"
else
    JOBS=${JOBS:-$(($(nproc) + 1))} tests/run.sh --coverage "$B"
fi
status=$?
[ "$status" -le 1 ] || exit "$status"

# gcov prints "COUNT:LINE:TEXT", where COUNT is "-" for a line without code and "#####" for a line
# that never ran. A line of a header appears once for each object, and is covered if any of them ran it.
# shellcheck disable=SC2086
find $FOLDERS -name '*.c' | sed "s|\(.*\)\.c\$|$B/obj/\1.o|" |
    xargs -n 50 "${GCOV:-$(deploy/compiler.sh tool gcov)}" --stdout 2>>"$GCOV_ERROR_FILE" | LC_ALL=C awk -F : '
    $2 + 0 == 0 && $3 == "Source" { file = $4; sub(/^\.\//, "", file) }
    $2 + 0 > 0 && $1 ~ /^ *(-?[0-9]+\*?|#####)$/ {
        line = file ":" ($2 + 0)
        if (!(line in has_run)) lines[file]++
        if ($1 !~ /#/ && !has_run[line]) covered[file]++
        has_run[line] += $1 !~ /#/
    }
    END { for (file in lines) print file, lines[file], covered[file] + 0 }' |
    grep -E "^($(echo "$FOLDERS" | tr ' ' '|'))/" | LC_ALL=C sort >"$B/files.txt"
if [ ! -s "$B/files.txt" ]; then
    echo "gcov reported no lines; its messages are in $GCOV_ERROR_FILE" >&2
    exit 1
fi

awk -v folders="$FOLDERS total" '
    { sub(/\/.*/, "", $1); lines[$1] += $2; covered[$1] += $3 }
    { lines["total"] += $2; covered["total"] += $3 }
    END {
        printf "\n%-10s %8s %8s %9s\n", "folder", "lines", "covered", "coverage"
        for (i = 1; i <= split(folders, names, " "); i++) {
            f = names[i]
            printf "%-10s %8d %8d %8.1f%%\n", f, lines[f], covered[f], 100 * covered[f] / lines[f]
        }
    }' "$B/files.txt"
echo "$B/files.txt has the lines and the covered lines of each file."
exit "$status"
