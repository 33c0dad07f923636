#!/bin/sh
# Tests the PROXY protocol with HAProxy, which runs as the nodes' own user and connects from 127.0.0.2.
# psql cannot choose its source address, so HAProxy names the address that psql has connected to.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
PATH=$PATH:/usr/sbin
command -v haproxy >/dev/null || skip 'haproxy is missing; run make deps'
export no_proxy='*'

for list in 127.0.0.1 0.0.0.0/0 127.0.0.2,::1; do
    has "the list $list" 'would lock out cairnctl' "$(node_ends 1 --proxy-from "$list")"
done
for list in balancer 127.0.0.2/33 127.0.0.2/; do
    has "the list $list" 'invalid address' "$(node_ends 1 --proxy-from "$list")"
done

(umask 077 && head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$DIR/secret")
for n in 1 2 3; do
    node_up $n --join "$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)" --join-secret-file "$DIR/secret" --proxy-from 127.0.0.2/31
done
for n in 1 2 3; do said $n '^ready'; done

V1=$(free_port 1) V2=$(free_port 2) V2_NODE2=$(free_port 3) BARE=$(free_port 4) UNLISTED=$(free_port 5)
WEB=$(free_port 6) BARE_WEB=$(free_port 7) UNLISTED_WEB=$(free_port 8) IPV6=$(free_port 9)
# listen PORT SERVER OPTIONS [CLIENT]
listen() {
    printf 'listen p%s\n bind 127.0.0.1:%s,127.0.0.8:%s,127.0.0.9:%s\n' "$1" "$1" "$1" "$1"
    printf ' tcp-request connection set-src %s\n server node %s %s\n' "${4:-dst}" "$2" "$3"
}
{
    printf 'global\n nbthread 1\n maxconn 50\ndefaults\n mode tcp\n timeout connect 1h\n timeout client 1h\n timeout server 1h\n'
    listen "$V1" "127.0.0.1:$PORT" 'source 127.0.0.2 send-proxy'
    listen "$V2" "127.0.0.1:$PORT" 'source 127.0.0.3 send-proxy-v2 proxy-v2-options crc32c'
    listen "$V2_NODE2" "127.0.0.1:$((PORT + 1))" 'source 127.0.0.2 send-proxy-v2'
    listen "$IPV6" "127.0.0.1:$PORT" 'source 127.0.0.2 send-proxy-v2' 'ipv6(2001:db8::7)'
    listen "$BARE" "127.0.0.1:$PORT" 'source 127.0.0.2'
    listen "$UNLISTED" "127.0.0.1:$PORT" 'source 127.0.0.4 send-proxy-v2'
    listen "$WEB" "$(http_of 1)" 'source 127.0.0.2 send-proxy-v2' src
    listen "$BARE_WEB" "$(http_of 1)" 'source 127.0.0.2'
    listen "$UNLISTED_WEB" "$(http_of 1)" 'source 127.0.0.4 send-proxy-v2'
} >"$DIR/haproxy.cfg"
haproxy -db -f "$DIR/haproxy.cfg" &
STARTED="$STARTED $!"
eventually curl -fsS "http://127.0.0.1:$WEB/ready"

# via HOST PORT ROLE PSQL_OPTION...
via() {
    via_host=$1 via_port=$2 via_role=$3
    shift 3
    PGPASSWORD=${PASSWORD:-secret} sql -w -h "$via_host" -p "$via_port" -U "$via_role" cairn "$@" 2>&1
}
ask 1 "CREATE ROLE app LOGIN SUPERUSER PASSWORD 'secret'; CREATE TABLE t (n int)"
ask 1 "ALTER SYSTEM SET audit = 'all'"

# ---- the client's address ----
WHO="SELECT inet_client_addr(), client_addr, ssl FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE pid = pg_backend_pid()"
check 'version 1' '127.0.0.8|127.0.0.8|t' "$(via 127.0.0.8 "$V1" app -c "$WHO")"
check 'version 2 with a TLV' '127.0.0.9|127.0.0.9|t' "$(via 127.0.0.9 "$V2" app -c "$WHO")"
check 'IPv6' '2001:db8::7|2001:db8::7|t' "$(via 127.0.0.1 "$IPV6" app -c "$WHO")"
check 'the audit log' 1 "$(grep -a '^{"audit":' "$DIR/n1.log" | grep '"address":"127.0.0.9:' | grep -c scram-sha-256)"
check 'a session on another node' '127.0.0.9|127.0.0.9|t' "$(via 127.0.0.9 "$V2_NODE2" app -c "$WHO")"

# ---- a cancel request ----
PGPASSWORD=secret psql -X -h 127.0.0.8 -p "$V2" -U app cairn -c 'SELECT pg_sleep(1000)' >"$DIR/canceled" 2>&1 &
sleeper=$!
STARTED="$STARTED $!"
is_sleeping() { [ "$(ask 1 "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")" = 1 ]; }
eventually is_sleeping
kill -INT "$sleeper"
eventually grep 'canceling statement due to user request' "$DIR/canceled"

# ---- only listed peers send a header, and they must ----
has 'no header' 'header is missing' "$(PGSSLMODE=disable via 127.0.0.1 "$BARE" cairn -c 'SELECT 1')"
has 'an unlisted peer' 'invalid length of startup packet' "$(PGSSLMODE=disable via 127.0.0.1 "$UNLISTED" app -c 'SELECT 1')"
code() { curl -sk -o /dev/null -w '%{http_code}' "$@"; }
check 'an unlisted peer with version 1' 400 "$(code --haproxy-protocol "http://$(http_of 1)/health")"
check 'an unlisted peer with version 2' 400 "$(code "http://127.0.0.1:$UNLISTED_WEB/health")"
has_logged_unlisted() { [ "$(grep -ac 'proxy_header_refused.*is not listed' "$DIR/n1.log")" -ge 3 ]; }
eventually has_logged_unlisted
check 'probes need no header' '200 200' "$(code "http://127.0.0.1:$BARE_WEB/ready") $(code "https://127.0.0.1:$BARE_WEB/health")"
has 'other requests do' 'header is missing' "$(curl -sk -u app:secret "https://127.0.0.1:$BARE_WEB/metrics")"
has 'cairnctl on the machine of the node' app "$(at 1 user ls)"
# after HEADER PATH prints the status of a request that follows the header, or nothing if it is refused.
after() {
    bash -c 'exec 3<>"/dev/tcp/127.0.0.1/$1"; printf "%b" "$2GET $3 HTTP/1.0\r\n\r\n" >&3; head -n 1 <&3' \
        - "$BARE_WEB" "$@" 2>/dev/null | cut -d ' ' -f 2
}
BINARY='\r\n\r\n\x00\r\nQUIT\n'
for header in 'PROXY UNKNOWN\r\n' 'PROXY TCP6 ::1 ::1 1 2\r\n' "$BINARY\x20\x00\x00\x00" "$BINARY\x20\x11\x00\x02ab" "$BINARY\x21\x00\x00\x00"; do
    check "$header is valid, and not local" '200 426' "$(after "$header" /health) $(after "$header" /metrics)"
done
for header in 'PROXY TCP4 ::1 ::1 1 2\r\n' 'PROXY TCP4 1.2.3.4 1.2.3.4 1 65536\r\n' 'PROXY TCP4 1.2.3.4 1.2.3.4 1 2\n' \
    'PROXY TCP4 01.2.3.4 1.2.3.4 1 2\r\n' \
    "PROXY UNKNOWN $(printf '%092d' 0)\r\n" "$BINARY\x22\x00\x00\x00" "$BINARY\x21\x11\x00\x02ab" "$BINARY\x20\x00\xff\xff"; do
    check "$header is refused" '' "$(after "$header" /health)"
done
check 'the refusals are logged' 8 "$(grep -ac 'proxy_header_refused.*malformed' "$DIR/n1.log")"

# ---- a proxied client is never local ----
has 'the default rules' 'password authentication failed' "$(via 127.0.0.1 "$V2" cairn -c 'SELECT 1')"
has 'they require TLS' 'no pg_hba.conf entry' "$(PGSSLMODE=disable via 127.0.0.1 "$V2" app -c 'SELECT 1')"
check 'the HTTP port' '200 401' "$(code "https://$(http_of 1)/metrics") $(code "https://127.0.0.1:$WEB/metrics")"
has 'the client of an HTTP request' '"127.0.0.7"' "$(curl -sk --interface 127.0.0.7 -u app:secret -H 'Content-Type: application/json' \
    -d '{"sql": "SELECT inet_client_addr()"}' "https://127.0.0.1:$WEB/api/v1/sql")"
ask 1 "ALTER SYSTEM SET login_rules = 'host all all samehost trust
host all all 127.0.0.0/8 trust
host all all 127.0.0.8/32 reject
host all all 127.0.0.9/32 scram-sha-256
host all all all peer'"
has 'samehost, loopback and peer' 'Peer authentication failed' "$(via 127.0.0.1 "$V2" cairn -c 'SELECT 1')"
has 'a rule that rejects the client' 'rejects connection for host "127.0.0.8"' "$(via 127.0.0.8 "$V2" app -c 'SELECT 1')"
check 'a rule that admits the client' 1 "$(via 127.0.0.9 "$V2" app -c 'SELECT 1')"

# ---- a client on another machine is asked for a secret in clear only under TLS ----
for method in 'ldap ldapserver=127.0.0.1 ldapprefix=cn=' password; do
    check "the rule $method" '' "$(sql -h "$DIR" -p "$PORT" -U cairn cairn -c "ALTER SYSTEM SET login_rules = 'host all all all $method'" 2>&1)"
    has "$method without TLS" 'the authentication method requires SSL' "$(PGSSLMODE=disable via 127.0.0.9 "$V2" app -c 'SELECT 1')"
done
check 'password with TLS' password:app "$(PGSSLMODE=require via 127.0.0.9 "$V2" app -c 'SELECT system_user')"
end_rounds
