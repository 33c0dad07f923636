#!/bin/sh
# Checks logins against slapd, groups that map to roles, and a directory that hangs.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
. "$(dirname "$0")/../support/ldap.sh"
printf 'log_user_data = on\nlog_min_duration_statement = 0\nauthentication_timeout = 600\n' >"$DIR/settings"
# The node must verify certificates even if the environment tells OpenLDAP not to.
export LDAPTLS_CACERT="$DIR/ldap.crt" LDAPTLS_REQCERT=never
CORES=2 node_up 1 --settings "$DIR/settings"
GOOD=$(free_port 1) SLOW=$(free_port 2) CLOSED=$(free_port 3)
ldap_up good "$GOOD"
ldap_up slow "$SLOW"
said 1 '^ready'

as() { # USER PASSWORD [SQL]: prints the result, or the reason of the refusal
    PGPASSWORD=$2 psql -XqAtw -h 127.0.0.1 -p "$PORT" -U "$1" \
        -d 'dbname=cairn sslmode=require' -c "${3:-SELECT current_user}" 2>&1 | sed -n '1{s/.*FATAL:  //;p;}'
}
rules() { printf '%s\n' 'host all cairn samehost peer' 'host all app all scram-sha-256' "$@" | at 1 rules set -; }
use() { check "the options $*" 'the rules apply to new logins on every node' "$(rules "host all all all ldap ldaptimeout=60 $*")"; }
http() { curl -s --noproxy '*' --cacert "$DIR/n1/certs/ca.crt" "$@"; }
page() { http -o /dev/null -w '%{http_code}' "$@" "https://$(http_of 1)/status"; }
reason() { grep -a "event=ldap_$1" "$DIR/n1.log" | tail -n 1; }
refused() { printf 'LDAP authentication failed for user "%s"' "$1"; }
DOWN='could not check the login with the LDAP directory'
SERVER="ldapserver=127.0.0.1 ldapport=$GOOD"
BIND="ldapprefix=\"cn=\" ldapsuffix=\",$PEOPLE\""
SEARCH="ldapbasedn=\"$PEOPLE\" $READER"
ask 1 "CREATE ROLE ada LOGIN IN ROLE pg_monitor PASSWORD 'stored'; CREATE ROLE bob LOGIN; CREATE ROLE app LOGIN PASSWORD 'x';
       CREATE ROLE \"ada@example.com\" LOGIN; CREATE ROLE analyst LOGIN IN ROLE pg_monitor; CREATE ROLE dba LOGIN SUPERUSER;
       CREATE ROLE analysts LOGIN; CREATE TABLE t (a int)"

# ---- Simple bind ----
use "$SERVER $BIND"
check 'the library is not loaded before the first login' 0 "$(grep -c libldap "/proc/$(cat "$DIR/n1.pid")/maps")"
check 'simple bind' "ada|ldap:cn=ada,$PEOPLE" "$(as ada ada-secret 'SELECT user, system_user')"
check "the role's own password" "$(refused ada)" "$(as ada stored)"
check 'an unknown person' "$(refused eve)" "$(as eve eve-secret)"
has 'a bearer token is not sent to the directory' 'does not accept tokens' \
    "$(http -H 'Authorization: Bearer e30.e30.c2ln' -H 'X-Cairn-Role: ada' "https://$(http_of 1)/status")"
check 'HTTP: right, wrong, empty' '200 401 401' "$(page -u ada:ada-secret) $(page -u ada:wrong) $(page -u ada:)"
has 'why the last was refused' 'the password is empty' "$(reason refused)"
# shellcheck disable=SC2016 # bash expands them
has 'an empty password in SQL' 'empty password returned by client' "$(bash -c 'exec 3<>"/dev/tcp/127.0.0.1/$0"
    printf "\0\0\0\22\0\3\0\0user\0ada\0\0p\0\0\0\5\0" >&3; tr -c "[:print:]" " " <&3' "$PORT")"
check 'a DN in the name' "$(refused 'ada,ou=people')" "$(as ada,ou=people ada-secret)"
has 'is not sent' 'invalid character in user name' "$(reason refused)"

