#!/bin/sh
# Checks which logins one secure node accepts on its SQL and HTTP ports, and the errors for the
# rest.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
printf 'log_user_data = on\nlog_min_duration_statement = 0\nauthentication_timeout = 3\nmax_connections = 5\n' >"$DIR/settings"
CORES=2 node_up 1 --settings "$DIR/settings" --names db.example
said 1 '^ready'
CA=$DIR/n1/certs/ca.crt
# shellcheck disable=SC2016 # bash expands them
raw() { bash -c 'exec 3<>"/dev/tcp/127.0.0.1/$0"; printf "$1" >&3; tr -c "[:print:]" " " <&3' "$PORT" "$1"; }
raw '' >"$DIR/silent" &
silent=$!

# try CONNINFO prints the user name after a successful login, or else the SQLSTATE.
try() {
    sql -w "host=localhost hostaddr=127.0.0.1 port=$PORT dbname=cairn sslmode=verify-full sslrootcert=$CA $1" \
        -c 'SELECT current_user' 2>"$DIR/why" ||
        sed -n 's/.*event=connection_failed sqlstate=\([^ ]*\).*/\1/p' "$DIR/n1.log" | tail -n 1
}
rules() { printf '%s\n' 'host all cairn samehost peer' "$@" | at 1 rules set - >/dev/null; }
by_socket() { sql -w -h "$DIR" -p "$PORT" -U "$1" cairn -c "$2" 2>&1; }
page() { # PATH CURL_OPTION...: prints the HTTP status
    path=$1
    shift
    curl -s --noproxy '*' -o /dev/null -w '%{http_code}' --cacert "$CA" "$@" "https://$(http_of 1)$path"
}

check 'the own user, without a password' 'on|t|TLSv1.3' \
    "$(ask 1 "SELECT current_setting('ssl'), ssl, version FROM pg_stat_ssl WHERE pid = pg_backend_pid()")"
check 'and without TLS' cairn "$(try 'user=cairn sslmode=disable')"
check 'a name of --names' cairn "$(try 'user=cairn host=db.example')"
try 'user=cairn host=other.example' >/dev/null
has 'another name' 'does not match host name' "$(cat "$DIR/why")"
check 'a new cluster enforces privileges' enforce "$(ask 1 'SHOW privileges')"

url=$(at 1 user add app --out "$DIR" | tail -n 1)
check 'user add' 'app|app 600' \
    "$(sql -w "$url&channel_binding=require" -c 'SELECT user, current_database()') $(stat -c %a "$DIR/app.url")"
has 'twice' 'already exists' "$(at 1 user add app --out "$DIR")"

# This is the SCRAM verifier that PostgreSQL 15 generated for the password "pencil".
ask 1 "CREATE ROLE dumped LOGIN PASSWORD 'SCRAM-SHA-256\$4096:ixETP66qIkrULjadeMrgCg==\$d0Spf8iKkvC3/qvC1jjKwgoNL1gkw/TrvXPPXmD1bDg=:oiryA4vRgazyb2VT42BB51fxtyPCPxDKigDekVmlmLE='"
ask 1 "CREATE ROLE ann LOGIN PASSWORD 'opensesame'; CREATE ROLE staff ROLE ann; GRANT pg_monitor TO ann;
       CREATE ROLE nine LOGIN PASSWORD U&'\\2168'; CREATE ROLE late LOGIN PASSWORD 'x' VALID UNTIL '2020-01-01'"
