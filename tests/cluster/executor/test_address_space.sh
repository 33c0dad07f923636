#!/bin/sh
# Under an address space limit, a value or its copies that do not fit fail the statement, not the node.
. "$(dirname "$0")/../support/common.sh"
case $1 in *asan* | *tsan*) skip 'a sanitizer reserves terabytes of address space' ;; esac
# shellcheck disable=SC3045
ulimit -v 800000
export NODES=1
start_cluster "$1"
url=$(node_url 1)

refused() { # NAME STATEMENT
    check "$1" 53200 "$(sql "$url" -v VERBOSITY=sqlstate -o /dev/null -c "$2" 2>&1 | sed 's/^ERROR: *//')"
}
large="repeat('xxxxxxxxxx', 4000000) x"
many="x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x"

refused "a value and its copy" "SELECT length(x || x) FROM repeat('xxxxxxxxxx', 22000000) x"
refused "copies in a sort" \
    "SELECT max(length(x)) FROM (SELECT x FROM $large, generate_series(1, 100) g ORDER BY g DESC) s"
refused "copies in an ordered aggregate" \
    "SELECT max(x ORDER BY g) FROM $large, generate_series(1, 100) g"
refused "copies in a result row" "SELECT $many FROM $large"
refused "copies in a row of COPY" "COPY (SELECT $many FROM $large) TO STDOUT (FORMAT binary)"
check "a value that fits" 50000000 \
    "$(sql "$url" -c "SELECT length(x || x) FROM repeat('xxxxxxxxxx', 2500000) x")"
end_rounds