# ---- Search and bind ----
use "$SERVER $SEARCH"
check 'search and bind' "ada $(refused bob)" "$(as ada ada-secret) $(as bob ada-secret)"
for name in 'ad*' 'ada)(uid=*' '\61da' 'ada '; do
    check "the name $name" "$(refused "$name")" "$(as "$name" ada-secret)"
done
check 'none of them is sent' 5 "$(grep -ac 'invalid character in user name' "$DIR/n1.log")"
# shellcheck disable=SC2016 # The node replaces it.
use "$SERVER $SEARCH" 'ldapsearchfilter="(|(uid=$username)(mail=$username))"'
check 'a filter' 'ada ada@example.com' "$(as ada ada-secret) $(as ada@example.com ada-secret)"
as team@example.com bob-secret >/dev/null
has 'an ambiguous name' 'more than one entry' "$(reason refused)"
use "ldapurl=\"ldap://127.0.0.1:$GOOD/dc=%65xample?mail?sub\" $READER"
check 'a URL' ada@example.com "$(as ada@example.com ada-secret)"
use "ldapurl=\"ldap://127.0.0.1:$GOOD/dc=example?uid?one\" $READER"
check 'its scope' "$(refused ada)" "$(as ada ada-secret)"
use "$SERVER $SEARCH ldapbindpasswd=outdated"
check 'a wrong password for the search' "$DOWN 503" "$(as ada ada-secret) $(page -u ada:ada-secret)"
has 'in the log' 'could not bind as ldapbinddn: Invalid credentials' "$(reason failed)"
use "ldapserver=\"127.0.0.1:$CLOSED 127.0.0.1:$GOOD\" $BIND"
check 'the second server' ada "$(as ada ada-secret)"

# ---- TLS ----
for server in "$SERVER ldaptls=1" "ldapurl=ldaps://127.0.0.1:$((GOOD + 100))"; do
    use "$server $BIND ldapcafile=$DIR/ldap.crt"
    check "$server" ada "$(as ada ada-secret)"
    use "$server $BIND ldapcafile=$DIR/n1/certs/ca.crt"
    check "$server with another authority" "$DOWN" "$(as ada ada-secret)"
    has 'in the log' 'could not start TLS' "$(reason failed)"
done
use "$SERVER ldaptls=1 $BIND"
check "the authorities of OpenLDAP's configuration" ada "$(as ada ada-secret)"
use "ldapscheme=ldaps ldapserver=127.0.0.2 ldapport=$((GOOD + 100)) $BIND ldapcafile=$DIR/ldap.crt"
check 'a certificate for another name' "$DOWN" "$(as ada ada-secret)"
has 'in the log' 'could not start TLS' "$(reason failed)"

# ---- The account names of Active Directory ----
node tests/cluster/support/active_directory.mjs "$(free_port 4)" >"$DIR/domain.out" 2>&1 &
STARTED="$STARTED $!"
eventually grep -q '^ready' "$DIR/domain.out"
DOMAIN="ldapserver=127.0.0.1 ldapport=$(free_port 4) map=corp"
echo 'corp group:"CN=Analysts,DC=corp,DC=test" analyst' | at 1 maps set - >/dev/null
use "$DOMAIN" 'ldapsuffix="@corp.test" ldapgroupattribute=memberOf'
check 'NAME@DOMAIN' 'analyst|ldap:ada@corp.test' "$(as ada/analyst secret 'SELECT user, system_user')"
use "$DOMAIN" 'ldapprefix="CORP\" ldapgroupbasedn="DC=corp,DC=test"'
check 'a name after its domain' analyst "$(as ada/analyst secret)"
use "$DOMAIN" 'ldapprefix="OTHER\" ldapgroupbasedn="DC=corp,DC=test"'
has 'a namesake does not get the groups' 'no match in usermap "corp"' "$(as ada/analyst other)"

