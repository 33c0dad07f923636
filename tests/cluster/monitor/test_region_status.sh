#!/bin/sh
# The status and the metrics report the regions of a demo, also while one of them is cut off.
. "$(dirname "$0")/../support/common.sh"
export REGIONS=fra,ams,iad DELAYS=20,0,0 NODES=3
start_cluster "$1"
metric() { curl -s "http://$(node_http 1)/metrics" | sed -n "s/^cairn_$1 //p"; }
metric_is() { [ "$(metric "$1")" = "$2" ]; }
shows() { "$BUILD/cairnctl" status --url "$(node_http 1)" | tr -s ' ' | grep -q "$1"; }
holds() { eventually "$@" && echo yes; }
refusal() { "$BUILD/cairnd" demo --dir "$DIR/refused" --sql-port "$PORT" "$@" 2>&1 | head -n 1 | cut -d ' ' -f 2-4; }

check 'delays need regions' '--delays needs --regions' "$(refusal --delays 30)"
check 'each pair needs a delay' '--delays takes round' "$(refusal --regions a,b,c --delays 30,70)"
check 'regions differ' '--regions names a' "$(refusal --regions a,b,a)"
check 'each region needs a node' '--nodes must be' "$(refusal --regions a,b,c --nodes 2)"

check 'the regions are known' yes "$(holds metric_is regions 3)"
sql "$(node_url 1)" -c "CREATE TABLESPACE eu LOCATION '' WITH (regions = 'fra,ams,iad', survive = 'region')"
check 'the link is delayed' t \
    "$(sql "$(node_url 1)" -c 'SELECT round_trip_time >= 20 FROM cairn_stat_links WHERE node_id = 1 AND peer_id = 2')"
check 'the round trips' yes "$(holds shows '^ fra | 1 | 1 | [0-9]* | ams [0-9]* ms, iad [0-9]* ms')"
check 'the tablespace' yes "$(holds shows '^ eu | fra,ams,iad | fra,ams,iad | | region | region')"
check 'what survives' yes "$(holds shows '^all data survives the loss of any one region')"
check 'the streams survive' yes "$(holds shows '^backups, .* slots would outlast a lost region')"
check 'the metric of what survives' 4 "$(metric 'tablespace_survival{tablespace="eu"}')"

touch "$DIR/nodes/cut-iad"
check 'a region is lost' yes "$(holds metric_is regions_live 2)"
check 'its links are down' yes "$(holds shows '^ fra | .* iad DOWN')"
check 'the policy is not met' yes "$(holds metric_is 'tablespace_policy_unmet{tablespace="eu"}' 1)"
check 'the warning' yes "$(holds shows '^warning: node 1: the policy of tablespace "eu" is not met')"
check 'nothing more may fail' yes "$(holds shows '^the loss of a region could stop the whole cluster')"
check 'the streams are at risk' yes "$(holds shows '^a lost region could stop backups')"
rm "$DIR/nodes/cut-iad"
check 'the region returns' yes "$(holds metric_is 'tablespace_survival{tablespace="eu"}' 4)"

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
