#!/bin/sh
# Checks the login methods oauth and jwt against oidc-provider, from psql 18, an older psql, JDBC
# and HTTP.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
. "$(dirname "$0")/../support/oidc.sh"
PSQL18=build/postgresql-18/bin/psql
[ -x $PSQL18 ] || skip 'psql 18 is missing; run make deps'
CORES=2 node_up 1
export OIDC_TLS=1
oidc_up $((PORT + 1))
said 1 '^ready'
CA=$DIR/n1/certs/ca.crt
TARGET="host=127.0.0.1 port=$PORT dbname=cairn sslmode=verify-full sslrootcert=$CA"
WHO='SELECT current_user, system_user'
PROVIDER="issuer=$ISSUER audience=cairn ca_file=$DIR/oidc.crt"

rules() { printf '%s\n' 'host all cairn samehost peer' "$@" | at 1 rules set -; }
reason() { grep -a event=token_refused "$DIR/n1.log" | tail -n 1; }
last_error() { grep -v -e '^HINT' -e 'retrying connection with new bearer token$' | sed 's/.*FATAL: *//'; }
with_password() { PGPASSWORD=$2 sql -w "$TARGET user=$1" -c "$WHO" 2>&1 | last_error; }
with_oauth() { # ROLE COMMAND
    OAUTH_COMMAND=$2 LD_PRELOAD=$(realpath "$BUILD/tests/cluster/oauth_hook.so") $PSQL18 -XAtw \
        "$TARGET user=$1 oauth_issuer=$ISSUER oauth_client_id=public require_auth=oauth" -c "$WHO" 2>&1 | last_error
}
post() { # ROUTE BODY CURL_OPTION...
    route=$1 body=$2
    shift 2
    curl -s --noproxy '*' --cacert "$CA" -H 'Content-Type: application/json' -d "$body" "$@" \
        "https://$(http_of 1)/api/v1/$route"
}
with_http() {
    post sql "{\"sql\":\"$WHO\"}" "$@" | jq -r '.error.message // (.results[0].rows[0] | join("|"))'
}
base64url() { printf %s "$1" | base64 -w 0 | tr '+/' '-_' | tr -d =; }

ask 1 'CREATE ROLE alice LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE analyst LOGIN; CREATE ROLE admins LOGIN;
       CREATE ROLE mailer LOGIN; CREATE ROLE distrust LOGIN'
has 'an audience is required' 'requires the option "audience"' "$(rules "hostssl all all all jwt issuer=$ISSUER")"
has 'plain HTTP' 'line 2: issuer must be an HTTPS URL' "$(rules 'hostssl all all all jwt issuer=http://id.example audience=a')"
has 'a validator library' 'the only validator' "$(rules "hostssl all all all oauth $PROVIDER scope=sql validator=x")"
has 'a map with delegation' 'map cannot be used' \
    "$(rules "hostssl all all all oauth $PROVIDER scope=sql map=m delegate_ident_mapping=1")"
printf '%s\n' 'staff group:analysts analyst' 'staff alice@example.com mailer' | at 1 maps set - >/dev/null
rules "hostssl all alice all jwt $PROVIDER scope=sql" \
    "hostssl all bob all oauth $PROVIDER scope=\"openid sql\" validator=jwt" \
    "hostssl all analyst all oauth $PROVIDER scope=sql map=staff" \
    "hostssl all admins all oauth $PROVIDER scope=sql delegate_ident_mapping=1" \
    "hostssl all mailer all jwt $PROVIDER map=staff user_claim=email" \
    "hostssl all distrust all jwt issuer=$ISSUER audience=cairn" >/dev/null
check 'libcurl is not loaded before its first use' 0 "$(grep -c libcurl "/proc/$(cat "$DIR/n1.pid")/maps")"

# A token as the password
alice=$(oidc_token alice)
bob=$(oidc_token bob)
check 'RS256' 'alice|jwt:alice' "$(with_password alice "$alice")"
for alg in PS256 ES256 EdDSA; do
    check $alg 'alice|jwt:alice' "$(with_password alice "$(oidc_token alice alg=$alg)")"
done
check 'the keys are cached' 1 "$(oidc_count /jwks)"
large=$(oidc_token alice "claims=$(jq -nc '{groups: [range(400) | "00000000-0000-0000-0000-00000000\(.)"]}')")
check 'a token with 400 groups' 'alice|jwt:alice' "$(with_password alice "$large")"
check 'another user claim' 'mailer|jwt:alice@example.com' "$(with_password mailer "$alice")"

refused() { # ROLE REASON TOKEN
    check "$2: the client's error" "token authentication failed for user \"$1\"" "$(with_password "$1" "$3")"
    has "$2: the log" "$2" "$(reason)"
}
claims=$(echo "$alice" | cut -d . -f 2)
expired=$(oidc_token alice 'claims={"exp":5}')
refused alice 'expired' "$expired"
refused alice 'not signed' "$(base64url '{"alg":"none"}').$claims."
refused alice 'HS256' "$(base64url '{"alg":"HS256"}').$claims.${alice##*.}"
refused alice 'signature is wrong' "${alice%.*}.${bob##*.}"
refused alice 'not meant for the audience' "$(oidc_token alice audience=mail)"
refused alice 'issuer is' "$(oidc_token alice 'claims={"iss":"https://other.example"}')"
refused alice 'lacks the scope' "$(oidc_token alice 'claims={"scope":"mail"}')"
refused alice 'do not match' "$bob"
refused alice 'not a signed JSON Web Token' opensesame
refused mailer 'has not verified' "$(oidc_token alice 'claims={"email_verified":false}')"
check "a provider's untrusted certificate" 'could not check the token with the identity provider' \
    "$(with_password distrust "$alice")"
