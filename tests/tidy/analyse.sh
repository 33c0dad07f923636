#!/bin/sh
# analyse.sh runs gcc's static analyzer on the server and client sources, but not on the tests.
#
#   tests/tidy/analyse.sh BUILD_DIR [--write | --changed | FILE...]
#
# analysed.txt is the baseline of known warnings, as file, check and count. Most concern pointers
# and counts that the callers guarantee to be valid. Any additional warning is a failure, and so
# is a file that does not compile. --write regenerates the baseline. --changed selects the files of
# tests/changed.sh, and for a header the source file of the same name. The script ends with
# "N passed, N failed".
set -u
B=${1:?usage: tests/tidy/analyse.sh BUILD_DIR [--write | --changed | FILE...]}
shift
KNOWN=tests/tidy/analysed.txt
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
export B OUT

. tests/tidy/cache.sh
open_cache "$($(deploy/compiler.sh find) --version; cat "$0")"

find base types parser raft storage planner executor server extensions client -name '*.c' | LC_ALL=C sort >"$OUT/sources"
case ${1:---write} in
--write) cat "$OUT/sources" ;;
--changed) tests/changed.sh | sed 's/\.h$/.c/' | grep -xFf - "$OUT/sources" ;;
*) printf '%s\n' "$@" ;;
esac >"$OUT/files"
: >"$OUT/broken"
: >"$OUT/none.said"
# Analyze each file separately, within gcc's own limits so that no file takes minutes. The analyzer
# spends a quarter of its time in the C library's allocator, and half as much in jemalloc.
xargs -r -P "$(nproc)" -n 1 sh -c '
    . tests/tidy/cache.sh
    said=$OUT/$(echo "$0" | tr / +).said entry=$(cache_entry "$0")
    if [ -e "$entry" ]; then
        cp "$entry" "$said"
    elif LC_ALL=C LD_PRELOAD=libjemalloc.so.2 $CC -fanalyzer $FLAGS -O1 -S -o /dev/null "$0" 2>"$said.all"; then
        grep "warning:" "$said.all" >"$said"
        cp "$said" "$entry.$$" && mv "$entry.$$" "$entry"
    else
        echo "$0" >>"$OUT/broken"
        mv "$said.all" "$said"
    fi' <"$OUT/files" || exit 1
for said in "$OUT"/*.said; do
    file=$(basename "$said" .said | tr + /)
    sed -n 's/.*\[-W\([^]]*\)\]$/\1/p' "$said" | sort | uniq -c | awk -v f="$file" '{ print f, $2, $1 }'
done | LC_ALL=C sort >"$OUT/found"
if [ "${1:-}" = --write ] && [ ! -s "$OUT/broken" ]; then
    cp "$OUT/found" "$KNOWN"
    exit
fi
awk 'NR == FNR { known[$1 " " $2] = $3; next } $3 > known[$1 " " $2] + 0 { print $1 }' "$KNOWN" "$OUT/found" |
    sort -u - "$OUT/broken" >"$OUT/bad"
while read -r file; do
    echo "$file does not compile, or has more warnings than analysed.txt allows:"
    sort -u "$OUT/$(echo "$file" | tr / +).said"
done <"$OUT/bad"
bad=$(wc -l <"$OUT/bad")
echo "$(($(wc -l <"$OUT/files") - bad)) passed, $bad failed"
[ "$bad" -eq 0 ]
