#!/bin/sh
# A database that is restored into another secure cluster admits no role on other terms than before.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
on() {
    sql "host=$DIR port=$((PORT + $1 - 1)) user=cairn dbname=${3:-cairn}" \
        -c 'SET client_min_messages = error' -c "$2"
}
set_rules() {
    site=$1
    shift
    on "$site" "ALTER SYSTEM SET login_rules = '$(printf '%s\n' 'local all all peer-or-scram' \
        'host all cairn samehost peer-or-scram' "$@")'"
}
try() { at 2 restore "$DIR/$1" --database app --as copy --dry-run; }

node_up 1 && node_up 2
said 1 '^ready' && said 2 '^ready'
on 1 'CREATE ROLE guests; CREATE ROLE interns IN ROLE guests; CREATE ROLE bob IN ROLE interns'
on 1 'CREATE DATABASE app'
on 1 'CREATE TABLE t (); GRANT SELECT ON t TO bob' app
has 'the backup with the default rules' 'whole as of' "$(at 1 backup create "$DIR/default" --pace 100)"
set_rules 1 'host app +guests all reject' 'hostssl all all all scram-sha-256'
has 'the backup with other rules' 'whole as of' "$(at 1 backup create "$DIR/strict" --pace 100)"

has 'the same default' 'would restore' "$(try default)"
set_rules 2 'host all all all trust'
has 'rules that are wider than the default' 'line 3 of this' "$(try default)"
set_rules 2 'hostssl copy all 192.0.2.0/24 scram-sha-256'
has 'rules that are narrower than the default' 'would restore' "$(try default)"

has 'a role that the restore creates' 'may admit role "bob"' "$(try strict)"
on 2 'CREATE ROLE guests; CREATE ROLE bob LOGIN'
set_rules 2 'host copy +guests all reject' 'hostssl all all all scram-sha-256'
has 'a role that lacks its membership' 'may admit role "bob"' "$(try strict)"
on 2 'GRANT guests TO bob'
has 'the same rules and memberships' 'would restore' "$(try strict)"

on 1 'CREATE ROLE staff; GRANT staff TO bob'
set_rules 1 'hostssl app +staff all scram-sha-256'
has 'the backup that admits a group' 'whole as of' "$(at 1 backup create "$DIR/staff" --pace 100)"
set_rules 2 'hostssl copy bob all scram-sha-256'
has 'a member of the original group' 'would restore' "$(try staff)"
node_down 1 2
end_rounds
