#!/bin/sh
# Stores a 50 MB value on three nodes. The server must yield while it copies the value. A node
# aborts, and the test fails, if a core computes for more than 100 ms without yielding.
STALL_MS=${STALL_MS:-100}
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
slt_everywhere "$1" tests/sql/walls/large_value.slt
