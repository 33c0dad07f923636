#!/bin/sh
# Checks how often subqueries run. It uses one node, whose plans show all operators.
. "$(dirname "$0")/../support/common.sh"
NODES=1 FIXED_PLANS=1 start_cluster "$1"
"$1/tests/sql/slt" --url "$URLS" tests/sql/plans/subquery_plans.slt
