#!/bin/sh
# A cursor whose filter depends on the time zone runs where the rows are stored. If the time zone
# changes between two fetches, the cursor continues after its last row with the new one.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
use_ram_disk
export FIXED_LEADERS=1
# With these values, even a small scan is a fragment, and it runs at the leaders.
OPTIMIZATIONS=normal,follower_reads=off,read_leases=off,distributed_plan_cost=0 start_cluster "$1"
received() { metric_sum "$1" rpc_bytes_received_total; }

# fetch NODE COUNT QUERY prints COUNT rows in UTC, 7 rows in Lima and the remaining rows in Tokyo.
fetch() {
    sql "$(node_url "$1")" -c BEGIN -c "SET TIME ZONE 'UTC'" -c "DECLARE c NO SCROLL CURSOR FOR $3" \
        -c "FETCH $2 FROM c" -c "SET TIME ZONE 'America/Lima'" -c 'FETCH 7 FROM c' \
        -c "SET TIME ZONE 'Asia/Tokyo'" -c 'FETCH ALL FROM c'
}
count_runs() { uniq -c | awk '{ printf "%s:%s ", $2, $1 }'; }

for tablets in 1 6; do
    # In UTC, an odd row has the hour 12 and an even row has 13. Lima is at -5 and Tokyo is at +9.
    table=event$tablets
    sql "$(node_url 1)" -c "CREATE TABLE $table (id int PRIMARY KEY, at timestamptz, note text) WITH (tablets = $tablets)" \
        -c "INSERT INTO $table SELECT n, timestamptz '2020-01-01 13:00+00' - n % 2 * interval '1 hour',
            repeat(md5(n::text), 20) FROM generate_series(1, 6000) n" -c "ANALYZE $table" || exit 1
    wait_healthy || exit 1
    hour="to_char(at, 'HH24')"
    for node in 1 2 3; do
        for order in '' 'ORDER BY id'; do
            before=$(received $node)
            check 'the filtered rows' '1|12' "$(sql "$(node_url $node)" -c BEGIN -c "SET TIME ZONE 'UTC'" \
                -c "DECLARE c CURSOR FOR SELECT id, $hour FROM $table
                    WHERE $hour = '00' OR note LIKE md5('1') || '%' $order" -c 'FETCH 1 FROM c' -c 'FETCH 1 FROM c')"
            bytes=$(($(received $node) - before))
            [ "$bytes" -lt 1000000 ]
            round_is "node $node receives $bytes bytes with $tablets tablets $order" $?
        done

        for count in 1 1500 2990; do
            what="node $node with $tablets tablets after $count rows"
            fetch $node $count "SELECT id, $hour FROM $table WHERE id % 2 = 1 AND note LIKE '%_'" >"$DIR/rows"
            check "the rows of $what" "$(seq 1 2 6000 | cksum)" "$(cut -d '|' -f 1 "$DIR/rows" | sort -n | cksum)"
            check "the hours of $what" "12:$count 07:7 21:$((2993 - count)) " "$(cut -d '|' -f 2 "$DIR/rows" | count_runs)"

            # The odd rows pass in every time zone, and the even rows pass only in Lima.
            query="SELECT id FROM $table WHERE $hour IN ('12', '07', '08', '21') AND note LIKE '%_'"
            fetch $node $count "$query" >"$DIR/rows"
            check "the odd rows of $what" "$(seq 1 2 6000 | cksum)" "$(grep '[13579]$' "$DIR/rows" | sort -n | cksum)"
            last=$((2 * count - 1))
            check "the ordered rows of $what" \
                "$({ seq 1 2 $last; seq $((last + 1)) $((last + 7)); seq $((last + 8)) 2 6000; } | cksum)" \
                "$(fetch $node $count "$query ORDER BY id" | cksum)"
        done

        # The instances reach a row that fails in UTC, but the cursor fetches it in another zone.
        check "the rows after an error on node $node with $tablets tablets" "$(seq 1 2 6000 | cksum)" \
            "$(fetch $node 100 "SELECT id FROM $table WHERE id % 2 = 1 AND note LIKE '%_'
                AND 1 / ($hour <> '12' OR id < 1000)::int = 1 ORDER BY id" | cksum)"

        # Each instance fails in UTC soon after row 4000, but only one of them has that row.
        query="SELECT id FROM $table WHERE CASE WHEN id BETWEEN 4201 AND 4299 THEN 1 / ($hour <> '12')::int = 0
            ELSE id % 500 = 0 END AND note LIKE '%_' ORDER BY id"
        check "the sparse rows before an error on node $node with $tablets tablets" \
            "$(seq 500 500 6000 | cksum)" "$(fetch $node 8 "$query" | cksum)"
        check "the error of a fetched row on node $node with $tablets tablets" 'ERROR:  division by zero' \
            "$(fetch $node 9 "$query" 2>&1 | grep -o 'ERROR: .*')"
    done
done
end_rounds
