#!/bin/sh
# Prepared transactions survive a switchover, the way back and a failover, and reach the slots that
# a switchover carries.
# Site 4 is a single node, and the other cluster has three.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
. "$(dirname "$0")/../support/prepared.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
use_ram_disk
start_cluster "$1"
start_site 4
prepare() { check "$3" '' "$(on "$1" "BEGIN; $3; PREPARE TRANSACTION '$2'")"; }
state_of() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }

on 4 "SELECT FROM pg_create_logical_replication_slot('feed', 'test_decoding')"
prepare_samples 4
on 4 'CREATE TABLE tally (name text PRIMARY KEY, n int, pad text); INSERT INTO tally VALUES ($$a$$, 0), ($$b$$, 0), ($$c$$, 0)'
at 4 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
at 1 0 'applied up to' standby follow "$DIR/east" --wait
at 1 0 'with-indexes=on' backup schedule "$DIR/west" --continuous --with-indexes --pace 100

# ---- The standby sees these transactions prepared, and then finished. ----
prepare 4 committed "UPDATE tally SET n = n + 1 WHERE name = 'a'"
prepare 4 aborted "UPDATE tally SET n = n + 10 WHERE name = 'b'"
await_applied 1 4
check 'a standby shows none, as in PostgreSQL' '|0' "$(names_at 2)|$(on 2 'SELECT sum(n) FROM tally')"
on 4 "COMMIT PREPARED 'committed'"
on 4 "ROLLBACK PREPARED 'aborted'"

# ---- A switchover. The image of this transaction has several rows, and its change set has chunks. ----
on 4 "UPDATE tally SET pad = repeat('c', 50000) WHERE name = 'c'" # The traveler refers to this value.
on 4 "SELECT count(*) > 0 FROM pg_logical_slot_get_changes('feed', NULL, NULL)" >/dev/null
prepare 4 long "INSERT INTO tally SELECT 'long ' || i, 0, repeat(md5(i::text), 3000) FROM generate_series(1, 12) i"
prepare 4 traveler "UPDATE tally SET n = n + 100 WHERE name = 'c'"
on 4 "CALL cairn_set_role('demoted')"
check 'a demoted cluster ends none' 'ERROR:  25006 ERROR:  25006' \
    "$(state_of 4 "ROLLBACK PREPARED 'long'") $(state_of 4 "COMMIT PREPARED 'long'")"
at 1 0 'the old primary now follows the new one' standby promote --from "$(node_http 4)"
check 'the new primary' ' elsewhere long notes payment regret traveler' "$(names_at 2)"
on 2 "COMMIT PREPARED 'long'"
check 'the slot has its changes once' '12|t' "$(on 3 "SELECT count(*), min(length(data)) > 96000
    FROM pg_logical_slot_get_changes('feed', NULL, NULL) WHERE data LIKE 'table public.tally:%'")"
on 3 "SELECT FROM pg_drop_replication_slot('feed')"
await_applied 4 1
check 'the old primary has released its own' '' "$(names_at 4)"

# ---- The way back. ----
at 4 0 'the old primary now follows the new one' standby promote --from "$(node_http 1)"
check 'the first primary' ' elsewhere notes payment regret traveler' "$(names_at 4)"
on 4 "COMMIT PREPARED 'traveler'"

# ---- A failover. ----
await_applied 1 4
kill_node 4
at 2 0 'promoted to generation 4' standby promote
check 'no transaction is reported as lost' 0 "$(grep -c 'lost prepared' "$DIR/said")"
finish_samples 'the promoted standby' 3
check 'each was applied once' '15|101' "$(on 1 'SELECT count(*), sum(n) FROM tally')"
check 'the long value' t "$(on 1 "SELECT pad = repeat('c', 50000) FROM tally WHERE name = 'c'")"
end_rounds
