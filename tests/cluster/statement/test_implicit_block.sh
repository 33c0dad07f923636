#!/bin/sh
# Checks that SET treats a query string with several statements, and a routine, as a transaction block.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
warnings() { sql "$(node_url 1)" -c "$1" 2>&1 | grep -c 'WARNING\|ERROR'; }
for set in 'SET LOCAL work_mem = 999' 'SET TRANSACTION READ ONLY'; do
    check "$set alone" 1 "$(warnings "$set")"
    check "$set first" 0 "$(warnings "$set; SELECT 1")"
    check "$set last" 0 "$(warnings "SELECT 1; $set")"
    check "$set in a routine" 0 "$(warnings "DO 'BEGIN $set; END'")"
done
end_rounds
