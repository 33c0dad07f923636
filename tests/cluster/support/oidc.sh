# shellcheck shell=sh
# oidc.sh runs npm's oidc-provider on loopback. Source it after common.sh, once DIR is set.
#
#   oidc_up PORT                  starts the provider with new keys, and sets ISSUER
#   oidc_down                     stops it
#   oidc_token ACCOUNT [K=V...]   prints a JWT access token. The keys are audience, scope, alg (RS256,
#                                 PS256, ES256 or EdDSA) and claims, a JSON object that overrides claims.
#   oidc_approve CODE ACCOUNT     approves the user code of a device flow
#   oidc_configure JSON           changes groups, id_token_ttl or id_token_claims
#   oidc_count PATH               prints the number of requests for a path, such as /jwks
#
# oidc_up reads these variables:
#
#   OIDC_AUDIENCE     the audience of access tokens, by default "cairn"
#   OIDC_REDIRECTS    the clients' redirect URIs, separated by spaces
#   OIDC_TLS          1 serves HTTPS with the self-signed certificate $DIR/oidc.crt
#
# Any name is an account, with that sub and preferred_username and the email NAME@example.com. In the
# claim "groups", alice has admins and analysts, and bob has analysts. The scope of access tokens is
# "sql". The client "public" has no secret, and "confidential" has the secret "s3cret +:%/&".
# Both may use the authorization code flow with PKCE, and the device flow.
OIDC_PACKAGE=build/$(awk '$2 ~ /^npm\/oidc-provider@/ { print $2 }' deploy/packages.txt)

oidc_up() {
    [ -e "$OIDC_PACKAGE/installed" ] || skip 'oidc-provider is missing; install npm and run make deps'
    if [ -n "${OIDC_TLS:-}" ]; then
        [ -e "$DIR/oidc.crt" ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
            -subj /CN=provider -addext subjectAltName=IP:127.0.0.1 -days 2 \
            -keyout "$DIR/oidc.key" -out "$DIR/oidc.crt" 2>/dev/null
        set -- "$1" "$DIR/oidc.crt" "$DIR/oidc.key"
    fi
    : >"$DIR/oidc.out"
    OIDC_AUDIENCE=${OIDC_AUDIENCE:-} OIDC_REDIRECTS=${OIDC_REDIRECTS:-} \
        node tests/cluster/support/oidc_provider.mjs "$OIDC_PACKAGE" "$@" >>"$DIR/oidc.out" 2>&1 &
    OIDC_PID=$!
    STARTED="$STARTED $!"
    eventually grep -q '^ready' "$DIR/oidc.out"
    ISSUER=$(sed -n 's/^ready: //p' "$DIR/oidc.out")
}

oidc_down() {
    kill "$OIDC_PID"
    wait "$OIDC_PID" 2>/dev/null
}

oidc_call() { # ROUTE KEY=VALUE...
    oidc_route=$1
    shift
    for oidc_field; do
        shift
        set -- "$@" --data-urlencode "$oidc_field"
    done
    curl -sSf --noproxy '*' ${OIDC_TLS:+--cacert "$DIR/oidc.crt"} "$@" "$ISSUER/test/$oidc_route"
}

oidc_token() {
    oidc_account=$1
    shift
    oidc_call token "account=$oidc_account" "$@"
}
oidc_approve() { oidc_call approve "user_code=$1" "account=$2" >/dev/null; }
oidc_configure() { oidc_call configure "options=$1" >/dev/null; }
oidc_count() { oidc_call count "path=$1"; }
