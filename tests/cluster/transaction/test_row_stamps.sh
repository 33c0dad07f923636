#!/bin/sh
# Stamps survive rewrites, resharding and a restore, and transaction IDs never repeat or fall.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
on() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }
stamps() { on "$1" "SELECT string_agg(n || ':' || xmin, ' ') FROM ${2:-note}"; }

on 1 'CREATE TABLE note (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), n int)'
on 1 'CREATE TABLE heap (n int)'
for n in 1 2 3 4 5 6; do
    on $((n % 3 + 1)) "INSERT INTO note (n) VALUES ($n)"
    on $((n % 3 + 1)) "INSERT INTO heap VALUES ($n)"
done
check 'the order across nodes' '1 2 3 4 5 6' "$(on 1 'SELECT n FROM note' | xargs)"
check 'distinct IDs' 6 "$(on 2 'SELECT count(DISTINCT xmin::text) FROM note')"

for table in note heap; do
    before=$(stamps 1 $table)
    for change in 'ALTER n TYPE bigint' 'SET (tablets = 3)' 'ADD place serial' 'ADD UNIQUE (n)'; do
        check "$change" '' "$(on 2 "ALTER TABLE $table $change")"
        check "the stamps of $table after $change" "$before" "$(stamps 3 $table)"
    done
done
on 1 'ALTER TABLE heap ADD PRIMARY KEY (place)'
check 'the stamps after a new key' "$before" "$(stamps 2 heap)"

on 1 "CREATE TABLE word (w text PRIMARY KEY); INSERT INTO word VALUES ('z'), ('b'), ('m')"
on 1 'ALTER TABLE word DROP CONSTRAINT word_pkey'
check 'the order without the key' 'z b m' "$(on 2 'TABLE word' | xargs)"
check 'xmin in a plan' 1 "$(on 1 "EXPLAIN SELECT FROM word WHERE xmin = '5'" | grep -c "(xmin = '5'::xid)")"

on 1 "CREATE EXTENSION postgres_fdw; CREATE SERVER nowhere FOREIGN DATA WRAPPER postgres_fdw;
    CREATE USER MAPPING FOR PUBLIC SERVER nowhere; CREATE FOREIGN TABLE far_word () INHERITS (word) SERVER nowhere"
check 'xmin beside a foreign table' 1 "$(on 1 "EXPLAIN DELETE FROM word WHERE xmin = '5'" | grep -c 'Foreign Scan')"

prepared=$(on 1 "BEGIN; INSERT INTO word VALUES ('p') RETURNING xmin; PREPARE TRANSACTION 'p'")
check 'the ID of a prepared transaction' "$prepared" "$(on 2 'SELECT transaction FROM pg_prepared_xacts')"
on 2 "ROLLBACK PREPARED 'p'"

# A snapshot ends the blocks that the nodes still hold.
low=$(on 1 'SELECT pg_snapshot_xmin(pg_current_snapshot())')
for n in 1 2 3; do on $n "UPDATE note SET n = n WHERE n = $n"; done
check 'the rows after a snapshot' '1 2 3' "$(on 1 "SELECT n FROM note WHERE xmin::text::bigint >= $low" | xargs)"

ids=$(for n in 1 2 3 1 3 2; do on $n "INSERT INTO heap VALUES (NULL) RETURNING txid_current()"; done | tail -n 3)
check 'requested IDs are in order' "$(echo "$ids" | sort -n)" "$ids"
last=$(echo "$ids" | tail -n 1)
check 'the outcome on another node' committed "$(on 1 "SELECT txid_status($last)")"
check 'an ID of the future' 'ERROR:  22023' "$(on 1 "SELECT txid_status($last + 1000000)")"

lost=$(catalog_leader)
survivor=$((lost % 3 + 1))
kill_node "$lost"
check 'an ID after the loss of the counter' t "$(on $survivor "SELECT txid_current() > $last")"
start_node "$lost"
wait_healthy

before=$(stamps 1)
last=$(on 1 'SELECT txid_current()')
check 'the backup' 0 "$(ctl backup create "$DIR/backup" | cut -c 1)"
stop_cluster
rm -rf "$DIR/nodes"
NODES=1 start_cluster "$1"
on 1 'SELECT txid_current()' >/dev/null
check 'the restore' 0 "$(ctl restore "$DIR/backup" | cut -c 1)"
check 'the stamps after a restore' "$before" "$(stamps 1)"
check 'an ID after a restore' t "$(on 1 "SELECT txid_current() > $last")"
end_rounds
