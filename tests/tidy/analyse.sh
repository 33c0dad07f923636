#!/bin/sh
# analyse.sh runs gcc's static analyzer on the server and client sources, but not on the tests.
#
#   tests/tidy/analyse.sh BUILD_DIR [--write]
#
# analysed.txt is the baseline of known warnings, as file, check and count. Most concern pointers
# that the callers guarantee to be valid. In base/simd, the analyzer mistakes the logarithm of a
# vector's lane count for its precision. Any additional warning is a failure. --write regenerates
# the baseline. The script ends with "N passed, N failed".
set -u
B=${1:?usage: tests/tidy/analyse.sh BUILD_DIR [--write]}
KNOWN=tests/tidy/analysed.txt
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
export B OUT

find base types parser raft storage planner executor server client -name '*.c' | LC_ALL=C sort >"$OUT/files"
# Analyze each file separately, within gcc's own limits so that no file takes minutes.
xargs -P "$(nproc)" -I '{}' sh -c '
    f={}
    gcc -fanalyzer -std=gnu11 -D_GNU_SOURCE -O1 -I. "-I$B/gen" -c -o /dev/null "$f" 2>&1 |
        grep "warning:" >"$OUT/$(echo "$f" | tr / +).said"' <"$OUT/files"
for said in "$OUT"/*.said; do
    file=$(basename "$said" .said | tr + /)
    sed -n 's/.*\[-W\([^]]*\)\]$/\1/p' "$said" | sort | uniq -c | awk -v f="$file" '{ print f, $2, $1 }'
done | LC_ALL=C sort >"$OUT/found"
if [ "${2:-}" = --write ]; then
    cp "$OUT/found" "$KNOWN"
    exit
fi
awk 'NR == FNR { known[$1 " " $2] = $3; next } $3 > known[$1 " " $2] + 0 { print $1 }' "$KNOWN" "$OUT/found" | sort -u >"$OUT/bad"
while read -r file; do
    echo "$file: more than analysed.txt knows:"
    sort -u "$OUT/$(echo "$file" | tr / +).said"
done <"$OUT/bad"
bad=$(wc -l <"$OUT/bad")
echo "$(($(wc -l <"$OUT/files") - bad)) passed, $bad failed"
[ "$bad" -eq 0 ]
