#!/bin/sh
# Checks the work that catalog queries and statements with skewed parameters do on one node.
. "$(dirname "$0")/../support/common.sh"
NODES=1 FIXED_PLANS=1 start_cluster "$1"
"$1/tests/sql/slt" --url "$URLS" tests/sql/plans/application_plans.slt
