#!/bin/sh
# Tests the options with which a supervisor such as Kubernetes runs nodes unattended: the join secret,
# a token file that changes, --init-command, --shutdown-delay and --on-removal.
. tests/cluster/support/common.sh
. tests/cluster/support/secure.sh
JOIN=$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)
page() { curl -s --noproxy '*' -o "$DIR/page" -w '%{http_code}' "http://$(http_of "$1")$2"; }
pid_of() { cat "$DIR/n$1.pid"; }
member_up() { node_up "$@" --join "$JOIN" --join-secret-file "$DIR/secret" --init-command "sh $DIR/init"; }

echo short >"$DIR/secret"
has 'a short secret' '1 cairnd: the join secret' "$(node_ends 1 --join-secret-file "$DIR/secret")"
has 'an unknown action' '2 cairnd: --on-removal must be' "$(node_ends 1 --on-removal stay)"
has 'rejoining without --join' '2 cairnd: --on-removal rejoin needs' "$(node_ends 1 --on-removal rejoin)"
openssl rand -hex 32 >"$DIR/secret"

# ---- the first start ----

echo 'exit 7' >"$DIR/init"
for i in 1 2 3; do member_up $i; done
said 1 'init-command failed: the command ended with status 7'
wait "$(pid_of 1)"
check 'a failed command stops the node' 1 $?
said 2 'waiting for node 1'
check 'the others are not ready' 503 "$(page 2 /ready)"
cat >"$DIR/init" <<END
echo run >>"$DIR/runs"
until psql -Xq -c 'CREATE TABLE IF NOT EXISTS t AS SELECT 42 AS n'; do sleep 0.1; done
echo created
until [ -e "$DIR/continue" ]; do sleep 0.05; done
END
member_up 1 --shutdown-delay 3600
said 1 '^created'
check 'no node is ready during the command' '503 503' "$(page 1 /ready) $(page 3 /ready)"
touch "$DIR/continue"
for i in 1 2 3; do said $i '^ready'; done
check 'its result' 42 "$(ask 3 'TABLE t')"

# ---- joining ----

eventually at 1 token revoke
openssl rand -hex 32 >"$DIR/other"
node_up 4 --join "$JOIN" --join-secret-file "$DIR/other" --on-removal rejoin
"$BUILD/cairnctl" token first >"$DIR/token" 2>/dev/null
node_up 5 --join "$JOIN" --token-file "$DIR/token" --advertise-rpc "$(rpc_of 6)"
waits_because() { page "$1" /ready && grep -q "$2" "$DIR/page"; }
eventually waits_because 4 'different join token'
eventually waits_because 5 'does not accept this join token'
cp "$DIR/secret" "$DIR/other"
at 1 token new | grep -o 'cairn1_[0-9a-f]*' | head -n 1 >"$DIR/token"
# Nothing listens at the address that node 5 advertises, and the node keeps trying.
eventually waits_because 5 'cannot reach this node'
node_down 5
check 'an unreachable node had not given up' 0 $?
said 4 '^ready'
check 'the secret outlives all tokens' 42 "$(ask 4 'TABLE t')"

# ---- removal ----

eventually at 1 node decommission 4 --wait
said 4 'waits to be stopped'
check 'a removed node is alive and not ready' '200 503' "$(page 4 /health) $(page 4 /ready)"
node_down 4
check 'it stops normally' 0 $?
member_up 4 --on-removal wait
said 4 'waits to be stopped'
node_down 4
# Without the mark, the node learns of its removal only while it starts.
rm "$DIR/n4/REMOVED"
mkdir "$DIR/outside" && touch "$DIR/outside/file" && ln -s "$DIR/outside" "$DIR/n4/link"
member_up 4 --on-removal rejoin
said 4 '^ready'
has 'it joins as a new node' 'event=joined as=5' "$(cat "$DIR/n4.log")"
check 'erasing follows no link' file "$(ls "$DIR/outside")"
check 'the command ran once' run "$(cat "$DIR/runs")"

# ---- stopping ----

kill -TERM "$(pid_of 1)"
said 1 'serving until the --shutdown-delay'
check 'a stopping node serves and is not ready' '503 42' "$(page 1 /ready) $(ask 1 'TABLE t')"
node_down 1
member_up 1 --shutdown-delay 1
said 1 '^ready'
node_down 1
check 'the delay ends, and a restart runs no command' '0 run' "$? $(cat "$DIR/runs")"
end_rounds
