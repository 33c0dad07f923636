#!/bin/sh
# Runs the isolation tests (tests/sql/isolation) with each session on a different node, and expects
# PostgreSQL's results.
. "$(dirname "$0")/common.sh"
start_cluster "$1"
build=$1
set --
for file in tests/sql/isolation/*.iso; do
    # A node with several cores refreshes the row estimates in pg_class only periodically.
    [ "${CORES:-1}" -gt 1 ] && [ "${file##*/}" = analyze.iso ] || set -- "$@" "$file"
done
"$build/tests/sql/iso" --url "$URLS" "$@"
