#!/bin/sh
# Checks which startup mistakes a single node rejects immediately, and its error messages.
. "$(dirname "$0")/../support/common.sh"
BUILD=$1
DIR=$(mktemp -d)
PORT=$(free_port)
HTTP=127.0.0.1:$((PORT + 200))

cairnd_start() { # STORE OPTIONS...: execs the node, so call it in a subshell
    store=$1
    shift
    exec "$BUILD/cairnd" start --store "$store" --sql "127.0.0.1:$PORT" --rpc "127.0.0.1:$((PORT + 100))" \
        --http "$HTTP" --cores 1 --insecure "$@"
}
refusal() { # WANTED STORE OPTIONS...: prints the exit status and the output that matches WANTED
    wanted=$1
    shift
    (cairnd_start "$@") >"$DIR/refusal" 2>&1
    echo "exit $?: $(grep -o -e "$wanted" "$DIR/refusal" | head -n 1)"
}

check 'one port for two' 'exit 1: use the same port' \
    "$(refusal 'use the same port' "$DIR/new" --rpc "127.0.0.1:$PORT")"
check 'a name and an address for one port' 'exit 1: use the same port' \
    "$(refusal 'use the same port' "$DIR/new" --http "localhost:$PORT")"
check 'loopback for others' 'exit 1: only from this machine' \
    "$(refusal 'only from this machine' "$DIR/new" --join "0.0.0.0:$((PORT + 101)),0.0.0.0:$((PORT + 102))")"
check 'an option of the other command' 'exit 1: --dir has no effect here: it is an option of cairnd demo' \
    "$(refusal '--dir has no effect here: it is an option of cairnd demo' "$DIR/new" --dir x --rpc "127.0.0.1:$PORT")"

mkdir -p "$DIR/mine/temp"
echo precious >"$DIR/mine/temp/1"
check 'a directory of something else' 'exit 1: is not a store and is not empty' \
    "$(refusal 'is not a store and is not empty' "$DIR/mine")"
check 'what it holds' "precious temp" "$(cat "$DIR/mine/temp/1") $(ls "$DIR/mine")"

# Control a running node with signals and its settings file.
answer() { sql -h 127.0.0.1 -p "$PORT" -U cairn cairn -c "$1" 2>&1; }
until_log() { # PATTERN: at most 20 s
    i=0
    until grep -q "$1" "$DIR/log"; do
        i=$((i + 1))
        [ "$i" -lt 200 ] || { echo "not in the log: $1"; return 1; }
        sleep 0.1
    done
}
printf 'log_user_data = on\nlog_min_duration_statement = 0\n' >"$DIR/settings"
cairnd_start "$DIR/new" --settings "$DIR/settings" >"$DIR/log" 2>&1 &
node=$!
STARTED=$node
until_log '^ready' || exit 1
answer 'SELECT 1/0' >/dev/null
check 'a failed statement in the log' 1 \
    "$(grep -c 'event=statement_failed sqlstate=22012 .*message="division by zero" statement="SELECT 1/0"' "$DIR/log")"
check 'a slow one' 1 "$(grep -c 'event=slow_statement .*statement="SELECT 1/0"' "$DIR/log")"
kill -USR1 "$node"
# An existing session adopts reloaded settings, except those that it has set itself.
mkfifo "$DIR/typed"
"$BUILD/cairnsql" -d "postgresql://cairn@127.0.0.1:$PORT/cairn" -q -A -t -f "$DIR/typed" >"$DIR/said" 2>&1 &
shell_pid=$!
exec 9>"$DIR/typed"
echo "BEGIN; SET LOCAL app.tenant = 'a'; COMMIT; SET lock_timeout = '3s'; SELECT 'began';" >&9
until grep -q began "$DIR/said"; do sleep 0.1; done
printf 'log_min_error_statement = panic\nstatement_timeout = 5s\ncore_count = 3\nlock_timeout = 9s\n' >"$DIR/settings"
check 'pg_reload_conf' t "$(answer 'SELECT pg_reload_conf()')"
until_log 'event=settings_loaded'
echo 'SHOW statement_timeout; SHOW lock_timeout; RESET lock_timeout; SHOW lock_timeout;' >&9
echo "SELECT current_setting('app.tenant') = '';" >&9
exec 9>&-
wait $shell_pid
check 'in a session that was open' 'began 5s 3s 9s t' "$(xargs <"$DIR/said")"
check 'settings read again' 5s "$(answer 'SHOW statement_timeout')"
check 'what needs a start' 1 "$(grep -c 'event=setting_needs_restart name=core_count' "$DIR/log")"
echo 'nonsense = 1' >"$DIR/settings"
kill -HUP "$node"
until_log 'event=settings_refused'
check 'a faulty file' 5s "$(answer 'SHOW statement_timeout')"
kill -TERM "$node"
wait "$node"
check 'stopped' 0 "$?"

# Clients beyond the file descriptor limit get PostgreSQL's error, and the store keeps working.
rm "$DIR/settings"
: >"$DIR/log"
(ulimit -n 256; cairnd_start "$DIR/new") >"$DIR/log" 2>&1 &
node=$!
STARTED=$node
until_log '^ready' || exit 1
check 'too many clients' '53300 reached' "$("$BUILD/tests/cluster/crowd" "$PORT" 230)"
check 'and the next' 1 "$(answer 'CREATE TABLE t (a int); INSERT INTO t VALUES (1) RETURNING a')"
end_rounds
