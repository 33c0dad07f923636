#!/bin/sh
# Tests what monitoring tools read about a node: the cluster's identifier, the time of the last reload,
# and readiness. It also tests the shell's \password, which needs the same secure cluster.
. tests/cluster/support/common.sh
. tests/cluster/support/secure.sh
openssl rand -hex 32 >"$DIR/secret"
for i in 1 2 3; do node_up $i --join "$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)" --join-secret-file "$DIR/secret"; done
get() { curl -s --noproxy '*' "http://$(http_of 1)$1"; }
"$BUILD/cairnctl" status --wait --timeout 60 --url "$(http_of 1)" >/dev/null 2>&1

IDENTIFIER='SELECT system_identifier FROM pg_control_system()'
check 'all nodes report one positive system identifier' t "$(ask 2 "SELECT ($IDENTIFIER) = abs($(ask 1 "$IDENTIFIER"))")"
RELOADED='SELECT pg_conf_load_time() > pg_postmaster_start_time()'
check 'the settings were loaded at the start' f "$(ask 1 "$RELOADED")"
ask 1 'SELECT pg_reload_conf()' >/dev/null
said 1 settings_loaded
check 'a reload advances that time' t "$(ask 1 "$RELOADED")"

# change_password ROLE FIRST SECOND. Without a terminal, the shell reads standard input.
change_password() {
    printf '%s\n' "$2" "$3" | setsid -w "$BUILD/cairnsql" -X -h 127.0.0.1 -p "$PORT" -U cairn -d cairn -c "\\password $1" 2>&1
}
log_in() {
    jq -n --arg password "$1" '{user: "shop \"A\"", $password}' |
        curl -s --noproxy '*' -o /dev/null -w '%{http_code}' "http://$(http_of 1)/api/v1/login" --json @-
}
ask 1 'CREATE ROLE "shop ""A""" LOGIN' >/dev/null
check 'the password is changed' 0 "$(change_password 'SHOP" ""A"""' "it's" "it's" >/dev/null; echo $?)"
has 'two different passwords are refused' "didn't match" "$(change_password '"shop ""A"""' one two)"
has 'an unknown role is reported' 'does not exist' "$(change_password nobody one one)"
check 'the new password works' 200 "$(log_in "it's")"
check 'another one does not' 401 "$(log_in one)"
ask 1 'CREATE TABLE "a""b" (found int)' >/dev/null
has 'a pattern can contain a quote too' found "$("$BUILD/cairnsql" -X -h 127.0.0.1 -p "$PORT" -U cairn -d cairn -c '\d "a""b"')"

check 'the metric says that the node is ready' 'cairn_ready 1' "$(get /metrics | grep '^cairn_ready')"
kill -KILL "$(cat "$DIR/n2.pid")" "$(cat "$DIR/n3.pid")"
said 1 'majority'
check 'without a quorum, it agrees with /ready' 'not ready cairn_ready 0' \
    "$(get /ready | head -n 1) $(get /metrics | grep '^cairn_ready')"
end_rounds
