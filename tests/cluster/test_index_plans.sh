#!/bin/sh
# Which indexes queries take, on one node: with more, plans also say what runs where.
. "$(dirname "$0")/common.sh"
NODES=1 start_cluster "$1"
"$1/tests/sql/slt" --url "$URLS" tests/sql/session/index_plans.slt
