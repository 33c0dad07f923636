#!/bin/sh
# Random roles, grants, policies and login rules have the same effect after a cluster was secured,
# dumped, promoted or restored. SEED selects them. test_import_access.sh and upgrade_access.sh take
# the other two paths.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
. "$(dirname "$0")/../support/access.sh"
: "${SEED:=1}"
socket() { echo "host=$DIR port=$((PORT + $1 - 1)) user=cairn dbname=${2:-cairn}"; }
start() { node_up "$@" && said "$1" '^ready'; }
load() { { access_objects && draw_changes "$SEED" 90; } | psql -X -q "$1" >/dev/null 2>&1; }
set_rules() { # NODE METHOD_FOR_CAIRN
    check_silent 'the rules are set' sql "$(socket "$1")" -c 'SET client_min_messages = error' -c "ALTER SYSTEM SET login_rules = '$(
        echo "host all cairn all $2" && draw_rules "$SEED" cert trust reject scram-sha-256)'"
}
observe() {
    observe_logins $((PORT + $1 - 1)) require
    observe_logins $((PORT + $1 - 1)) disable
    observe_rights "$(socket "$1" app)"
}
compare() {
    observe "$2" >"$DIR/after"
    same_access "$1 with seed $SEED" "$DIR/before" "$DIR/after"
    node_down "$2"
}

start 1
load "$(socket 1)"
set_rules 1 peer-or-scram
observe 1 >"$DIR/before"

start 2 --insecure
load "host=127.0.0.1 port=$((PORT + 1)) user=cairn dbname=cairn"
node_down 2
start 2
set_rules 2 peer-or-scram
compare securing 2

# As in PostgreSQL, a dump has no login rules.
start 3
pg_dumpall -d "$(socket 1)" | psql -X -q "$(socket 3)" >/dev/null 2>&1
set_rules 3 peer-or-scram
compare 'a dump' 3

start 4
has 'the archive' 'with-indexes=on' "$(at 1 backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait)"
has 'the standby' 'applied up to' "$(at 4 standby follow "$DIR/archive" --wait)"
has 'the promotion' 'promoted' "$(at 4 standby promote --detach)"
compare 'a promotion' 4

# These rules do not admit the client that restores them.
set_rules 1 reject
moment=$(sql "$(socket 1)" -c 'SELECT clock_timestamp()')
start 5
has 'the restore' 'restored as of' "$(at 5 restore "$DIR/archive" --as-of "$moment")"
compare 'a restore' 5
end_rounds
