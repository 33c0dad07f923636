#!/bin/sh
# Runs the distributed regression tests (tests/sql/walls) on three nodes. A node aborts if a core
# computes for 100 ms without yielding.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
STALL_MS=${STALL_MS:-100}
start_cluster "$1"
# shellcheck disable=SC2046
slt_everywhere "$1" $(ls tests/sql/walls/*.slt | grep -v /large_value)