check 'SCRAM-SHA-256-PLUS' ann "$(try 'user=ann password=opensesame channel_binding=require')"
check 'SCRAM-SHA-256' ann "$(try 'user=ann password=opensesame channel_binding=disable')"
check "a dump's verifier" dumped "$(try 'user=dumped password=pencil')"
check 'SASLprep' nine "$(try 'user=nine password=IX')"
check 'a wrong password' 28P01 "$(try 'user=ann password=wrong')"
check 'in the audit log' 1 "$(grep -ac '"login":"ann".*"method":"scram-sha-256".*28P01' "$DIR/n1.log")"
check 'one past its date' 28P01 "$(try 'user=late password=x')"
check 'only the verifier is kept' t "$(ask 1 "SELECT rolpassword LIKE 'SCRAM-SHA-256\$4096:%' FROM pg_authid WHERE rolname = 'ann'")"
has 'no password in pg_stat_activity' f \
    "$(ask 1 "SELECT query LIKE '%' || 'open' || 'sesame%' FROM pg_stat_activity WHERE pid = pg_backend_pid(); ALTER ROLE ann PASSWORD 'opensesame'")"
ask 1 "ALTER ROLE ann PASSWORD 'opensesame' nonsense" >/dev/null
check 'nor in the log' 0 "$(grep -ac opensesame "$DIR/n1.log")"

check 'HTTP: a monitor looks, but gives no orders' '200 200 403' \
    "$(page /metrics -u ann:opensesame) $(page /status -u ann:opensesame) $(page /token -u ann:opensesame -X POST)"
check 'HTTP: a wrong password; a role that is no monitor' '401 403' \
    "$(page /status -u ann:wrong) $(page /status -u dumped:pencil)"
check 'HTTP: guesses take turns, and the right one gets its own' '401 401 401 401 401 200' \
    "$(for word in a b c d e opensesame; do page /status -u ann:$word && echo; done | xargs)"
# Twenty guesses at once would overfill the throttle's queue, and some would fail with 28000.
ask 1 "CREATE ROLE pool LOGIN PASSWORD 'first' IN ROLE pg_monitor; ALTER ROLE pool PASSWORD 'second'"
for _ in 1 2 3 4 5; do echo third | at 1 user passwd pool --password-file /dev/stdin >/dev/null; done
for word in first second; do
    check "the $word password is refused, but is no guess" '20 401' "$(for _ in $(seq 20); do
        { try "user=pool password=$word" >/dev/null; printf '%s\n' "$(page /status -u pool:$word)"; } &
    done | uniq -c | xargs)"
    check "the $word password in SQL" 28P01 "$(try "user=pool password=$word")"
done
check 'former passwords lock out no client' 'pool 0' "$(try 'user=pool password=third') $(grep -ac 'too many failed' "$DIR/n1.log")"
ask 1 "CREATE ROLE slow LOGIN PASSWORD '$(ask 1 "SELECT replace(rolpassword, '4096:', '2000000000:') FROM pg_authid WHERE rolname = 'dumped'")'"
check 'HTTP: a verifier of endless rounds is not tried' 401 "$(page /status -u slow:pencil --max-time 20)"
check "HTTP: the own user, but not a foreign page in his browser" '200 401 403 403 200' \
    "$(page /status) $(page /status -H 'Host: evil.example') $(page /status -H 'Origin: https://evil.example') $(
        page /token -X POST) $(page /health -H 'Host: evil.example')"

if [ "$(id -u)" = 0 ] && chmod 755 "$DIR"; then
    other() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@" 2>&1; }
    has 'another user of the machine' 'no password supplied' "$(other psql -Xw -h 127.0.0.1 -p "$PORT" -U cairn -c '')"
    has 'at the Unix socket' 'no password supplied' "$(other psql -Xw -h "$DIR" -p "$PORT" -U cairn -c '')"
    ask 1 "CREATE ROLE $(id -un 65534) LOGIN"
    check 'as the role of his name' "$(id -un 65534)" "$(other psql -XwAt -h "$DIR" -p "$PORT" cairn -c 'SELECT user')"
    check 'at the HTTP port' '401 200' "$(for p in status ready; do
        other curl -s --noproxy '*' -o /dev/null -w '%{http_code}\n' "http://$(http_of 1)/$p"
    done | xargs)"
    check 'cairnctl with a password' 0 "$(cp "$CA" "$BUILD/cairnctl" "$DIR" && chmod a+r "$DIR/ca.crt" &&
        PGSSLROOTCERT=$DIR/ca.crt PGUSER=ann PGPASSWORD=opensesame other "$DIR/cairnctl" status --url "$(http_of 1)" >/dev/null
        echo $?)"
