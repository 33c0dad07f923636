#!/bin/sh
# The build gives the answers that `make artifacts` expects from the package, the image and the chart.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
check 'the answers' "$(cat deploy/package/answers.txt)" \
    "$("$BUILD/cairnsql" -qAt "$(node_url 1)" <deploy/package/answers.sql 2>&1)"
end_rounds
