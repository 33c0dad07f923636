#!/bin/sh
# Checks that conditions bound index scans. It uses one node, whose plans count all decoded values.
. "$(dirname "$0")/../support/common.sh"
NODES=1 FIXED_PLANS=1 start_cluster "$1"
"$1/tests/sql/slt" --url "$URLS" tests/sql/plans/bound_plans.slt
