#!/bin/sh
# Every node names the subscriptions and slots that have stopped, until they work again.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
export PGOPTIONS='-c client_min_messages=error'
SOURCE=$(node_url 1)
pub() { sql "$SOURCE" -c "$1" || exit 1; }
sub() { sql "${SOURCE%/*}/copy" -c "$1" || exit 1; }
reports() { for n in $(seq "${NODES:-3}"); do curl -s --noproxy '*' "http://$(node_http "$n")/metrics" | grep -qx "cairn_$1" || return 1; done; }
warns() {
    wait_healthy
    check "the status says once: $1" 1 "$(grep -c "^warning: .*$1" "$DIR/status" || cat "$DIR/status")"
}
FEED='{subscription="copy.feed"}'

pub 'CREATE DATABASE copy'
pub "CREATE TABLE t (id text PRIMARY KEY); INSERT INTO t VALUES ('secret'); CREATE PUBLICATION feed FOR TABLE t"
sub "CREATE TABLE t (id text PRIMARY KEY); INSERT INTO t VALUES ('secret'), ('later')"
sub "CREATE SUBSCRIPTION feed CONNECTION '$SOURCE' PUBLICATION feed"
sub "CREATE SUBSCRIPTION astray CONNECTION '${SOURCE%/*}/gone' PUBLICATION feed WITH (connect = false); ALTER SUBSCRIPTION astray ENABLE"
eventually reports "subscription_failing$FEED 1"
eventually reports 'subscription_lag_seconds{subscription="copy.astray"} [1-9].*'
eventually reports 'subscription_errors_total{subscription="copy.astray"} [1-9].*'
warns 'subscription "feed" in database "copy" is failing with SQLSTATE 23505'
warns 'subscription "astray" in database "copy" is failing'
check 'the status quotes no row' false "$(status status --json | jq 'tostring | contains("secret")')"
sub "DELETE FROM t WHERE id = 'secret'; ALTER SUBSCRIPTION astray DISABLE; ALTER SUBSCRIPTION astray SET (slot_name = NONE)"
eventually reports 'trouble{kind="replication"} 0'

sub 'ALTER SUBSCRIPTION feed SET (disable_on_error)'
pub "ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'"
pub "SELECT FROM pg_create_logical_replication_slot('idle', 'test_decoding')"
pub "INSERT INTO t VALUES ('later')"
eventually reports "subscription_enabled$FEED 0"
warns '"feed" .* is disabled after a failure'
sub "DELETE FROM t WHERE id = 'later'; ALTER SUBSCRIPTION feed ENABLE"
pub "SELECT FROM pg_logical_emit_message(true, 'filler', repeat('x', 700000))"
eventually reports "subscription_failing$FEED 0"
eventually reports "subscription_lag_seconds$FEED 0"
eventually reports 'replication_slot_stalled{slot="idle"} 1'
warns 'slot "idle" has no consumer'
ends 0 'as of' backup create "$DIR/backup" --pace 100
sub 'DROP TABLE t'
ends 0 'left out: the membership of "t" in subscription "feed"' restore "$DIR/backup" --database copy --table t --accept-loss
sub 'TRUNCATE t'
sub 'ALTER SUBSCRIPTION feed REFRESH PUBLICATION'
is_copied() { [ "$(sub 'SELECT count(*) FROM t')" = 2 ]; }
eventually is_copied
sub 'DROP SUBSCRIPTION feed'
pub "SELECT FROM pg_logical_emit_message(true, 'filler', repeat('x', 700000))"
eventually reports 'replication_slot_lost{slot="idle"} 1'
warns 'slot "idle" is lost'
pub "SELECT FROM pg_drop_replication_slot('idle')"
eventually reports 'trouble{kind="replication"} 0'

# A consumer that fails on a change keeps coming back, but confirms nothing.
stop_cluster
rm -r "$DIR/nodes"
NODES=1
head -c 8 /dev/zero >"$DIR/shift"
CLOCK_SHIFT=$DIR/shift LD_PRELOAD=$(realpath "$1/tests/cluster/clock.so") start_cluster "$1"
SOURCE=$(node_url 1)
pub "SELECT FROM pg_create_logical_replication_slot('stuck', 'test_decoding')"
pub "SELECT FROM pg_logical_emit_message(true, 'poison', '')"
eventually reports 'replication_slot_retained_bytes{slot="stuck"} [1-9].*'
eventually reports 'replication_slot_stalled{slot="stuck"} 0'
for seconds in '\0\02' '\0\03'; do # The clock moves to 512 and then to 768 seconds ahead.
    printf '%b' "$seconds" | dd of="$DIR/shift" conv=notrunc status=none
    eventually sql "$SOURCE" -c "SELECT FROM pg_logical_slot_peek_changes('stuck', NULL, NULL)"
done
eventually reports 'replication_slot_stalled{slot="stuck"} 1'
pub "SELECT FROM pg_logical_slot_get_changes('stuck', NULL, NULL)"
eventually reports 'replication_slot_stalled{slot="stuck"} 0'
end_rounds
