#!/bin/sh
# Tests three secure nodes: join tokens, rejection of peers that are not nodes, CA rotation,
# externally issued certificates, and securing an insecure cluster without downtime.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
JOIN=$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)
all_ready() { for n in 1 2 3; do said $n '^ready'; done; }
verified() { sql -w "host=localhost hostaddr=127.0.0.1 port=$((PORT + $1 - 1)) user=cairn sslmode=verify-full sslrootcert=$2" -c 'SELECT 1' 2>&1; }
knock() { printf 'no hello, but as long as the header of a frame' | openssl s_client -quiet -connect "$(rpc_of 1)" "$@" 2>&1; }
certs() { "$BUILD/cairnctl" cert "$@" >/dev/null; }

certs create-ca --certs "$DIR/foreign"
certs create-node 127.0.0.1 --certs "$DIR/foreign" --out "$DIR/stranger"

# The last node of the --join list starts first, without a token.
node_up 3 --join "$JOIN"
said 3 --token
token=$(grep -o 'cairn1_[0-9a-f]*' "$DIR/n3.log")
has 'a token with a slip' '2 cairnd: the join token is invalid' "$(node_ends 1 --join "$JOIN" --token "${token%?}")"
node_up 1 --join "$JOIN" --token "$("$BUILD/cairnctl" token first)"
waits() { curl -s --noproxy '*' "http://$(http_of 1)/ready" | grep -q "$1"; }
eventually waits 'started with a different join token'
node_down 1
echo "$token" >"$DIR/token"
node_up 1 --join "$JOIN" --token "$token"
node_up 2 --join "$JOIN" --token-file "$DIR/token"
all_ready
cp "$DIR/n1/certs/ca.crt" "$DIR/first.crt"
certs create-node 127.0.0.1 --certs "$DIR/n1/certs" --out "$DIR/expired" --days 0
eventually ask 1 'CREATE TABLE t (a int, b text) WITH (tablets = 3); INSERT INTO t SELECT g, repeat(md5(g::text), 10000) FROM generate_series(1, 6) g'
check 'one authority' '1 1 1' "$(for n in 1 2 3; do verified $n "$DIR/first.crt"; done | xargs)"
check 'long values through TLS' "$(ask 1 'SELECT b FROM t ORDER BY a' | md5sum)" "$(PGSSLMODE=disable ask 3 'SELECT b FROM t ORDER BY a' | md5sum)"
check "a node's status through another" 1 "$(curl -s --noproxy '*' "http://$(http_of 1)/status/of?3" | grep -c '"node":3')"

has 'no certificate between nodes' 'alert certificate required' "$(knock)"
has "another authority's" 'alert unknown ca' "$(knock -cert "$DIR/stranger/node.crt" -key "$DIR/stranger/node.key")"
is_expired() { knock -cert "$DIR/expired/node.crt" -key "$DIR/expired/node.key" | grep 'alert certificate expired'; }
eventually is_expired

# Node 3 loses its disk.
node_down 3
rm -r "$DIR/n3"
has 'without a token' '1 cairnd: joining a secure cluster needs a token' "$(node_ends 3 --join "$JOIN")"
node_up 3 --join "$JOIN" --insecure
said 1 'event=rpc_hello_failed .*requires TLS'
node_down 3
node_up 3 --join "$JOIN" --token "$(at 2 token new)"
said 3 '^ready'
check 'with one' 6 "$(ask 3 'SELECT count(*) FROM t')"
eventually at 1 status

is_answered() { [ -e "$DIR/n4/certs/ca.key" ] || curl -s --noproxy '*' "http://$(http_of 4)/ready" | grep -q 'rejected the join token\|does not accept this join token'; }
# fetched TOKEN prints the CA key if a fourth node can obtain it with TOKEN.
fetched() {
    node_up 4 --join "$JOIN" --token "$1"
    eventually is_answered
    node_down 4
    find "$DIR/n4" -name ca.key
}
leaked=$(at 3 token new)
eventually at 2 token revoke
check 'a revoked token' '' "$(fetched "$leaked")"

# crashed N FILE SOURCE... replaces node N's FILE with the SOURCE files, to simulate a crash between
# the two file writes of a rotation step.
crashed() {
    n=$1 file=$DIR/n$1/certs/$2 before=$(grep -ac event=certificate_loaded "$DIR/n$1.log")
    shift 2
    cat "$@" >"$DIR/left" && mv "$DIR/left" "$file"
    kill -HUP "$(cat "$DIR/n$n.pid")"
    eventually is_loaded
}
is_loaded() { [ "$(grep -ac event=certificate_loaded "$DIR/n$n.log")" -gt "$before" ]; }
crashed 1 ca.key "$DIR/n1/certs/ca.key" "$DIR/foreign/ca.key"
has 'a step too early' 'the next step is "trust"' "$(at 1 cert rotate-ca sign)"
at 2 cert rotate-ca trust >/dev/null &
eventually at 3 cert rotate-ca trust
wait $!
check 'two at once make one authority' '2 1' \
    "$(grep -c BEGIN "$DIR/n1/certs/ca.crt") $(for n in 1 2 3; do cksum <"$DIR/n$n/certs/ca.crt"; done | sort -u | wc -l)"
