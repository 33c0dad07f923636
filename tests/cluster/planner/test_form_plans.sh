#!/bin/sh
# Checks that equivalent forms of a query get the same plan.
# It uses one node, whose plans show all operators.
. "$(dirname "$0")/../support/common.sh"
NODES=1 FIXED_PLANS=1 start_cluster "$1"
"$1/tests/sql/slt" --url "$URLS" tests/sql/plans/form_plans.slt
