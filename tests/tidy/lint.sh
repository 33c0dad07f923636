#!/bin/sh
# lint.sh: the linters over new files, tests too: clang-tidy (.clang-tidy) and clang-format for C, shellcheck for scripts.
#
#   tests/tidy/lint.sh BUILD_DIR [FILE...]
#
# older.txt names the files that predate the linters. They are exempt, even if they move to another
# folder. A name must be removed from the list when its file is deleted. The script ends with "N
# passed, N failed".
set -u
B=${1:?usage: tests/tidy/lint.sh BUILD_DIR [FILE...]}
shift
OLDER=tests/tidy/older.txt
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
export B OUT

list() {
    find .ci base client deploy executor parser planner raft server storage tests tools types \
        \( -name '*.c' -o -name '*.h' -o -name '*.sh' \) ! -path 'tests/tidy/bad/*' | LC_ALL=C sort
}

if [ $# -gt 0 ]; then
    printf '%s\n' "$@" >"$OUT/files"
else
    list >"$OUT/tree"
    sed 's|.*/||' "$OUT/tree" | LC_ALL=C sort -u >"$OUT/names"
    LC_ALL=C comm -13 "$OUT/names" "$OLDER" >"$OUT/gone"
    awk 'NR == FNR { old[$0]; next } { n = $0; sub(".*/", "", n) } !(n in old)' "$OLDER" "$OUT/tree" >"$OUT/files"
fi

cat >"$OUT/one" <<'EOF'
f=$1 said=$OUT/$(echo "$1" | tr / +).said
case $f in
*.sh) shellcheck -S warning "$f" ;;
*) clang-format --dry-run -Werror "$f" && clang-tidy --quiet "$f" -- -xc -std=gnu11 -D_GNU_SOURCE -I. "-I$B/gen" \
    -I/usr/include/postgresql ;;
esac >"$said" 2>&1 && rm -f "$said"
EOF
xargs -r -P "$(nproc)" -n 1 sh "$OUT/one" <"$OUT/files"

bad=0
for said in "$OUT"/*.said; do
    [ -e "$said" ] || continue
    bad=$((bad + 1))
    cat "$said"
done
if [ -s "$OUT/gone" ]; then
    echo "no longer in the tree, take them out of $OLDER: $(tr '\n' ' ' <"$OUT/gone")"
    bad=$((bad + 1))
fi
echo "$(($(wc -l <"$OUT/files") + 1 - bad)) passed, $bad failed"
[ "$bad" -eq 0 ]
