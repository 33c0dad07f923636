#!/bin/sh
# Writes more data than fits in one message or Raft log entry. That must succeed for a batch of
# rows, and fail for a single row.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
answer() { sql "$URLS" -v VERBOSITY=sqlstate -c "SET statement_timeout = '90s'" -c "$1" 2>&1; }
answer 'CREATE TABLE papers (id int PRIMARY KEY, body text)'
check 'one row' 'ERROR:  54000' "$(answer "INSERT INTO papers VALUES (1, repeat('x', 270000000))")"
check 'one row in bulk' 'ERROR:  54000' "$(answer "CREATE TABLE one AS SELECT repeat('x', 270000000)")"
check 'a key twice, far apart' 'ERROR:  23505' \
    "$(answer "INSERT INTO papers SELECT i % 60, repeat('x', 300000) FROM generate_series(0, 60) i")"
answer "INSERT INTO papers SELECT i, repeat('x', 300000) FROM generate_series(1, 900) i"
check 'many rows' '900|270000000' "$(answer 'SELECT count(*), sum(length(body)) FROM papers')"
end_rounds
