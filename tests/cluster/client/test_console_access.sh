#!/bin/sh
# Checks that login rules, private databases and a full node leave the console usable.
. tests/cluster/support/common.sh
. tests/cluster/support/secure.sh
node_up 1
eventually at 1 status
base=http://$(http_of 1)
request() { curl -s --noproxy '*' -o "$DIR/body" -w '%{http_code}' "$@"; }
query() { request -u "$1:" "$base/api/v1/sql" --json "{\"sql\": \"SELECT 1\"${2:-}}"; }

echo apple | at 1 user add shop --password-file - >/dev/null
ask 1 'CREATE ROLE watcher LOGIN IN ROLE pg_monitor; CREATE ROLE clerk LOGIN'
check "only a monitoring role can connect to a user's database" '200 403' \
    "$(query watcher ', "database": "shop"') $(query clerk ', "database": "shop"')"

are_sleeping() { [ "$(ask 1 "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'")" = "$1" ]; }
sleepers=
occupy() { # ROLE COUNT TOTAL
    curl -s --noproxy '*' -Z --parallel-immediate --parallel-max "$2" -u "$1:" "$base/api/v1/sql#[1-$2]" \
        --json '{"sql": "SELECT pg_sleep(600)"}' >/dev/null 2>&1 &
    sleepers="$sleepers $!"
    eventually are_sleeping "$3"
}
admitted() {
    echo "$(query clerk "$tool") $(query watcher "$tool") $(query cairn) $(query cairn "$tool")" \
        "$(request "$base/api/v1/login" --json '{"user": "cairn"}')"
}
tool=', "settings": {"cairn.tool_session": "administrative"}'
occupy clerk 128 128
check 'ordinary roles leave room' '429 200 200 200 200' "$(admitted)"
occupy watcher 8 136
check 'monitoring roles leave room' '429 429 200 200 200' "$(admitted)"
occupy cairn 8 144
check "a superuser's application leaves room" '429 429 429 200 200' "$(admitted)"
for pid in $sleepers; do kill "$pid"; done
eventually are_sleeping 0

ask 1 "ALTER SYSTEM SET login_rules = 'host all cairn samehost peer-or-scram
host sameuser all all scram-sha-256'"
log_in() { request "$base/api/v1/login" --json "{\"user\": \"shop\", \"password\": \"$1\", \"database\": \"shop\"}"; }
check 'a wrong password' 401 "$(log_in pear)"
request "$base/metrics" >/dev/null
check 'it is counted' 1 "$(awk '/^cairn_logins_refused_total/ { print $2 }' "$DIR/body")"
check 'the right password' 200 "$(log_in apple)"
token="Authorization: Bearer $(cut -d '"' -f 4 "$DIR/body")"
use_token() {
    request -H "$token" "$base/status"
    for database in shop cairn; do
        printf ' %s' "$(request -H "$token" "$base/api/v1/sql" --json "{\"sql\": \"SELECT 1\", \"database\": \"$database\"}")"
    done
}
check 'a valid token never gets 401' '403 200 403' "$(use_token)"
ask 1 'GRANT pg_monitor TO shop'
check "the status uses the token's database" '200 200 403' "$(use_token)"
ask 1 "ALTER ROLE shop PASSWORD 'quince'"
check 'a new password ends the token' '401 401 401' "$(use_token)"
end_rounds