at 2 cert ca >"$DIR/both.crt"
check 'both are trusted' '1 1' "$(verified 3 "$DIR/first.crt") $(verified 3 "$DIR/both.crt")"
at 2 cert rotate-ca sign >/dev/null
crashed 3 ca.crt "$DIR/both.crt"
has 'the last step' 'only the CA that signs certificates is now trusted' "$(at 3 cert rotate-ca finish)"
check 'the new one signs' '1 1' "$(verified 1 "$DIR/both.crt") $(grep -c BEGIN "$DIR/n1/certs/ca.crt")"
has 'the old one is gone' 'certificate verify failed' "$(verified 1 "$DIR/first.crt")"
check 'the first token does not fetch the new one' '' "$(fetched "$token")"
node_down 1 2 3
rm -r "$DIR"/n[1234]

# Start an insecure cluster, and secure it with external certificates in two rolling restarts.
for n in 1 2 3; do node_up $n --join "$JOIN" --insecure; done
all_ready
eventually ask 1 'CREATE TABLE u (a int)'
has 'login rules without effect' 'no effect while the nodes run with --insecure' "$(at 1 rules reset)"
check 'no rule that trusts everyone is shown' '# The node runs with --insecure, so no stored rule or map is in effect.' "$(at 1 rules show)"
roll() {
    for each in 1 2 3; do
        node_down $each
        node_up $each --join "$JOIN" "$@"
        said $each '^ready'
        eventually ask $each 'INSERT INTO u VALUES (1)'
    done
}
roll --insecure --token "$token"
for n in 1 2 3; do said $n "the cluster's certificate authority"; done
open_nodes() { at 1 status | grep -c 'still admits every client'; }
check 'the status names each node that is still open' 3 "$(open_nodes)"
cp -r "$DIR/n1/certs" "$DIR/drawer"
certs create-node localhost,127.0.0.1 --certs "$DIR/drawer" --out "$DIR/own"
roll --certs "$DIR/own"
check 'no node is open' 0 "$(open_nodes)"
check 'secure now' 't|enforce|t' "$(ask 2 "SELECT (SELECT bool_and(ssl) FROM pg_stat_ssl), current_setting('privileges'), count(*) >= 6 FROM u")"
has 'no key to sign with' 'does not have the CA key' "$(at 1 token new)"

# A node reloads new certificate files without a restart, and rejects invalid ones.
certs create-node localhost,127.0.0.1,db.example --certs "$DIR/drawer" --out "$DIR/renewed"
cp "$DIR/renewed/node.crt" "$DIR/own"
kill -HUP "$(cat "$DIR/n1.pid")"
said 1 'event=certificate_refused'
check 'the old one stays' 1 "$(verified 1 "$DIR/own/ca.crt")"
cp "$DIR/renewed/node.key" "$DIR/own"
kill -HUP "$(cat "$DIR/n1.pid")"
said 1 'event=certificate_loaded'
has 'the new one' db.example "$(at 1 cert ls)"

# A certificate from the right CA is rejected if it names the wrong host.
certs create-node other.example --certs "$DIR/drawer" --out "$DIR/other"
node_down 3
node_up 3 --join "$JOIN" --certs "$DIR/other"
said 2 'does not belong to node 3'

# Revoking a certificate closes its connections, and applies even before the catalog is loaded.
certs create-node localhost,127.0.0.1 --certs "$DIR/drawer" --out "$DIR/third"
certs create-node localhost,127.0.0.1 --certs "$DIR/drawer" --out "$DIR/second"
node_down 2 3
node_up 2 --join "$JOIN" --certs "$DIR/second"
node_up 3 --join "$JOIN" --certs "$DIR/third"
all_ready
eventually at 1 status
has "not the node's own" 'is in use by this node' "$(at 1 cert revoke "$DIR/renewed/node.crt")"
eventually at 1 cert revoke "$DIR/third/node.crt"
for n in 1 2; do said $n 'certificate [0-9]* is revoked'; done

# A revocation must not cost the cluster its quorum. A replaced certificate can be revoked although
# open connections were established with it.
cp "$DIR/second/node.crt" "$DIR/replaced.crt"
is_needed() { at 1 cert revoke "$DIR/replaced.crt" | grep 'too few nodes would remain'; }
eventually is_needed
cp "$DIR/renewed/node.crt" "$DIR/renewed/node.key" "$DIR/second"
kill -HUP "$(cat "$DIR/n2.pid")"
eventually at 1 cert revoke "$DIR/replaced.crt"
eventually ask 2 'INSERT INTO u VALUES (2)'
node_down 1 2
node_up 2 --join "$JOIN" --certs "$DIR/own"
said 2 'certificate [0-9]* is revoked'
end_rounds
