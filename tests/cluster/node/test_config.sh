#!/bin/sh
# Checks the sources of the configuration, the syntax of its files, and advertised addresses.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
conf=$DIR/cairnd.conf
unset STATE_DIRECTORY

# checked FORMAT FLAG... writes the settings file. It prints the exit status of `config check` and,
# on the same line, its output without the comments.
checked() {
    # shellcheck disable=SC2059 # The format produces the bytes under test.
    printf "$1" >"$conf"
    shift
    "$BUILD/cairnd" config check "$conf" "$@" >"$DIR/out" 2>&1
    echo "$? $(sed '/^#/d; s/ * # [^ ]*$//; s/^ *//' "$DIR/out" | paste -sd ' ' -)"
}

# ---- syntax ----
check 'a byte-order mark and CRLF' "0 zone = 'a' node_mem_limit = '2 GB'" \
    "$(checked '\357\273\277zone = a\r\nnode_mem_limit = 2 GB # comment\r\n')"
check 'CR, colons, double quotes and hyphens' "0 advertise_host = 'h' zone = 'a'" \
    "$(checked 'zone: "a"\rAdvertise-Host h')"
check 'other spellings of units' "0 node_mem_limit = '2GB' lock_timeout = '5min' application_name = '2g'" \
    "$(checked 'node_mem_limit = 2GiB\nlock_timeout = 5 minutes\napplication_name = 2g')"
check 'lists' "0 join = 'a:1,b:2' search_path = '\"A\"'" "$(checked 'join = a:1, b:2\nsearch_path = "A"')"
long=$(seq -f 'node%g.example:7500' -s , 200)
check 'a long value' "0 join = '$long'" "$(checked "join = $long")"
check 'a relative path' "0 store = '$DIR/data'" "$(checked 'store = data')"
check 'a secret' "0 store_key = '(hidden)'" "$(checked 'store_key = command:echo secret')"
has 'a setting without effect' '0 cairnd: warning: shared_buffers has no effect' "$(checked 'shared_buffers = 1GB')"
has 'a misspelled setting of a module' 'check the spelling' "$(checked 'auto_explain.log_min_duraton = 1')"

while IFS='|' read -r text message; do
    got=$(checked "$text")
    check "$text is refused" 1 "${got%% *}"
    has "the message for $text" "$message" "$got"
done <<END
\r\nnonsense = 1|"nonsense" in settings file, line 2 The error is in $conf:2.
\377\376z\000o\000|Save the file as UTF-8
zone = 'a|closing quote is missing
zone = a cores = 2|one setting on each line
[server]|name = value
node_mem_limit = 5m|Valid units
cores = 0|The range is 1 to 256
store = ''|must not be empty
TimeZone = Nowhere|$conf:1
zone = a/b|a zone name
sql = 7432|in the option sql
join = a|in the option join
http = https://127.0.0.1:7480|without a scheme
join = tcp://127.0.0.1:7500|without a scheme
store = ~/data|is not expanded
http = 127.0.0.1:7432|use the same port
advertise_host = 0.0.0.0|cannot advertise
advertise_host = h:1|takes no port
token_file = absent|could not read a token
settings = other|include
include absent|does not exist
include_dir absent|does not exist
include cairnd.conf|includes itself
config_file = absent|does not exist
hba_file = pg_hba.conf|cairnctl rules set
ident_file = pg_ident.conf|cairnctl maps set
ssl_min_protocol_version = TLSv1.3|TLSv1.3 is not supported
ssl_ca_file = root.crt|--certs
ssl_crl_file = root.crl|revoked_certificates
unix_socket_group = db|is not supported
unix_socket_permissions = 0700|cairnctl rules set
archive_mode = on|backup schedule
archive_command = true|backup schedule
recovery_min_apply_delay = 1h|standby follow
recovery_target_time = 2027-01-01|cairnctl restore
synchronous_standby_names = '*'|three or more nodes
shared_preload_libraries = 'pg_stat_statements, pgaudit'|"pgaudit" in shared_preload_libraries
exit_on_error = on|is not supported
port = 5432|--sql HOST:PORT
listen_addresses = ''|contradicts
sql = 0.0.0.0:7432\nlisten_addresses = localhost|contradicts
extra_sql = 192.0.2.1:5432\nlisten_addresses = '192.0.2.2, localhost'|contradicts
insecure = on\nssl = on|unless it has the option --insecure
ssl = off|contradicts
store = /srv/cairn2\ndata_directory = /srv/cairn|--store
unix_socket_directories = ''|--socket-dir
END

# ---- PostgreSQL's settings that Cairn meets ----
while read -r text; do
    got=$(checked "$text")
    check "$text is accepted" 0 "${got%% *}"
done <<END
port = 7432\nlisten_addresses = localhost\nssl = on
sql = 0.0.0.0:7432\nextra_sql = 0.0.0.0:5432\nport = 1\nport = 5432\nlisten_addresses = '*'
store = /srv/data/cairn\ndata_directory = /srv/data/
ssl_min_protocol_version = TLSv1.1\nssl_max_protocol_version = TLSv1.3\narchive_mode = off\nhba_file = ''
shared_preload_libraries = 'pg_stat_statements,auto_explain, \$libdir/pg_cron'
config_file = cairnd.conf
unix_socket_permissions = 0777\nlog_file_mode = 0600\nlock_timeout = 0.5s\nstatement_timeout = 1e3
END
check 'a refused text is not shown' 0 "$(checked "primary_conninfo = 'password=hidden'" | grep -c hidden)"
printf 'lock_timeout = 1s\nzone = file\n' >"$DIR/postgresql.conf"
check 'flags override a config_file' "0 zone = 'file' lock_timeout = '2s' config_file = '$DIR/postgresql.conf'" \
    "$(checked '' -c lock_timeout=2s -c "config_file=$DIR/postgresql.conf")"

