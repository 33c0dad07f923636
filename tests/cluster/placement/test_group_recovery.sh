#!/bin/sh
# Three of seven nodes are lost. Group 2 keeps its majority, group 3 keeps one replica, and group 4
# keeps none. The healthy tables are backed up, the groups are recovered, and the nodes return.
. "$(dirname "$0")/../support/common.sh"
# The system group grows onto the nodes that are ready first. If node 7 is not among them, it holds
# no replica and stops voting. The scenario needs its vote, so such a cluster is created again.
system_group_grows() { grep -ah 'moving group 1 to node' "$DIR"/nodes/*.log; }
for attempt_number in $(seq 10); do
    NODES=7 SETTINGS='rebalance_delay = -1' start_cluster "$1"
    eventually system_group_grows
    grep -qE '(node|and) 7' "$DIR/said" && break
    record_retry "cluster $attempt_number has no replica on node 7"
    stop_cluster
    rm -r "$DIR/nodes"
done
BACKUP=$DIR/backup
URL=$(node_url 1)
survives() { status status | grep -q "^ *1 .*| 1 2 3 [0-9] 7 *| ok"; }
names_tables() { status status | grep -A 1 "^group $1 is unavailable" | grep -q 'tables: cairn.public.spread$'; }
rows_in() { status tablet ls spread --plain | awk -F '\t' -v g="$1" '$4 == g { print $8 }'; }
plan_of() { status group recover "$@" | sed -n 's/.*--confirm \([0-9a-f]*\).*/\1/p'; }
count() { eventually sql "$1" -c "SELECT count(*) FROM $2"; cat "$DIR/said"; }

sql "$URL" -c 'CREATE TABLE small (k int PRIMARY KEY)' -c 'INSERT INTO small VALUES (1)' \
    -c 'CREATE TABLE spread (k int PRIMARY KEY) WITH (tablets = 3)' \
    -c 'INSERT INTO spread SELECT generate_series(1, 300)' || exit 1
sql "$URL" -c "SELECT FROM pg_create_logical_replication_slot('feed', 'test_decoding')" || exit 1
eventually survives
ends 0 'whole as of' backup create "$BACKUP" --pace 100
ends 5 'group 3 needs no recovery' group recover 3
ends 5 'group 9 does not exist' group recover 9
ends 0 'every group has a quorum' group recover
ends 2 'does not accept' status --empty
sql "$URL" -c 'INSERT INTO small VALUES (2)' || exit 1
eventually status status
surviving=$((300 - $(rows_in 4)))
for node in 4 5 6; do kill_node $node; done
eventually names_tables 3
eventually names_tables 4
ends 4 'run: cairnctl group recover' status
check 'no advice to replace a node yet' 0 "$(grep -c 'node replace' "$DIR/said")"
eventually status group recover
ends 5 'group 3 has no quorum' node decommission 3

# ---- a backup of the healthy tables ----
status backup create "$BACKUP" >"$DIR/said" 2>&1
check 'a plain backup' '6 1' "$? $(grep -c 'are unavailable, with the tables cairn.public.spread$' "$DIR/said")"
check 'its hint' 1 "$(grep -c 'backup create" with --allow-partial' "$DIR/said")"
ends 0 'not backed up: cairn.public.spread' backup create "$BACKUP" --pace 100 --allow-partial
ends 0 'PARTIAL, without the tables cairn.public.spread' backup ls "$BACKUP"
ends 0 '"missing_tables":["cairn.public.spread"]}' backup verify "$BACKUP" --json
ends 5 'it lacks the tables cairn.public.spread' restore "$BACKUP" --table spread --as copy

port=$(free_port 1)
"$BUILD/cairnd" start --store "$DIR/other" --sql "127.0.0.1:$port" --rpc "127.0.0.1:$((port + 100))" \
    --http "127.0.0.1:$((port + 200))" --cores 1 --insecure >"$DIR/other.log" 2>&1 &
STARTED="$STARTED $!"
OTHER=postgresql://cairn@127.0.0.1:$port/cairn
eventually sql "$OTHER" -c 'SELECT 1'
restore() { "$BUILD/cairnctl" restore "$BACKUP" --url "127.0.0.1:$((port + 200))" "$@" >"$DIR/said" 2>&1; }
restore
check 'a plain restore' '5 1' "$? $(grep -c 'is partial' "$DIR/said")"
restore --allow-partial
check 'a partial restore' '0 left empty: cairn.public.spread' "$? $(tail -n 1 "$DIR/said")"
check 'a backup has no slots' 0 "$(count "$OTHER" pg_replication_slots)"
check 'its rows' '2 0' "$(count "$OTHER" small) $(count "$OTHER" spread)"

# ---- the recovery ----
ends 0 'It continues from the replica on node 3' group recover
ends 0 'No replica survives, so it is left as it is' group recover 4
ends 0 'ALL ITS ROWS ARE LOST' group recover 4 --empty
ends 5 'not that of the current recovery plan' group recover --empty --confirm "$(plan_of)"
ends 0 'every group has a quorum' group recover --empty --confirm "$(plan_of --empty)" --wait
advises_replacement() { status status | grep 'run: cairnctl node replace 4'; }
eventually advises_replacement
check 'the slot is lost' 1 "$(count "$URL" "pg_replication_slots WHERE wal_status = 'lost'")"
check 'the surviving rows' "$surviving" "$(count "$URL" spread)"
eventually sql "$URL" -c 'INSERT INTO spread SELECT generate_series(1001, 1100) ON CONFLICT DO NOTHING'

for node in 4 5 6; do start_node $node; done
eventually status status
check 'the rows through a node that returned' $((surviving + 100)) "$(count "$(node_url 5)" spread)"
check 'three replicas again' 3 "$(status tablet ls spread --plain | cut -f 6 | grep -c '^. . .$')"
ends 0 'whole as of' backup create "$BACKUP" --pace 100
restore --table spread --as later
check 'the next backup has the table again' $((surviving + 100)) "$(count "$OTHER" later)"
end_rounds
