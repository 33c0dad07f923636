#!/bin/sh
# A cluster keeps an older cluster version, even as it grows, until the upgrade is finalized. A new
# cluster starts finalized. upgrade.sh tests upgrades with a real older binary.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
format_of() { od -An -tu1 -j8 -N1 "$(node_store "$1")/IDENTITY" | tr -d ' '; }
level() { sql "$(node_url "$1")" -c "SELECT cairn_upgrade_check() ->> 'level'"; }
new_form() { sql "$(node_url "$1")" -c "CREATE TYPE mood AS ENUM ('fine')" 2>&1; }

NODES=1 start_cluster "$1"
program=$(level 1)
check 'a new cluster' "0 the upgrade is finalized at cluster version $program" "$(ctl upgrade check)"
check 'its format' 3 "$(format_of 1)"
stop_cluster

unpack_store e4ac450
NODES=1 start_cluster "$1"
check 'a node alone is finalised by what needs it' "1 $program 3" \
    "$(new_form 1 | grep -c '^WARNING: .* has finalized the upgrade') $(level 1) $(format_of 1)"
check 'and says so' 1 "$(grep -c 'event=finalised' "$(node_store 1).log")"
stop_cluster

unpack_store level7
NODES=1 start_cluster "$1"
sql "$(node_url 1)" -c "CREATE VIEW older AS SELECT int4range(1, 2)"
check 'what its level knows' 7 "$(level 1)"
sql "$(node_url 1)" -c "CREATE DOMAIN newer AS oid CHECK (lo_get(VALUE) > '')"
check 'a function of the newest level' "$program" "$(level 1)"
stop_cluster

unpack_store format9
NODES=1 start_cluster "$1"
check 'a failed transaction is warned once' "1 $program" "$(psql -Xq "$(node_url 1)" -c 'BEGIN; CREATE EXTENSION isn; SELECT 1 / 0' \
    -c ROLLBACK -c 'CREATE EXTENSION isn' 2>&1 | grep -c 'has finalized the upgrade') $(level 1)"
stop_cluster

unpack_store format7
NODES=1 start_cluster "$1"
check 'a view stores a percentile as it was written' 11 "$(sql "$(node_url 1)" -c \
    'CREATE VIEW median AS SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY 1)' 2>&1)$(level 1)"
sql "$(node_url 1)" -c 'CREATE VIEW direct AS SELECT cairn_sorted_value(1, 1, 0.5 ORDER BY 1)'
check 'the internal aggregate needs a later version' "$program" "$(level 1)"
stop_cluster

unpack_store e4ac450
NODES=1 start_cluster "$1"
check 'an old store is left as it is' '5 1' "$(level 1) $(format_of 1)"
for n in 2 3; do
    machine $n
    start_node $n
    eventually sql "$(node_url $n)" -c 'SELECT 1'
done
check 'nodes that join take its level' '5 2' "$(level 3) $(format_of 3)"
check 'a new form names the command' 1 "$(new_form 2 | grep -c 'HINT.*cairnctl upgrade finalize')"
for text in "MATERIALIZED VIEW m AS SELECT 1" "VIEW v AS SELECT lower(int4range(1, 2))" "TABLE c (a text CHECK (a::inet IS NOT NULL))" "TABLE q (a text DEFAULT current_query())" \
    "TABLE d (a int) WITH (distribute_by = a)"; do
    check "$text" 1 "$(sql "$(node_url 1)" -c "CREATE $text" 2>&1 | grep -c 'before the upgrade is finalized')"
done
check 'names that only look new' '' "$(sql "$(node_url 1)" -c 'CREATE VIEW v AS WITH host (inet) AS (SELECT lower($$A$$)) TABLE host' 2>&1)"
check 'a dry run' '0 dry run' "$(ctl upgrade finalize --dry-run | cut -d : -f 1)"
eventually status status
stop_node 3
is_held_up() { [ "$(ctl upgrade check)" = '6 the upgrade cannot be finalized while node 3 is down' ]; }
eventually is_held_up
check 'a node is down' '5 Start the node, or remove it with: cairnctl node replace 3' "$(ctl upgrade finalize)"
check 'as JSON' 1 "$(status upgrade finalize --json 2>/dev/null | grep -c '^{"error":.*"sqlstate":"55000"}$')"
check 'waiting ends' 6 "$(ctl upgrade check --wait --timeout 0.3 | cut -c 1)"
check 'nothing has changed' 5 "$(level 1)"
start_node 3
eventually status upgrade check --wait
check 'finalised' "0 the upgrade is finalized at cluster version $program" "$(ctl upgrade finalize --wait)"
check 'in every store' '3 3 3' "$(format_of 1) $(format_of 2) $(format_of 3)"
check 'a new form' '' "$(new_form 3)"
check 'twice' false "$(sql "$(node_url 2)" -c "SELECT cairn_upgrade_finalize() ->> 'changed'")"
stop_node 2
start_node 2
eventually level 2
check 'after a restart' "$program" "$(sql "$(node_url 2)" -c "SELECT cairn_status() ->> 'level'")"
end_rounds
