#!/bin/sh
# Replays the messages of drivers, ORMs and migration tools (tests/sql/wire) against three nodes.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
start_cluster "$1"
"$1/tests/sql/wire" --url "$URLS" tests/sql/wire/*.wire
