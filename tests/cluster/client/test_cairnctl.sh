#!/bin/sh
# cairnctl's help, users, profiles, node names, progress bars and error messages.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
unset XDG_CONFIG_HOME CAIRN_URL CAIRN_PROFILE
URL=$(http_of 1)
run() { "$BUILD/cairnctl" "$@" 2>&1; }
gives() { # STATUS TEXT ARGUMENT...
    want=$1 text=$2
    shift 2
    output=$(run "$@" </dev/null)
    check "the status of $*" "$want" $?
    has "$*" "$text" "$output"
}
login() { PGPASSWORD=$2 sql -w -h 127.0.0.1 -p "$PORT" -U "$1" cairn -c 'SELECT current_user' 2>&1; }
node_up 1
node_up 2 --join "$(rpc_of 2),$(rpc_of 3),$(rpc_of 4)" --token "$(run token first)"

# ---- help ----
check 'every command has help' "$(run help --list | wc -l)" "$(run help --all | grep -c '^Usage: ')"
gives 0 'Usage: cairnctl node drain NODE' --url "$URL" node drain --help
gives 0 '--as-of TIME' help restore
gives 0 'cairnctl user passwd' user -h
gives 2 'unknown command "node list"' node list
gives 2 '"--url x"' user ls '--url x' --plain
gives 2 'does not accept the option "--admin"' user ls --admin --url "$URL"

# ---- users ----
said 1 '^ready'
printf '\357\273\277it'\''s secret\r\n' >"$DIR/password"
gives 0 'postgresql://ada@balancer:5432/cairn?' user add ada --admin --password-file "$DIR/password" --host balancer:5432 --url "$URL"
gives 0 'pg_monitor' user add watcher --monitor --password-file "$DIR/password" --url "$URL"
gives 0 'owns the new database' user add 'a"b' --out "$DIR" --url "$URL"
check 'a password from a file' ada "$(login ada "it's secret")"
gives 5 'already exists' user add ada --password-file "$DIR/password" --url "$URL"
gives 0 'not changed' user add ada --if-not-exists --password-file "$DIR/password" --url "$URL"
check 'user ls' 'a"b,user,,a"b, ada,admin,,, watcher,monitor,pg_monitor,, ' "$(at 1 user ls --plain | grep -v ^cairn | tr '\t\n' ', ')"
check 'user ls --json' ada "$(ask 1 "SELECT '$(at 1 user ls --json)'::json #>> '{users,1,name}'")"
check 'a generated password' 'a"b' "$(login 'a"b' "$(at 1 user passwd 'a"b' --generate | tail -n 1)")"
echo other | at 1 user passwd 'a"b' --password-file - >/dev/null
check 'a password from standard input' 'a"b' "$(login 'a"b' other)"
gives 2 'first line is empty' user passwd ada --password-file /dev/null --url "$URL"
gives 2 'either --password-file or --generate' user passwd ada --url "$URL"
gives 5 'does not exist' user passwd nobody --generate --url "$URL"
gives 0 'cairnctl cert ca' user add zoe --monitor --password-file "$DIR/password" --url "$URL"
has 'an ordinary role' 'Log in as a superuser' "$(PGUSER='a"b' PGPASSWORD=other PGSSLROOTCERT=$DIR/cairn-ca.crt run backup unschedule --url "$URL")"
has 'a misspelled setting' 'check the spelling' "$(ask 1 'ALTER SYSTEM SET auto_explain.log_min_duraton = 1' 2>&1)"

# ---- profiles ----
gives 0 saved profile set watch --url "$URL" --user watcher --password-file "$DIR/password" --ca "$DIR/cairn-ca.crt"
gives 0 'ada' --profile watch user ls
gives 0 'nodes up' top --interval 0.1 --profile watch
gives 0 wrote debug bundle "$DIR/bundle.tgz" --profile watch
has "a monitor's bundle" sessions.jsonl "$(tar -tzf "$DIR/bundle.tgz")"
gives 5 'backup_schedule' backup unschedule --profile watch
for view in insights history_hour history_day history_week statement_history lock_waits stat_plans stat_progress stat_tables; do
    check "a monitor reads cairn_$view" t "$(ask 1 "SET ROLE watcher; SELECT count(*) >= 0 FROM cairn_$view" | tail -n 1)"
done
gives 5 'permission denied to alter role' user passwd ada --generate --profile=watch
gives 0 'now watch' profile use watch
check 'profile ls' "watch yes $URL watcher" "$(run profile ls --plain | xargs)"
gives 0 "$(rpc_of 1)" node ls
gives 0 'changed' user passwd ada --password-file "$DIR/password" --url "$URL" # The default is not used.
gives 0 saved profile set watch --user ada
gives 0 'changed' user passwd ada --password-file "$DIR/password" --profile watch
echo wrong >"$DIR/wrong"
gives 4 'password authentication failed' user ls --profile watch --login-password-file "$DIR/wrong"
check 'no password is saved' '' "$(grep -r secret "$DIR/.config")"
gives 2 "profile's name" profile set ../up --url "$URL"
echo nonsense >>"$DIR/.config/cairn/profiles/watch"
gives 2 'line 5' status --profile watch
gives 0 deleted profile rm watch
gives 2 'no profile "watch"' status --profile watch --url "$URL"

# ---- nodes ----
check 'node ls' '1 127.0.0.1 up member' "$(at 1 node ls --plain | cut -f 1-4 | xargs)"
check 'node ls --json' true "$(ask 1 "SELECT '$(at 1 node ls --json)'::json #>> '{nodes,0,self}'")"
for name in self 127.0.0.1 "$(rpc_of 1)"; do
    gives 0 'node 1 ' node recommission "$name" --url "$URL"
done
gives 2 'names no node' node drain db9 --url "$URL"
gives 2 'exactly one node' node drain self --url "$URL,$(http_of 2)"

# ---- progress ----
ask 1 'CREATE TABLE t AS SELECT 1 AS n'
has 'a bar on a terminal' ']   0% ' "$(script -qec "$BUILD/cairnctl backup create $DIR/backup --url $URL" /dev/null </dev/null)"

# ---- the causes of errors ----
eventually curl -sf --noproxy '*' "http://$(http_of 2)/health"
gives 1 'no node answered' status --url "$(http_of 3)"
gives 1 'could not establish a TLS connection' check --url "https://$URL"
gives 4 'not joined its cluster' node ls --url "$(http_of 2)"
gives 1 'still forming' backup create "$DIR/backup" --url "$(http_of 2)"
gives 1 'still forming' status --url "https://$(http_of 2)"
gives 0 "$(rpc_of 1)" node ls --url "$(http_of 2),$URL"
# The node trusts its own operating system user, so these checks need another one.
if setpriv --reuid 65534 true 2>/dev/null; then
    ask 1 "CREATE ROLE plain LOGIN PASSWORD 'other'"
    cp "$BUILD/cairnctl" "$DIR/cairnctl"
    chmod 755 "$DIR" "$DIR/cairnctl" "$DIR/cairn-ca.crt"
    run() { PGSSLROOTCERT=$DIR/cairn-ca.crt setpriv --reuid 65534 "$DIR/cairnctl" "$@" 2>&1; }
    gives 1 '; authentication failed' status --url "$URL"
    export PGUSER=plain PGPASSWORD=other
    gives 1 '; permission denied' status --url "$URL"
    export PGUSER=watcher PGPASSWORD="it's secret"
    gives 0 "$(rpc_of 1)" node ls --url "$URL"
fi
end_rounds
