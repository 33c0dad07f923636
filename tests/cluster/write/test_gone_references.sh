#!/bin/sh
# Deferred references that a transaction has replaced do not cost one table scan each.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
url=$(node_url 1)

sql "$url" -c 'CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (0)' \
    -c 'CREATE TABLE child (parent int REFERENCES parent INITIALLY DEFERRED)'
load='INSERT INTO child SELECT generate_series(1, 3000); UPDATE child SET parent = 0'
for level in 'READ COMMITTED' SERIALIZABLE; do
    check "few scans under $level" t "$(sql "$url" -c "BEGIN ISOLATION LEVEL $level; $load" -c 'SET CONSTRAINTS ALL IMMEDIATE' \
        -c "SELECT seq_scan BETWEEN 2 AND 100 FROM pg_stat_xact_user_tables WHERE relname = 'child'")"
done
check 'the first remaining reference fails' 'DETAIL:  Key (parent)=(700) is not present in table "parent".' \
    "$(sql "$url" -c "$load WHERE parent NOT IN (700, 900)" 2>&1 | grep DETAIL)"
end_rounds
