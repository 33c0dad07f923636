#!/bin/sh
# Sorted writes and locks do not deadlock on sharded tables. The lower limit makes ten thousand
# locked rows take the path of those that do not fit into memory.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 OPTIMIZATIONS=sorted_lock_rows=eager start_cluster "$1"
files=$(dirname "$0")/../../sql/isolation
"$1/tests/sql/iso" --tablets 6 --url "$URLS" "$files/write/sorted_inserts.iso" \
    "$files/write/sorted_updates.iso" "$files/transaction/sorted_locks_changed.iso" \
    "$files/write/sorted_yield.iso" "$files/write/early_locks.iso" "$(dirname "$0")/sorted_vectors.iso"