# ---- Groups ----
MAPS='corp bob bob
corp group:"cn=admins,dc=example" dba
corp group:"cn=analysts,dc=example" analyst'
echo "$MAPS" | at 1 maps set - >/dev/null
check 'maps show' "$MAPS" "$(at 1 maps show)"
for groups in ldapgroupattribute=memberOf ldapgroupbasedn=dc=example; do
    use "$SERVER $SEARCH map=corp $groups"
    check "$groups" "dba|ldap:cn=ada,$PEOPLE analyst bob" \
        "$(as ada/dba ada-secret 'SELECT session_user, system_user') $(as cy/analyst cy-secret) $(as bob bob-secret)"
    for role in dba analysts ada; do
        has "$groups does not give $role" 'no match in usermap "corp"' "$(as bob/$role bob-secret)"
    done
done
check 'a role of another rule is not reached' "$(refused ada/app)" "$(as ada/app ada-secret)"
as ada/dba ada-secret 'CREATE TABLE audited ()'
check 'the audit log names the person' '1 1' "$(for line in "ddl.*\"login\":\"dba\",\"system_user\":\"cn=ada,$PEOPLE\"" \
    "login.*\"login\":\"bob/ada\",\"system_user\":\"cn=bob,$PEOPLE\".*28000"; do grep -am 1 -c "^{\"audit\":\"$line" "$DIR/n1.log"; done | xargs)"
http -u ada/dba:ada-secret -H 'X-Cairn: 1' -H 'Host: db.example' -X POST "https://$(http_of 1)/cert/client?bob" >/dev/null
has 'also for an administrative request' "\"login\":\"dba\",\"system_user\":\"cn=ada,$PEOPLE\"" \
    "$(grep -a 'CREATE CERTIFICATE' "$DIR/n1.log")"
api() { path=$1 body=$2 && shift 2 && http -H 'Content-Type: application/json' -H 'X-Cairn: 1' -d "$body" "$@" "https://$(http_of 1)/api/v1/$path"; }
BOB='{"user":"bob/analyst","password":"bob-secret"}'
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=bob -CA "$DIR/n1/certs/ca.crt" \
    -CAkey "$DIR/n1/certs/ca.key" -keyout "$DIR/bob.pem" -out "$DIR/bob.crt" 2>/dev/null
certified() { api "$@" --cert "$DIR/bob.crt" --key "$DIR/bob.pem"; }
rules "hostssl all all all ldap ldaptimeout=60 $SERVER $SEARCH map=corp ldapgroupbasedn=dc=example clientcert=verify-full" >/dev/null
token=$(certified login "$BOB" | jq -r .token)
has "a token with the person's certificate" '["analyst"]' "$(certified sql '{"sql":"SELECT user"}' -H "Authorization: Bearer $token")"
has "another person's certificate" 'certificate authentication failed' "$(certified login '{"user":"cy/analyst","password":"cy-secret"}')"
use "$SERVER $SEARCH map=corp ldapgroupbasedn=dc=example"
check "the life of the console's token" 3600 "$(api login "$BOB" | jq .expires_in)"
token=$(api login "$BOB" | jq -r .token)
has "the console's token keeps the person" "analyst ldap:cn=bob,$PEOPLE" \
    "$(api sql '{"sql":"SELECT concat(user, chr(32), system_user)"}' -H "Authorization: Bearer $token")"
printf '%s\n' 'dn: cn=analysts,dc=example' 'changetype: modify' 'delete: member' "member: cn=bob,$PEOPLE" | ldap_change "$GOOD"
has 'a lost group' 'no match in usermap' "$(as bob/analyst bob-secret)"
has 'maps that lock their maker out' 'these login maps would lock out' "$(as ada/dba ada-secret 'ALTER SYSTEM RESET login_maps')"
echo "$MAPS" | head -n 2 | at 1 maps set - >/dev/null
check 'a change of the maps ends the token' 401 "$(page -H "Authorization: Bearer $token")"

# ---- The password for searches ----
at 1 rules show >"$DIR/shown"
at 1 rules set "$DIR/shown" >/dev/null
check 'rules show prints what rules set takes' "dba $(cat "$DIR/shown")" "$(as ada/dba ada-secret) $(at 1 rules show)"
check 'a superuser sees it' 'ldapbindpasswd=hush, "hush" #1' \
    "$(ask 1 "SELECT o FROM pg_hba_file_rules, unnest(options) o WHERE o LIKE 'ldapbindp%'")"
