#!/bin/sh
# A cursor over a join gets its first rows without the whole result being sent to its node. So does a
# PL/pgSQL loop that can end early. A cursor's filter with now() runs where the rows are stored.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
use_ram_disk
export FIXED_LEADERS=1
# With these values, the planner puts even a small join into a fragment.
OPTIMIZATIONS=normal,follower_reads=off,read_leases=off,distributed_plan_cost=0 start_cluster "$1"
received() { metric_sum "$1" rpc_bytes_received_total; }
for tablets in 1 6; do
    sql "$(node_url 1)" -c "CREATE TABLE t$tablets (id int PRIMARY KEY, g int) WITH (tablets = $tablets)" \
        -c "INSERT INTO t$tablets SELECT n, n % 2 FROM generate_series(1, 6000) n" -c "ANALYZE t$tablets" || exit 1
    wait_healthy || exit 1
    for node in 1 2 3; do
        before=$(received $node)
        check 'the fetched rows' 2 "$(sql "$(node_url $node)" -c BEGIN -c "DECLARE c CURSOR FOR SELECT a.id, b.id
            FROM t$tablets a JOIN t$tablets b ON a.g = b.g AND (a.id + b.id) % 20 = 0 AND a.id % 2 = b.g + a.g" -c 'FETCH 2 FROM c' | wc -l)"
        bytes=$(($(received $node) - before))
        [ "$bytes" -lt 1000000 ]
        round_is "node $node receives $bytes bytes with $tablets tablets" $?
        before=$(received $node)
        sql "$(node_url $node)" -c "DO 'DECLARE r record; BEGIN FOR r IN SELECT a.id, b.id AS other FROM t$tablets a
            JOIN t$tablets b ON a.g = b.g AND (a.id + b.id) % 20 = 0 AND a.id % 2 = b.g + a.g LOOP EXIT; END LOOP; END'" &&
            [ $(($(received $node) - before)) -lt 1000000 ]
        round_is "a loop that exits on node $node receives few rows with $tablets tablets" $?
    done
done

# These values are computed once, so the cursor does not have to filter the rows on its own node.
sql "$(node_url 1)" -c 'CREATE TABLE event (id int PRIMARY KEY, at timestamptz, note text) WITH (tablets = 6)' \
    -c "INSERT INTO event SELECT n, '2020-01-01', repeat(md5(n::text), 20) FROM generate_series(1, 6000) n" \
    -c 'ANALYZE event' || exit 1
wait_healthy || exit 1
for value in 'now()' "transaction_timestamp() - interval '1 hour'" "now() - interval '7 days'" \
    'current_date::timestamptz'; do
    for node in 1 2 3; do
        before=$(received $node)
        check 'the filtered rows' 1 "$(sql "$(node_url $node)" -c BEGIN -c "DECLARE c CURSOR FOR SELECT id FROM event
            WHERE at > $value OR note LIKE md5('1') || '%'" -c 'FETCH 2 FROM c')"
        bytes=$(($(received $node) - before))
        [ "$bytes" -lt 1000000 ]
        round_is "node $node receives $bytes bytes for a filter with $value" $?
    done
done
end_rounds
