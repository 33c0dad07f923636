#!/bin/sh
# Concurrent sessions, each through another node, as PostgreSQL answers them (tests/sql/isolation).
. "$(dirname "$0")/common.sh"
start_cluster "$1"
build=$1
set --
for file in tests/sql/isolation/*.iso; do
    # A node with several cores refreshes the row estimates in pg_class only periodically.
    [ "${CORES:-1}" -gt 1 ] && [ "${file##*/}" = analyze.iso ] || set -- "$@" "$file"
done
"$build/tests/sql/iso" --url "$URLS" "$@"
