#!/bin/sh
# fit.sh BUILD fits the cost constants to the measurements in pipelines.gz and writes them to
# planner/cost/cost.def. Run `make train-default` afterwards.
set -eu
gzip -dc tests/bench/plans/pipelines.gz >"$1/pipelines.txt"
"$1/tests/bench/plans/train" constants <"$1/pipelines.txt" >"$1/constants.txt"
while read -r name value; do
    sed -i "s/^COST($name, [^,]*,/COST($name, $value,/" planner/cost/cost.def
done <"$1/constants.txt"
