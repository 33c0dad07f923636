#!/bin/sh
# Fills, alters, indexes, truncates and re-creates tables in random order within transactions (`rand
# --changes`). The single node is restarted after each seed, alternately with SIGTERM and kill -9.
# Every index must match its table, and all data must survive the restart.
. "$(dirname "$0")/../support/common.sh"
BUILD=$1
DIR=$(mktemp -d)
: "${PORT:=$(free_port)}"
url=postgresql://cairn@127.0.0.1:$PORT/cairn

cat >"$DIR/restart" <<EOF
#!/bin/sh
runs() { grep -q '^State:[[:space:]]*[^ZX[:space:]]' "/proc/\$(cat $DIR/pid)/status" 2>/dev/null; }
n=\$(cat $DIR/n 2>/dev/null || echo 0)
if [ -f $DIR/pid ]; then
    kill -\$([ \$((n % 2)) -eq 0 ] && echo TERM || echo KILL) "\$(cat $DIR/pid)"
    # Also wait for the port to close, because the other threads exit later than the main thread.
    while runs || grep -q "$(printf ':%04X 00000000:0000 0A' "$PORT")" /proc/net/tcp; do sleep 0.02; done
fi
echo \$((n + 1)) >$DIR/n
$PWD/$BUILD/cairnd start --store $DIR/store --sql 127.0.0.1:$PORT --rpc 127.0.0.1:$((PORT + 100)) --http 127.0.0.1:$((PORT + 200)) \\
    --insecure >>$DIR/log 2>&1 &
echo \$! >$DIR/pid
until psql -X -q -c 'SELECT 1' $url >/dev/null 2>&1; do
    runs || exit 1
    sleep 0.05
done
EOF
chmod +x "$DIR/restart"
"$DIR/restart" || { cat "$DIR/log"; exit 1; }
"$BUILD/tests/sql/rand" --changes --seeds "${SEEDS:-1..6}" --statements 40 --url "$url" --reopen "$DIR/restart"
status=$?
kill -TERM "$(cat "$DIR/pid")"
while grep -q '^State:[[:space:]]*[^ZX[:space:]]' "/proc/$(cat "$DIR/pid")/status" 2>/dev/null; do sleep 0.02; done
[ $status -eq 0 ] || tail -n 20 "$DIR/log"
exit $status
