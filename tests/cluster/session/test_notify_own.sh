#!/bin/sh
# A session has its own notification when its commit returns, also while other senders are committing.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (n int)' || exit 1

# send CHANNEL NODE STATEMENT prints each payload when it arrives, and again when its commit has returned.
send() {
    {
        echo "LISTEN $1;"
        for n in $(seq 200); do printf '%s\n' "BEGIN; $3; NOTIFY $1, '$n'; COMMIT;" "\\echo committed $n"; done
    } | sql "$(node_url "$2")" | sed 's/.*with payload "\([0-9]*\)".*/received \1/' >"$DIR/$1"
}

# The transactions that write take longer to commit, so the others overtake them.
(
    send a 1 'INSERT INTO t VALUES (1)' &
    send b 2 'INSERT INTO t VALUES (2)' &
    send c 1 '' &
    wait
)

seq 200 | sed 's/.*/received &\ncommitted &/' >"$DIR/expected"
for channel in a b c; do
    check "late notifications on channel $channel" 0 "$(diff "$DIR/expected" "$DIR/$channel" | grep -c '^[<>]')"
done
end_rounds
