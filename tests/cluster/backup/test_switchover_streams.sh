#!/bin/sh
# Subscriptions and slots continue over a switchover and back, and get each change once. The command
# ends a slot that is too far behind only if told to. Node 1 is a third cluster, which publishes to the primary
# and subscribes to it. Sites 4 and 5 exchange roles.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
OPTIMIZATIONS=$OPTIMIZATIONS,switchover_backlog_bytes=65536,journal_page_bytes=1024
use_ram_disk
NODES=1 start_cluster "$1"
start_site 4
start_site 5
address_of() { echo "host=127.0.0.1 port=$1 user=cairn dbname=cairn"; }
take() { on "$1" "SELECT string_agg(substring(data FROM '\d+$'), ' ') FROM pg_logical_slot_get_changes('polled', NULL, NULL) WHERE data ~ 'INSERT'" shop; }

on 1 'CREATE TABLE sent (id serial); CREATE TABLE echoed (id int); CREATE PUBLICATION p FOR TABLE sent'
on 4 'CREATE TABLE sent (id int); CREATE TABLE echoed (id int); CREATE PUBLICATION p FOR TABLE echoed;
    CREATE FUNCTION echo() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO public.echoed VALUES (new.id); RETURN new; END$$;
    CREATE TRIGGER echo BEFORE INSERT ON sent FOR EACH ROW EXECUTE FUNCTION echo(); ALTER TABLE sent ENABLE ALWAYS TRIGGER echo'
on 4 "CREATE SUBSCRIPTION inward CONNECTION '$(address_of "$PORT")' PUBLICATION p WITH (copy_data = false)"
on 4 "CREATE SUBSCRIPTION resting CONNECTION '$(address_of "$PORT")' PUBLICATION p WITH (enabled = false)"
on 1 "CREATE SUBSCRIPTION outward CONNECTION '$(address_of "$(free_port 4)")' PUBLICATION p WITH (copy_data = false)"
on 4 'CREATE DATABASE shop'
on 4 'CREATE TABLE item (id int)' shop
on 4 "SELECT pg_create_logical_replication_slot(name, 'test_decoding') FROM unnest('{polled,behind}'::text[]) name" shop
on 4 'INSERT INTO item VALUES (1)' shop
on 4 "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 70000))" shop
check 'the slot before the switchover' 1 "$(take 4)"

# The consumer of this slot reads only a part of its changes between the two switchovers.
unread() { on "$1" "SELECT * FROM pg_logical_slot_peek_changes('${2:-slow}', NULL, NULL, 'include-timestamp', 'on')" shop; }
on 4 "SELECT pg_create_logical_replication_slot('slow', 'test_decoding')" shop
on 4 'DO $$BEGIN FOR i IN 11..40 LOOP INSERT INTO item VALUES (i); COMMIT; END LOOP; END$$' shop
take 4 >/dev/null

at 4 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
at 5 0 'applied up to' standby follow "$DIR/east" --wait

while [ ! -e "$DIR/stop" ] && [ -d "$DIR" ] && sleep 0.2; do
    on 1 'INSERT INTO sent DEFAULT VALUES'
done &
writer=$!
await_echo() { eventually holds 1 "SELECT max(id) >= $(on 1 'SELECT coalesce(max(id), 1) FROM sent') FROM echoed"; }

# switch NEW OLD TEXT [OPTION]
switch() {
    await_echo
    confirmed=$(on "$2" "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'polled'")
    changes=$(unread "$2")
    at "$1" 0 "$3" standby promote --from "$(node_http "$2")" ${4:+"$4"}
    check 'the carried streams' 'outward polled slow inward resting' "$(grep '^carried over' "$DIR/said" | cut -d '"' -f 2 | xargs)"
    check 'the position stays' "$confirmed|t" \
        "$(on "$1" "SELECT confirmed_flush_lsn, restart_lsn <= '$confirmed' FROM pg_replication_slots WHERE slot_name = 'polled'")"
    check 'unconfirmed changes keep their LSNs, IDs and times' "$changes" "$(unread "$1")"
    check 'a disabled subscription stays so' inward "$(on "$1" 'SELECT subname FROM pg_subscription WHERE subenabled')"
    on "$1" "INSERT INTO item VALUES ($1)" shop
    check 'the slot has only the new change' "$1" "$(take "$1")"
    on 1 "ALTER SUBSCRIPTION outward CONNECTION '$(address_of "$(free_port "$1")")'"
}

at 5 5 'replication slot "behind", whose consumer is too far behind' standby promote --from "$(node_http 4)"
check 'only that slot is listed' 1 "$(grep -c '^  - ' "$DIR/said")"
check 'the primary was never demoted' 'primary 0' "$(on 4 'SELECT role FROM cairn_stat_standby') $(grep -c demoted "$DIR/said")"

# Some consumers create a missing slot as soon as they can. It must not pass for the old one.
while [ -d "$DIR" ] && ! holds 5 "SELECT lsn IS NOT NULL FROM pg_create_logical_replication_slot('behind', 'test_decoding')"; do
    sleep 0.2
done &
switch 5 4 'replication slot "behind" was not carried over' --accept-loss
eventually holds 5 "SELECT NOT active FROM pg_replication_slots WHERE slot_name = 'behind'"
at 5 0 'with-indexes=on' backup schedule "$DIR/west" --continuous --with-indexes --pace 100 --wait
at 5 0 'the old primary now follows the new one' standby promote --from "$(node_http 4)"
check 'a repeated command does not claim the new slot' '' "$(grep '^carried over.*behind' "$DIR/said")"
on 5 "SELECT pg_drop_replication_slot('behind')"

on 5 "SELECT count(*) FROM pg_logical_slot_get_changes('slow', NULL, 45)" shop
switch 4 5 'the old primary now follows the new one'
check 'a dropped slot does not return' 'outward polled slow' "$(on 4 'SELECT slot_name FROM pg_replication_slots ORDER BY 1' | xargs)"

changes=$(unread 4)
on 4 "SELECT pg_copy_logical_replication_slot('slow', 'twin')" shop
check 'a stream has the changes of all three primaries' "$(seq 26 40 | xargs) 5 4" \
    "$(pg_recvlogical -d "$(node_url 4 | sed 's|/cairn$|/shop|')" -S slow --start --no-loop -f - \
        --endpos "$(on 4 'SELECT pg_current_wal_lsn()')" | sed -n 's/.*INSERT.*://p' | xargs)"
eventually holds 4 "SELECT pg_drop_replication_slot('slow') IS NOT NULL"
check 'a copy of the slot keeps them' "$changes" "$(unread 4 twin)"
on 4 "SELECT pg_replication_slot_advance('twin', pg_current_wal_lsn())" shop
check 'the copy can skip them' '' "$(unread 4 twin)"

touch "$DIR/stop"
wait "$writer"
await_echo
check 'each row has come back once' "$(on 1 'TABLE sent ORDER BY 1' | xargs)" "$(on 1 'TABLE echoed ORDER BY 1' | xargs)"
end_rounds
