#!/bin/sh
# symbols.sh BUILD_DIR checks that no function or variable is defined in two layers. The linker
# would silently use one definition for both.
set -u
for floor in base types parser raft storage planner executor server extensions; do
    set -- "$@" "$1/lib/lib$floor.a"
done
shift
doubles=$(nm -g --defined-only "$@" 2>/dev/null | awk 'NF == 3 && $2 ~ /[TDBRC]/ { print $3 }' | sort | uniq -d)
for s in $doubles; do
    echo "$s is defined in: $(nm -A -g --defined-only "$@" 2>/dev/null | awk -v s="$s" '$NF == s { print $1 }' | tr '\n' ' ')"
done
[ -z "$doubles" ]
