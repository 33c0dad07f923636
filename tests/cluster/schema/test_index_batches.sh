#!/bin/sh
# CREATE INDEX CONCURRENTLY commits whole batches, also when scattered updates make scans merge rows.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"

syncs() { curl -s --noproxy '*' "http://$(node_http 1)/metrics" | awk '$1 == "cairn_log_syncs_total" { print $2 }'; }
sql "$URLS" -c 'CREATE TABLE vote (id int PRIMARY KEY, n int) WITH (tablets = 1)' \
    -c 'INSERT INTO vote SELECT g, g FROM generate_series(1, 20000) g' -c 'VACUUM FULL vote' || exit 1
for step in 100 3; do
    sql "$URLS" -c "UPDATE vote SET n = 0 WHERE hashint4(id) % $step = 0" || exit 1
    before=$(syncs)
    sql "$URLS" -c 'CREATE INDEX CONCURRENTLY ON vote (n)' || exit 1
    check "few commits with one row in $step updated" 1 $((before > 0 && $(syncs) - before < 60))
done
check 'the indexes match' 0 "$("$BUILD/cairnctl" check --url "$(node_http 1)" >/dev/null 2>&1; echo $?)"
end_rounds
