#!/bin/sh
# upgrade_access.sh NEW OLD checks that random roles, grants, policies and login rules keep their effect
# while three nodes are upgraded. SEED selects them. `make upgrade-test` runs this script.
[ $# -eq 2 ] || { echo "usage: $0 NEW_BUILD_DIR OLD_BUILD_DIR" >&2; exit 2; }
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
. "$(dirname "$0")/../support/access.sh"
: "${SEED:=1}"
socket() { echo "host=$DIR port=$((PORT + $1 - 1)) user=cairn dbname=${2:-cairn}"; }
start() { node_up "$1" --join "$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)" --join-secret-file "$DIR/secret"; }
observe() { observe_logins $((PORT + $1 - 1)) require && observe_rights "$(socket "$1" app)"; }
compare() {
    observe "$2" >"$DIR/after"
    same_access "$1 with seed $SEED" "$DIR/before" "$DIR/after"
}
upgrade() {
    node_down "$1"
    start "$1"
    said "$1" '^ready'
    eventually at "$1" status
}

(umask 077 && od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$DIR/secret")
BUILD=$2
for n in 1 2 3; do start $n; done
for n in 1 2 3; do said $n '^ready'; done
{ access_objects && draw_changes "$SEED" 90; } | psql -X -q "$(socket 1)" >/dev/null 2>&1
check_silent 'the rules are set' sql "$(socket 1)" -c 'SET client_min_messages = error' -c "ALTER SYSTEM SET login_rules = '$(
    echo 'host all cairn all peer-or-scram' && draw_rules "$SEED" cert trust reject scram-sha-256)'"
observe 1 >"$DIR/before"

export BUILD="$1"
upgrade 3
compare 'the first new node' 3
upgrade 2
upgrade 1
has 'the finalization' 'is finalized' "$(at 1 upgrade finalize --wait)"
compare 'the finalized upgrade' 2
end_rounds
