#!/bin/sh
# Checks which indexes queries use. It runs on one node, because plans on a cluster also show where
# each part runs.
. "$(dirname "$0")/../support/common.sh"
NODES=1 FIXED_PLANS=1 start_cluster "$1"
"$1/tests/sql/slt" --url "$URLS" tests/sql/plans/index_plans.slt