ask 1 'GRANT SELECT ON pg_hba_file_rules TO bob'
has 'no other role does' 'permission denied' "$(as bob bob-secret 'TABLE pg_hba_file_rules')"
for rule in "host all all all ldap $SERVER ldapbindpasswd=my hush" 'ldapbindpasswd=hush'; do
    check "the error for $rule" '1 0' "$(rules "$rule" | awk '/invalid login rule/ { n++ } /hush/ { m++ } END { print n, m + 0 }')"
done
check 'nor do the statistics' 0 "$(ask 1 "SELECT count(*) FROM pg_stat_statements WHERE query ~ 'hus[h]'")"
at 1 debug bundle "$DIR/bundle.tar.gz" >"$DIR/said"
check 'nor a support bundle' 0 "$(tar -xOf "$DIR/bundle.tar.gz" >"$DIR/bundle" && grep -ac hush "$DIR/bundle")"
check 'nor the log' 0 "$(grep -ac 'hush\|ada-secret' "$DIR/n1.log")"

# ---- Throttling ----
# Other spellings and other roles count for the same person, so the queue overflows.
guesses=
for n in $(seq 15); do for name in cy CY; do
    curl -s --noproxy '*' -u "$name/r$n:wrong" "http://$(http_of 1)/status" >>"$DIR/guessed" &
    guesses="$guesses $!"
done; done
eventually grep 'too many failed logins' "$DIR/guessed"
check 'other people are not throttled' bob "$(as bob bob-secret)"
# shellcheck disable=SC2086 # It is a list.
kill $guesses 2>/dev/null

# ---- A directory that hangs ----
trap 'kill -CONT "$(ldap_pid slow)"; finish' EXIT
kill -STOP "$(ldap_pid slow)"
use "ldapserver=\"127.0.0.1:$SLOW 127.0.0.1:$GOOD\" $BIND ldaptimeout=2"
check 'only the first login waits for it' 'ada ada ada 1' \
    "$(for _ in 1 2 3; do as ada ada-secret; done | xargs) $(grep -ac "event=ldap_failed.* port=$SLOW " "$DIR/n1.log")"
for url in "ldap://127.0.0.1:$SLOW" "ldaps://127.0.0.1:$((SLOW + 100)) ldapcafile=$DIR/ldap.crt"; do
    use "ldapurl=$url $BIND ldaptimeout=1"
    check "$url times out" "$DOWN" "$(as ada ada-secret)"
    has 'in the log' 'no answer within 1 s' "$(reason failed)"
done
rules "host all bob all ldap ldaptimeout=60 ldapurl=ldap://127.0.0.1:$SLOW $BIND" \
    "host all all all ldap ldaptimeout=60 $SERVER $BIND" >/dev/null
waiting=
for _ in $(seq 36); do
    as bob bob-secret >>"$DIR/waited" &
    waiting="$waiting $!"
done
has_all_threads() { [ "$(grep -lx ldap "/proc/$(cat "$DIR/n1.pid")"/task/*/comm | wc -l)" = 32 ]; }
eventually has_all_threads
check 'SCRAM, another directory, HTTP and writes continue' 'app ada 200 1' \
    "$(as app x) $(as ada ada-secret) $(page -u ada:ada-secret) $(ask 1 'INSERT INTO t VALUES (1) RETURNING a')"
check 'while the others wait' '' "$(cat "$DIR/waited")"
kill -CONT "$(ldap_pid slow)"
# shellcheck disable=SC2086 # It is a list.
wait $waiting
check 'until the directory answers' '36 bob' "$(uniq -c "$DIR/waited" | xargs)"
kill -STOP "$(ldap_pid slow)"
as bob bob-secret >/dev/null &
has_thread() { grep -x ldap "/proc/$(cat "$DIR/n1.pid")"/task/*/comm; }
eventually has_thread
node_down 1
check 'a node stops without waiting for it' '0 0' "$? $(grep -ac 'no answer within 60' "$DIR/n1.log")"
has 'a login that ends first names the directory' 'no answer before the login ended' "$(reason failed)"
end_rounds