# ---- includes and precedence ----
mkdir "$DIR/conf.d"
for name in 2.conf 1.conf 3.conf.bak .4.conf; do echo "zone = z$name" >"$DIR/conf.d/$name"; done
check 'a directory' "0 zone = 'z2.conf'" "$(checked 'zone = a\ninclude_dir conf.d\ninclude_if_exists absent')"
printf '\n\ncores = x\n' >"$DIR/conf.d/nested"
echo "include 'nested'" >"$DIR/conf.d/1.conf"
has 'an error in a nested file' "is in $DIR/conf.d/nested:3. The range" "$(checked 'include_dir conf.d')"
both='zone = file\nlock_timeout = 1s'
check 'variables override the file' "0 zone = 'env' lock_timeout = '2s'" \
    "$(CAIRN_ZONE=env CAIRN_SET_LOCK_TIMEOUT=2s checked "$both")"
check 'flags override variables' "0 zone = 'flag' lock_timeout = '3s'" \
    "$(CAIRN_ZONE=env CAIRN_SET_LOCK_TIMEOUT=2s checked "$both" --zone flag -c lock_timeout=3s)"
check 'empty variables and those of Kubernetes' "0 zone = 'a'" \
    "$(CAIRN_ZONE='' CAIRN_PORT=tcp://h:1 CAIRN_SQL_PORT=tcp://h:1 CAIRN_SERVICE_HOST=h checked 'zone = a')"
check 'the store of a systemd service' "0 store = '/state' 0 store = '/own'" \
    "$(STATE_DIRECTORY=/state checked '') $(STATE_DIRECTORY=/state checked 'store = /own')"
has 'an invalid variable' 'The error is in CAIRN_INSECURE' "$(CAIRN_INSECURE=maybe checked '')"
token=$("$BUILD/cairnctl" token first)
check 'a token overrides a token file' "0 token = '(hidden)'" "$(CAIRN_TOKEN=$token checked 'token_file = absent')"
has 'a demo refuses the options of a node' 'cannot contain the option token_file' \
    "$("$BUILD/cairnd" demo --dir "$DIR/demo" --sql-port "$PORT" --no-shell --settings "$conf" 2>&1)"

# ---- two secure nodes without flags, which listen on all interfaces ----
printf '%s\n' "join = 127.0.0.11:$((PORT + 100)), 127.0.0.12:$((PORT + 101))" "token = $token" 'cores = 1' \
    'socket_dir = .' 'lock_timeout = 1 s' 'include_if_exists local.conf' >"$conf"
for n in 1 2; do
    CAIRN_SETTINGS=$conf CAIRN_STORE=$DIR/n$n CAIRN_SQL=0.0.0.0:$((PORT + n - 1)) \
        CAIRN_RPC=0.0.0.0:$((PORT + n + 99)) CAIRN_HTTP=0.0.0.0:$((PORT + n + 199)) \
        CAIRN_ADVERTISE_HOST=127.0.0.1$n CAIRN_ADVERTISE_SQL=127.0.0.2$n CAIRN_SET_LOCK_TIMEOUT=7s \
        "$BUILD/cairnd" start >"$DIR/n$n.log" 2>&1 &
    STARTED="$STARTED $!"
done
said 1 '^ready'
said 2 '^ready'
at 1 status --json >"$DIR/status"
for address in "127.0.0.22:$((PORT + 1))" "127.0.0.12:$((PORT + 101))" "127.0.0.12:$((PORT + 201))"; do
    has 'an advertised address' "\"$address\"" "$(cat "$DIR/status")"
done
has 'the certificate has the advertised host' 127.0.0.21 "$(at 1 cert ls)"
printf 'statement_timeout = 1 hour\nzone = b\n' >"$DIR/local.conf"
ask 1 'SELECT pg_reload_conf()' >/dev/null
said 1 event=settings_loaded
check 'a reload reads includes and keeps variables' '1h 7s' "$(ask 1 'SHOW statement_timeout; SHOW lock_timeout' | xargs)"
check 'a changed option' zone "$(sed -n 's/.*event=setting_needs_restart name=//p' "$DIR/n1.log")"
check 'pg_file_settings' 'lock_timeout 1 s 5 f token (hidden) 2 t zone b 2 t' \
    "$(ask 1 "SELECT concat_ws(' ', name, setting, sourceline, applied) FROM pg_file_settings
        WHERE name IN ('lock_timeout', 'token', 'zone') ORDER BY 1" | xargs)"
echo 'cores = x' >"$DIR/local.conf"
has 'pg_file_settings shows an error before the reload' local.conf:1 "$(ask 1 'SELECT error FROM pg_file_settings')"
ask 1 'SELECT pg_reload_conf()' >/dev/null
said 1 'event=settings_refused.*local.conf:1'
end_rounds
