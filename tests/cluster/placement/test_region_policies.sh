#!/bin/sh
# A running cluster gets regions, and its tables a tablespace. Under load and with rebalancing
# disabled, replicas and leaders must follow the policy, the loss of a region and a new policy.
# Nodes 1 to 3 are in region a, and nodes 4, 5 and 6 are the regions b, c and d.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=6 SETTINGS='rebalance_delay = -1' start_cluster "$1"

node=0
for region in a a a b c d; do
    node=$((node + 1))
    stop_node $node
    if [ $node = 6 ]; then
        export CAIRN_REGION=$region
        start_node $node
        unset CAIRN_REGION
    else
        start_node $node --region $region
    fi
    eventually sql "$(node_url $node)" -c 'SELECT 1'
done

run() { sql_across_elections "$(node_url 1)" "$@" 2>&1; }
refusal() { run -c "CREATE TABLESPACE t LOCATION '' WITH (regions = '$1')" | sed -n 's/^ERROR:  55000: .*": //p'; }
regions() { curl -s "http://$(node_http 1)/status" | grep -o '"region":"[a-z]*"' | cut -d'"' -f4 | head -n 6 | xargs; }
has_regions() { [ "$(regions)" = 'a a a b c d' ]; }
to_regions() { tr '123456' 'aaabcd'; }
is_led_from() { [ "$(leader_of acked | to_regions)" = "$1" ]; }
is_catalog_led_from() { [ "$(catalog_leader | to_regions)" = "$1" ]; }
has_voters() { [ "$(status tablet ls acked --plain | cut -f 6 | grep -o '[1-6]' | sort | to_regions | xargs)" = "$1" ]; }
has_tablet() { curl -s "http://$(node_http "$1")/status" | grep -q '"acked"'; }
lacks_tablet() { sql "$(node_url "$1")" -c 'SELECT 1' && ! has_tablet "$1"; }

eventually has_regions
check 'an unknown region' 'no node is in region x' "$(refusal x)"
check 'too few nodes' "survive = 'zone' needs 3 nodes in region b, which has 1" "$(refusal b)"
check 'an invalid list' 'ERROR:  22023: invalid region name "a b" in "preferred_leader_region"' \
    "$(run -c "ALTER SYSTEM SET preferred_leader_region = 'a b'" | head -n 1)"
check 'the preferred regions' '' "$(run -c "ALTER SYSTEM SET preferred_leader_region = 'b, a'")"
eventually is_catalog_led_from b
check 'a new tablespace' '' "$(run -c "CREATE TABLESPACE t LOCATION ''
    WITH (regions = 'a,b,c', leaders = 'b,c', survive = 'region', read_regions = 'd')")"
PGOPTIONS='-c default_tablespace=t' make_tables
WRITERS=2 start_load
eventually has_voters 'a b c'
eventually is_led_from b
eventually has_tablet 6
ends 5 'tablespace "t" could not be met: no node is in region c' node decommission 5

kill_node 4
eventually is_led_from c
eventually is_catalog_led_from a
start_node 4 # without --region, which keeps the region
eventually is_led_from b
eventually is_catalog_led_from b

# The read-only replica is down, and must delay neither commits nor the moves of the others.
kill_node 6
run -c "ALTER TABLESPACE t SET (regions = 'a', leaders = 'a', survive = 'zone', read_regions = 'c')"
round_is 'a new policy' $?
eventually has_voters 'a a a'
start_node 6
eventually lacks_tablet 6
eventually lacks_tablet 4
eventually has_tablet 5

stop_load && check_load 40001,57P,08,40003,lost >"$DIR/check"
round_is "$(cat "$DIR/check")" $?
"$BUILD/cairnd" start --store "$DIR/unused" --region 'a b' 2>"$DIR/said"
check 'an invalid region name' '2 1' "$? $(grep -c 'a region name has' "$DIR/said")"
end_rounds
