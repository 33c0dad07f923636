#!/bin/sh
# The rows of an encrypted cluster, site 4, reach no store in plain text unless its operator says so.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=500}"
use_ram_disk
start_cluster "$1"
KEY=file:$DIR/key
(umask 077 && od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$DIR/key")
count_plain() { grep -rla CARD-4111 "$(node_store "$1")" | wc -l; }
restart_site() { stop_node "$1" && start_site "$@"; }
is_refused() { "$BUILD/cairnctl" "$@" --url "$(node_http 5)" 2>&1 | grep 'the source is an encrypted cluster'; }

start_site 4 --store-key "$KEY"
start_site 5
on 4 "CREATE TABLE card AS SELECT 'CARD-4111' AS number"
at 4 0 'with-indexes=on' backup schedule "$DIR/archive" --key "$KEY" --continuous --with-indexes --pace 100 --wait
eventually is_refused restore "$DIR/archive" --key "$KEY" --dry-run

# ---- restores ----
at 5 5 '  - the encryption at rest' restore "$DIR/archive" --key "$KEY"
at 5 5 '  - the encryption at rest' restore "$DIR/archive" --key "$KEY" --database cairn --as copy
at 5 5 '  - the encryption at rest' restore "$DIR/archive" --key "$KEY" --table card --as copy
check 'the refusals store no row' 0 "$(count_plain 5)"
start_site 6 --store-key none
at 6 0 'restored as of' restore "$DIR/archive" --key "$KEY"
at 6 0 'whole as of' backup create "$DIR/plain" --pace 100
at 5 0 'would restore' restore "$DIR/plain" --dry-run
stop_node 6

# ---- a node that is down would get the rows later ----
stop_node 1 && stop_node 2 && stop_node 3
start_node 1 --store-key "$KEY" && start_node 2 --store-key "$KEY"
eventually holds 1 'SELECT true'
eventually holds 2 'SELECT true'
at 1 5 'node 3 is down' restore "$DIR/archive" --key "$KEY" --table card --as copy
start_node 3 --store-key "$KEY"
eventually "$BUILD/cairnctl" restore "$DIR/archive" --key "$KEY" --table card --as copy --dry-run --url "$(node_http 1)"
stop_node 1 && stop_node 2 && stop_node 3

# ---- a standby, and a restore from its own archive ----
at 5 5 'the source is an encrypted cluster' standby follow "$DIR/archive" --key "$KEY" --wait
check 'the standby stores no row' 0 "$(count_plain 5)"
restart_site 5 --store-key "$KEY"
eventually holds 5 "SELECT number = 'CARD-4111' FROM card"
at 5 0 'continuous=on' backup schedule "$DIR/second" --key "$KEY" --continuous --pace 100 --wait
stop_node 5
check 'with a key, it stores no row in plain text' 0 "$(count_plain 5)"

rm -r "$(node_store 5)"
start_site 5
at 5 5 '  - the encryption at rest' restore "$DIR/second" --key "$KEY"
at 5 0 'left out: the encryption at rest' restore "$DIR/second" --key "$KEY" --accept-loss
check 'the accepted restore has the row' CARD-4111 "$(on 5 'TABLE card')"
end_rounds
