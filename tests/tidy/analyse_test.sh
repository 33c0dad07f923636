#!/bin/sh
# analyse_test.sh checks that analyse.sh and lint.sh can fail, also after they have cached
# a good result for the same file. It ends with "N passed, N failed".
. "$(dirname "$0")/../cluster/support/common.sh"
DIR=$(mktemp -d)
unset CI
cp .clang-format .clang-tidy "$DIR"
printf '%s\n' '#include "planted.h"' '' 'int get(void)' '{' '    return *POINTER;' '}' >"$DIR/planted.c"

# statuses TEXT prints the exit statuses of both scripts when the included header has that text.
statuses() {
    echo "$1" >"$DIR/planted.h"
    for script in analyse lint; do
        "tests/tidy/$script.sh" "$DIR/build" "$DIR/planted.c" >&2
        echo $?
    done | xargs
}
good='#include <libpq-fe.h>
extern int *POINTER;'
check 'a good file' '0 0' "$(statuses "$good")"
check 'both results are cached' 2 "$(find "$DIR/build/checked" -type f | wc -l)"
for run in first second; do
    check "a null pointer, $run run" '1 0' "$(statuses 'static int *const POINTER = 0;')"
    check "a file that does not compile, $run run" '1 1' "$(statuses '#include <cairn_absent.h>')"
done
check 'the good file again' '0 0' "$(statuses "$good")"
end_rounds
