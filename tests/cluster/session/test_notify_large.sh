#!/bin/sh
# A transaction's notifications arrive once and in order, also if they need several messages.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"

echo "SELECT count(pg_notify('c', rpad((n % 2500)::text, 7900))) FROM generate_series(0, 2599) n" >"$DIR/send"
numbers() { sed -n 's/.*with payload "\([0-9]*\) .*/\1/p' | cksum; }
all=$(seq 0 2499 | cksum)

check 'without a listener' 2600 "$(sql "$(node_url 1)" -f "$DIR/send")"
check 'the sender listens' "$all" "$(sql "$(node_url 1)" -c 'LISTEN c' -f "$DIR/send" | numbers)"
check 'another node listens' "$all" "$(sql "$(node_url 2)" -c 'LISTEN c' \
    -c "\\! psql -X -q -f $DIR/send $(node_url 1)" -c SELECT | numbers)"

# A listener copies only 64 MB. The other channel divides the rest into several runs.
check 'more than a listener copies' "$(seq 8800 | grep -v '00$' | cksum)" "$(sql "$(node_url 1)" -c 'LISTEN c' \
    -c "SELECT count(pg_notify(CASE n % 100 WHEN 0 THEN 'd' ELSE 'c' END, n || repeat(' ', 7900)))
        FROM generate_series(1, 8800) n" | cut -c 1-80 | numbers)"
end_rounds
