#!/bin/sh
# lint.sh: the linters over new files, tests too: clang-tidy (.clang-tidy) and clang-format for C, shellcheck for scripts.
#
#   tests/tidy/lint.sh BUILD_DIR [--changed | FILE...]
#
# older.txt has the paths of the files that predate the linters, which are exempt. When such a file
# moves or is deleted, its line must follow. The script ends with "N passed, N failed".
set -u
B=${1:?usage: tests/tidy/lint.sh BUILD_DIR [--changed | FILE...]}
shift
OLDER=tests/tidy/older.txt
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
export B OUT
. tests/tidy/cache.sh
open_cache "$(clang-tidy-22 --version; clang-format-22 --version; shellcheck --version; cat .clang-tidy .clang-format "$0")"

list() {
    find .ci base client deploy executor extensions parser planner raft server storage tests tools types \
        \( -name '*.c' -o -name '*.h' -o -name '*.sh' \) ! -path 'tests/tidy/bad/*' | LC_ALL=C sort
}

if [ "${1:---changed}" != --changed ]; then
    printf '%s\n' "$@" >"$OUT/files"
else
    list >"$OUT/tree"
    grep -vxFf "$OUT/tree" "$OLDER" >"$OUT/gone"
    if [ $# -eq 0 ]; then list; else tests/changed.sh; fi | grep -xFf "$OUT/tree" | grep -vxFf "$OLDER" >"$OUT/files"
fi

# The linters take long to start, so they get several files at a time. If they find something, they
# check those files again one by one.
cat >"$OUT/batch" <<'EOF'
. tests/tidy/cache.sh
lint() {
    case $1 in
    *.sh) shellcheck -S warning "$@" ;;
    *) clang-format-22 --dry-run -Werror "$@" && clang-tidy-22 --quiet "$@" -- -xc $FLAGS ;;
    esac
}
entries=
for f; do
    shift
    entry=$(cache_entry "$f")
    [ -e "$entry" ] || { set -- "$@" "$f" && entries="$entries $entry"; }
done
[ $# -gt 1 ] && lint "$@" >/dev/null 2>&1 && exec touch $entries
for entry in $entries; do
    said=$OUT/$(echo "$1" | tr / +).said
    lint "$1" >"$said" 2>&1 && mv "$said" "$entry"
    shift
done
EOF
grep -v '\.sh$' "$OUT/files" | xargs -r -P "$(nproc)" -n 16 sh "$OUT/batch" || exit 1
# Given several scripts, shellcheck would follow their references to each other.
grep '\.sh$' "$OUT/files" | xargs -r -P "$(nproc)" -n 1 sh "$OUT/batch" || exit 1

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
