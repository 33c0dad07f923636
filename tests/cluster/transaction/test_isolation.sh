#!/bin/sh
# Runs the isolation tests (tests/sql/isolation) with each session on a different node, and expects
# PostgreSQL's results. With SQL_FOLDER=SUBSYSTEM, only the files of that folder run.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
build=$1
set --
for file in $(isolation_files); do
    # A node with several cores refreshes its estimates of table sizes only periodically. These
    # files need the estimate right after a load, for pg_class and for the choice of an index.
    case ${file##*/} in
    analyze.iso | serializable_index.iso) [ "${CORES:-1}" -eq 1 ] || continue ;;
    esac
    set -- "$@" "$file"
done
"$build/tests/sql/iso" --url "$URLS" "$@"
