#!/bin/sh
# access.sh BUILD --matrix|--leaks FIRST_SEED LAST_SEED CASES CAIRN_URLS POSTGRESQL_URL
#
# For each seed, the script generates access control tests (access.c), records PostgreSQL's results
# and compares Cairn's. A failing seed's file is kept.
set -eu
[ $# = 7 ] || { sed -n 2p "$0" >&2; exit 2; }
build=$1 kind=$2 cases=$5 cairn=$6 postgresql=$7 status=0
for seed in $(seq "$3" "$4"); do
    file=$build/access$kind-$seed.slt
    "$build/tests/sql/access" "$kind" "$seed" "$cases" >"$file"
    "$build/tests/sql/slt" --record --url "$postgresql" "$file" >/dev/null
    if "$build/tests/sql/slt" --tablets 3 --url "$cairn" "$file"; then rm "$file"; else status=1; fi
done
exit $status
