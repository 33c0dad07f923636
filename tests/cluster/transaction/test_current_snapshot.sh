#!/bin/sh
# pg_current_snapshot() accounts for prepared transactions and for a node that is frozen.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
start_cluster "$1"

q 'CREATE TABLE outbox (k int PRIMARY KEY, x xid8 DEFAULT pg_current_xact_id())'
ready() { q "SELECT string_agg(k::text, ' ' ORDER BY k) FROM outbox WHERE x < pg_snapshot_xmin(pg_current_snapshot())"; }

AT=2 q "BEGIN; INSERT INTO outbox VALUES (1); PREPARE TRANSACTION 'first'"
q 'INSERT INTO outbox VALUES (2)'
check_silent 'a prepared transaction holds back later ones' ready
AT=3 q "COMMIT PREPARED 'first'"
check 'until it commits' '1 2' "$(ready)"

# This transaction has an ID but no locks, so only the check at its commit can stop it.
feed 5 sql "$(node_url 3)" >"$DIR/late" 2>&1
late=$!
echo 'BEGIN; SELECT pg_current_xact_id();' >&5
eventually test -s "$DIR/late"
q 'INSERT INTO outbox VALUES (3)'
check 'an open transaction holds back later ones' '1 2' "$(ready)"
pause_node 3
check 'but not once its node is gone' '1 2 3' "$(ready)"
kill -CONT "$(node_pid 3)"
eventually sql "$(node_url 3)" -c 'TABLE outbox'
echo 'INSERT INTO outbox VALUES (4); COMMIT;' >&5
exec 5>&-
wait "$late"
check 'and then it cannot commit' 1 "$(grep -c 'was cut off from the cluster' "$DIR/late")"
AT=3 q 'INSERT INTO outbox VALUES (5)'
check 'the node takes part again' '1 2 3 5' "$(ready)"
end_rounds
