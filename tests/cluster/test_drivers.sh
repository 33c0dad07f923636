#!/bin/sh
# What drivers, ORMs and migration tools send (tests/sql/wire), played against three nodes.
. "$(dirname "$0")/common.sh"
start_cluster "$1"
"$1/tests/sql/wire" --url "$URLS" tests/sql/wire/*.wire
