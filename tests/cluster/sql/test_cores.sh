#!/bin/sh
# Runs the distributed regression tests (tests/sql/walls) with two cores per node, so that sessions,
# plans, fragments and groups interact across cores. Only test_walls.sh tests the large value,
# because it starves the leaders on a machine with fewer processors than the nodes have threads.
CORES=2
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
start_cluster "$1"
"$1/tests/sql/slt" --tablets 3 --url "$URLS" $(ls tests/sql/walls/*.slt | grep -v large_value)
