#!/bin/sh
# A loop holds the lease on a sequence when its node is paused, and another session calls nextval.
# Either the loop's values were already recorded and the other session gets a later value, or the
# loop's transaction fails.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE SEQUENCE s' \
    -c "CREATE FUNCTION last_before_pause() RETURNS bigint LANGUAGE plpgsql AS '
        DECLARE v bigint := 0; before bigint; at timestamptz := clock_timestamp(); drawn timestamptz;
        BEGIN LOOP
            before := v; v := nextval(''s''); drawn := clock_timestamp();
            IF drawn - at > ''0.5 s'' THEN RETURN before; END IF;
            at := drawn;
        END LOOP; END'" || exit 1
has_drawn() { [ "$(sql "$(node_url 1)" -c 'SELECT last_value FROM s')" -gt $((before + 1000)) ] || ! kill -0 "$loop"; }

# Try several times, because the pause may fall between two leases.
for _ in 1 2 3; do
    before=$(sql "$(node_url 1)" -c 'SELECT last_value FROM s')
    sql "$(node_url 2)" -v VERBOSITY=sqlstate -c 'SELECT last_before_pause()' >"$DIR/loop" 2>&1 &
    loop=$!
    eventually has_drawn
    sleep 0.2
    pause_node 2
    sleep 0.6
    eventually sql "$(node_url 1)" -c "SELECT nextval('s')"
    other=$(cat "$DIR/said")
    kill -CONT "$(node_pid 2)"
    wait "$loop" || break
    [ "$other" -gt "$(cat "$DIR/loop")" ]
    round_is "the loop has committed $(cat "$DIR/loop"), the other session got $other" $?
    wait_healthy || exit 1
done
check 'its error' '' "$(grep ERROR "$DIR/loop" | grep -v '40001\|57P03')"
check 'the next value is a later one' t "$(sql "$(node_url 3)" -c "SELECT nextval('s') > $other")"
end_rounds
