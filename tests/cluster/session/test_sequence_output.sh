#!/bin/sh
# A sequence value that has reached a client is never given out again, even if it came from a lease
# and the client's node stops at once.
export OPTIMIZATIONS=sequence_counter=off
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE SEQUENCE s;
CREATE FUNCTION draw() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE v bigint;
BEGIN
    -- Leases grow while they are in use. The call after the pause starts one of the longest.
    FOR i IN 1..10 LOOP v := nextval('s'); v := nextval('s'); PERFORM pg_sleep(0.035); END LOOP;
    RETURN nextval('s');
END $$;
CREATE PROCEDURE fetch_value(OUT v bigint) LANGUAGE plpgsql AS 'BEGIN v := draw(); END';
SQL
for statement in 'SELECT draw()' 'COPY (SELECT draw()) TO STDOUT' 'CALL fetch_value(NULL)' \
    "DO 'BEGIN RAISE NOTICE ''%'', draw(); END'"; do
    received=$(sql "$(node_url 2)" -c BEGIN -c "$statement" -c "\\! kill -KILL $(node_pid 2)" 2>&1 | sed 's/^NOTICE: *//')
    eventually sql "$(node_url 1)" -c "SELECT nextval('s')"
    [ "$(cat "$DIR/said")" -gt "$received" ]
    round_is "$statement returned $received, and the next value is $(cat "$DIR/said")" $?
    start_node 2
    eventually sql "$(node_url 2)" -c 'SELECT last_value FROM s'
done
end_rounds