else
    echo 'SKIPPED: only root can log in as another user of the machine'
fi

rules 'hostssl all +staff 10.0.0.0/8 scram-sha-256' 'hostssl all ghost,dumped 127.0.0.0/8 scram-sha-256'
check 'a right password from a forbidden address' 28000 "$(try 'user=ann password=opensesame')"
check 'without TLS' 28000 "$(try 'user=dumped password=pencil sslmode=disable')"
check 'an unknown role hears what a known one does' 28P01 "$(try 'user=ghost password=x')"
check 'pg_hba_file_rules' '2|hostssl|{+staff}|10.0.0.0|255.0.0.0' \
    "$(ask 1 'SELECT line_number, type, user_name, address, netmask FROM pg_hba_file_rules WHERE line_number = 2')"
has 'a faulty rule' 'line 1: unsupported authentication method "gss"' "$(echo 'host all all all gss' | at 1 rules set -)"
has 'rules that lock their maker out' 'would lock out the current session' "$(echo 'host all all all reject' | at 1 rules set -)"
for method in cert scram-sha-256; do
    has "or ask for what he lacks: $method" 'would lock out the current session' \
        "$(ask 1 "ALTER SYSTEM SET login_rules = 'hostssl all all all $method'")"
    by_socket cairn 'ALTER SYSTEM RESET login_rules'
done
by_socket cairn "ALTER SYSTEM SET login_rules = 'local all all reject'"
check 'locked out' 28000 "$(try user=cairn)"
by_socket cairn 'ALTER SYSTEM RESET login_rules'
check 'but for the Unix socket' cairn "$(try user=cairn)"

me=$(id -un)
[ "$me" = cairn ] || ask 1 "CREATE ROLE \"$me\" LOGIN IN ROLE pg_monitor"
rules 'host all all samehost peer'
check 'HTTP: a foreign page is no peer' '200 401' \
    "$(page /status -u "$me:") $(page /status -u "$me:" -H 'Host: evil.example')"

rules 'hostssl all +staff all cert' 'hostssl all dumped all scram-sha-256 clientcert=verify-full'
at 1 cert create-client ann --out "$DIR" >/dev/null
"$BUILD/cairnctl" cert create-ca --certs "$DIR/foreign" >/dev/null
"$BUILD/cairnctl" cert create-client ann --certs "$DIR/foreign" --out "$DIR/foreign" >/dev/null
check "a client's certificate" ann "$(try "user=ann sslcert=$DIR/ann.crt sslkey=$DIR/ann.key")"
check 'at the HTTP port too' 200 "$(page /status --cert "$DIR/ann.crt" --key "$DIR/ann.key")"
check 'none' 28000 "$(try 'user=ann password=opensesame')"
check "another role's" 28000 "$(try "user=dumped password=pencil sslcert=$DIR/ann.crt sslkey=$DIR/ann.key")"
try "user=ann sslcert=$DIR/foreign/ann.crt sslkey=$DIR/foreign/ann.key" >/dev/null
said 1 'event=handshake_failed .*unable to get local issuer'
ask 1 "CREATE ROLE boss SUPERUSER LOGIN IN ROLE staff PASSWORD 'x' VALID UNTIL '2020-01-01'"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=boss -set_serial 7 \
    -CA "$CA" -CAkey "$DIR/n1/certs/ca.key" -keyout "$DIR/boss.key" -out "$DIR/boss.crt" 2>/dev/null