has 'and its reason' 'certificate' "$(reason)"

# OAUTHBEARER. This device flow knows only what the node has announced.
cat >"$DIR/device_flow" <<'EOF'
fetch() { curl -sSf --noproxy '*' --cacert "$HOME/oidc.crt" "$@"; }
field() { printf %s "$1" | jq -r ".$2"; }
echo "$OAUTH_SCOPE" >"$HOME/scope"
provider=$(fetch "$OAUTH_DISCOVERY")
device=$(fetch -d client_id=public --data-urlencode "scope=$OAUTH_SCOPE" "$(field "$provider" device_authorization_endpoint)")
fetch -d account=bob -d "user_code=$(field "$device" user_code)" "$(field "$provider" issuer)/test/approve" >/dev/null
fetch -d client_id=public -d grant_type=urn:ietf:params:oauth:grant-type:device_code \
    -d "device_code=$(field "$device" device_code)" "$(field "$provider" token_endpoint)" | jq -r .access_token
EOF
check 'the device flow' 'bob|oauth:bob openid sql' "$(with_oauth bob "sh $DIR/device_flow") $(cat "$DIR/scope")"
check 'a group of a map' 'analyst|oauth:alice' "$(with_oauth analyst "echo $alice")"
check 'a delegated role' 'admins|oauth:alice' "$(with_oauth admins "echo $alice")"
failed_for() { echo "OAuth bearer authentication failed for user \"$1\""; }
check 'a role that the token does not list' "$(failed_for admins)" "$(with_oauth admins "echo $bob")"
check 'a person outside the group' "$(failed_for analyst)" "$(with_oauth analyst "echo $(oidc_token carol)")"
check 'an expired token' "$(failed_for analyst)" "$(with_oauth analyst "echo $expired")"
check 'a large token' "$(failed_for admins)" "$(with_oauth admins "echo $large")"
has 'is read whole' 'does not list the role' "$(reason)"

# HTTP
check 'Bearer' 'alice|jwt:alice' "$(with_http -H "Authorization: Bearer $large")"
check 'Bearer with a role' 'analyst|oauth:bob' "$(with_http -H "Authorization: Bearer $bob" -H 'X-Cairn-Role: analyst')"
check 'Basic' 'alice|jwt:alice' "$(with_http -u "alice:$large")"
check 'an expired bearer token' 'token authentication failed for user "alice"' "$(with_http -H "Authorization: Bearer $expired")"
check "a node's token ends with the provider's" true \
    "$(post login "{\"user\":\"alice\",\"password\":\"$alice\"}" | jq '.expires_in | . > 0 and . <= 3600')"

# A restarted provider has new keys.
oidc_down
check 'cached keys serve without the provider' 'alice|jwt:alice' "$(with_password alice "$alice")"
oidc_up $((PORT + 1))
check 'a new key' 'alice|jwt:alice' "$(with_password alice "$(oidc_token alice)")"
refused alice 'has no RS256 key' "$alice"

# The second provider's tokens name another issuer than its rule, and have their user in another claim.
oidc_up $((PORT + 2))
rules "hostssl all bob all jwt $PROVIDER user_claim=preferred_username" \
    "hostssl all alice all jwt issuer=$ISSUER/.well-known/openid-configuration audience=cairn ca_file=$DIR/oidc.crt" >/dev/null
other=$(oidc_token alice "claims={\"iss\":\"urn:test:$((PORT + 2))\",\"preferred_username\":\"bob\"}")
check 'the default role with two providers' 'alice|jwt:alice' "$(with_http -H "Authorization: Bearer $other")"
stranger=$(oidc_token alice 'claims={"iss":"https://other.example"}')
check 'and with an unknown issuer' 'token authentication failed for user "alice"' "$(with_http -H "Authorization: Bearer $stranger")"

# A provider that accepts connections and never answers must not delay the logins of another.
node -e 'net.createServer(() => {}).listen(process.argv[1], "127.0.0.1", () => console.log("ready"))' \
    $((PORT + 3)) >"$DIR/silent.out" &
STARTED="$STARTED $!"
eventually grep -q '^ready' "$DIR/silent.out"
cp "$DIR/oidc.crt" "$DIR/uncached.crt"
rules "hostssl all bob all jwt issuer=https://127.0.0.1:$((PORT + 3)) audience=cairn user_claim=preferred_username" \
    "hostssl all alice all jwt issuer=$ISSUER/.well-known/openid-configuration audience=cairn ca_file=$DIR/uncached.crt" >/dev/null
check 'the default role beside a silent provider' 'alice|jwt:alice' "$(with_http -H "Authorization: Bearer $other")"
check 'is found before that provider times out' 0 "$(grep -ac "event=issuer_unavailable.*:$((PORT + 3))" "$DIR/n1.log")"
forged=$(oidc_token alice "claims={\"iss\":\"urn:test:$((PORT + 2))\",\"sub\":\"carol\",\"preferred_username\":\"alice\"}")
check "another rule's claim gives no role" 'token authentication failed for user "alice"' \
    "$(with_http -H "Authorization: Bearer $forged" -H 'X-Cairn-Role: alice')"

check 'no token is in the log' 0 "$(grep -ac -e eyJ -e opensesame "$DIR/n1.log")"
node_down 1
end_rounds
