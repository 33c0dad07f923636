#!/bin/sh
# fit.sh BUILD: writes the constants that fit pipelines.gz into planner/cost/cost.def. `make train-default` must follow.
set -eu
gzip -dc tests/bench/plans/pipelines.gz >"$1/pipelines.txt"
"$1/tests/bench/plans/train" constants <"$1/pipelines.txt" >"$1/constants.txt"
while read -r name value; do
    sed -i "s/^COST($name, [^,]*,/COST($name, $value,/" planner/cost/cost.def
done <"$1/constants.txt"