as_boss() { sql -w "host=127.0.0.1 port=$PORT dbname=cairn user=boss sslcert=$DIR/boss.crt sslkey=$DIR/boss.key" -c "$1" 2>&1; }
has 'a RESET that locks its maker out' 'would lock out the current session' "$(as_boss 'ALTER SYSTEM RESET login_rules')"
check 'a short serial number' 7 "$(as_boss 'SELECT client_serial FROM pg_stat_ssl WHERE pid = pg_backend_pid()')"
has 'or a revocation' 'is in use by this session' "$(as_boss "ALTER SYSTEM SET revoked_certificates = '7'")"
at 1 cert revoke "$DIR/ann.crt" >/dev/null
check 'a revoked certificate' '28000 401 boss' "$(try "user=ann sslcert=$DIR/ann.crt sslkey=$DIR/ann.key") $(
    page /status --cert "$DIR/ann.crt" --key "$DIR/ann.key") $(as_boss 'SELECT user')"
at 1 cert revoke 7 >/dev/null
has 'by its number' 'certificate 7 is revoked' "$(as_boss 'SELECT user')"
check 'the first stays so' 28000 "$(try "user=ann sslcert=$DIR/ann.crt sslkey=$DIR/ann.key")"
has 'no number' 'invalid value' "$(ask 1 "ALTER SYSTEM SET revoked_certificates = '4F'")"
at 1 rules reset >/dev/null

has 'cairnctl, told to verify, does not ask in the clear' PGSSLROOTCERT "$(export PGSSLMODE=verify-full && at 1 cert ca)"
for head in htps:// ann:opensesame@; do
    has "nor after $head" 'address is not of the form' "$("$BUILD/cairnctl" cert ca --url "$head$(http_of 1)" 2>&1)"
done

has 'bytes before TLS' 'C08P01 Mreceived unencrypted data after SSL request' "$(raw '\0\0\0\10\4\322\26\57Q')"
has 'a long startup packet' 'C08P01 Minvalid length' "$(raw '\0\0\47\21')"
direct() {
    printf '\0\0\0\24\0\3\0\0user\0cairn\0\0X\0\0\0\4' |
        openssl s_client -quiet -CAfile "$CA" -connect "127.0.0.1:$PORT" "$@" 2>&1 | tr -c '[:print:]' ' '
}
has 'direct TLS' server_version "$(direct -alpn postgresql)"
has 'without the name of the protocol' C08P01 "$(direct)"
has "with another port's" 'alert number 120' "$(direct -alpn http/1.1)"

# Ordinary users may take two of the five connection slots. A session ends when its input closes.
mkfifo "$DIR/typed"
stay() { # Holds a session open. It retries if an exiting session still occupies the slot.
    for _ in $(seq 50); do sql -w "$url" -c "SELECT 'is in'" -f - && return; sleep 0.1; done
}
for n in 1 2; do stay <"$DIR/typed" >"$DIR/session$n" 2>&1 & done
exec 9>"$DIR/typed"
for n in 1 2; do eventually grep -q 'is in' "$DIR/session$n"; done
check 'the last places are for superusers' '53300 cairn' "$(try 'user=ann password=opensesame') $(try user=cairn)"
exec 9>&-
ask 1 'ALTER ROLE dumped CONNECTION LIMIT 0'
is_limited() { try 'user=dumped password=pencil' && grep 'too many connections for role' "$DIR/why"; }
eventually is_limited

# The node's internal statements must ignore a search_path that a database owner has set.
ask 1 'CREATE DATABASE pathed'
ask 1 'ALTER DATABASE pathed SET search_path = public, pg_catalog'
in_pathed() { sql -w -h 127.0.0.1 -p "$PORT" -U cairn pathed -c "$1" 2>&1; }
in_pathed 'CREATE DOMAIN bytea AS pg_catalog.bytea CHECK (false)'
check "a type of the owner's" 7 "$(in_pathed "SELECT lo_from_bytea(7, 'a')")"

wait $silent
check 'who says nothing is dropped' 'cairn_strangers_dropped_total 1' \
    "$(curl -s --noproxy '*' "http://$(http_of 1)/metrics" | grep '^cairn_strangers_dropped')"
node_down 1
has '--insecure on its store' '1 cairnd: store' "$(node_ends 1 --insecure)"
end_rounds
