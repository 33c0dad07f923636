#!/bin/sh
# A store of cluster version 12 that uses the names of PostgreSQL 16 to 18 as its own (stores/names.sql)
# gives the answers that it gave then, whichever version it reports.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store names
NODES=1 start_cluster "$1"

compare() {
    check "the answers $2 under version $1" '' "$(sql "$(node_url 1)" -c "SET postgresql_version = $1" \
        -c 'SELECT query, left(result, 80), left(now, 80) FROM answers, answer(query) AS a (now)
            WHERE now IS DISTINCT FROM result' 2>&1)"
}
check 'the number of queries' 1436 "$(sql "$(node_url 1)" -c 'SELECT count(*) FROM answers')"
compare 15 'before finalizing'
check 'finalizing' 0 "$(ctl upgrade finalize --wait | cut -c 1)"
compare 15 'after finalizing'
compare 18 'after finalizing'
end_rounds
