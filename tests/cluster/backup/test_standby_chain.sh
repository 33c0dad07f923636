#!/bin/sh
# A primary of three nodes archives into the mock server bucket.c, and stops all at once under writes.
# Site 4 is its standby, and site 5 is a standby of site 4.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=1000,write_lease_ms=4000}"
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret
use_ram_disk
start_cluster "$1"
mkdir -p "$DIR/store/vault"
"$BUILD/tests/cluster/bucket" "$DIR/store" me secret >"$DIR/port" &
STARTED="$STARTED $!"
eventually test -s "$DIR/port"
ENDPOINT=http://127.0.0.1:$(cat "$DIR/port")
schedule() { at "$1" 0 'with-indexes=on' backup schedule "s3://vault/$1" --endpoint "$ENDPOINT" --continuous --with-indexes --pace 100 --wait; }
follow() { at "$1" 0 'applied up to' standby follow "s3://vault/$2" --endpoint "$ENDPOINT" --wait; }

start_site 4
start_site 5
on 1 'CREATE TABLE acked (id serial PRIMARY KEY)'
schedule 1
follow 4 1
schedule 4
follow 5 4
at 5 5 'the source is another standby' standby promote

writers=
for node in 1 2 3; do
    printf '%s\n' 'INSERT INTO acked DEFAULT VALUES RETURNING id \watch 0.02' |
        sql "$(node_url $node)" >"$DIR/acked.$node" 2>/dev/null &
    writers="$writers $!"
    eventually test -s "$DIR/acked.$node"
done
kill -TERM "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
# shellcheck disable=SC2086
wait $writers
stopped=$(on 5 'SELECT now()')
eventually holds 5 "SELECT applied > '$stopped'::timestamptz + '2s' FROM cairn_stat_standby"
check "the lag is the age of the primary's data" t \
    "$(on 5 "SELECT now() - lag_seconds * interval '1s' < '$stopped' FROM cairn_stat_standby")"

# The silent primary may return, and site 4 may be promoted too.
at 5 5 'the source is another standby' standby promote
at 4 0 'promoted to generation 2' standby promote --now
on 4 'TABLE acked' >"$DIR/present"
check 'no acknowledged write is lost' 0 "$(grep -h . "$DIR"/acked.? | grep -cvxFf "$DIR/present")"

eventually holds 5 'SELECT generation = 2 FROM cairn_stat_standby'
on 4 'INSERT INTO acked VALUES (0)'
at 5 0 'promoted to generation 3' standby promote
check 'a handover through the bucket' 't 0' "$(on 4 'SELECT pg_is_in_recovery()') $(on 5 'SELECT min(id) FROM acked')"

# ---- the first primary returns, while a cache calls the marker missing ----
touch "$DIR/store/stale"
for node in 1 2 3; do start_node $node; done
is_blocked() { on 1 "SELECT cairn_status() #>> '{standby,problem}'" | grep 'delays commits.*a lookup calls it missing'; }
eventually is_blocked
check 'it acknowledges no write' 'ERROR:  57014' "$(sql "$(node_url 1)" -v VERBOSITY=sqlstate \
    -c "SET statement_timeout = '3s'" -c 'INSERT INTO acked VALUES (-1)' 2>&1)"
rm "$DIR/store/stale"
eventually holds 1 "SELECT role = 'demoted' FROM cairn_stat_standby"
end_rounds
