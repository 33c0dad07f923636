#!/bin/sh
# Tests the console's sign-in through OpenID Connect in Chromium, behind a load balancer for two
# nodes. The steps are in tests/console/sign_in.mjs.
. tests/console/find_chromium.sh
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/oidc.sh"
use_ram_disk
NODES=2 FIXED_LEADERS=1 start_cluster "$1"
SITE=http://127.0.0.1:$(free_port 1)
export OIDC_REDIRECTS="$SITE/" OIDC_TLS=1
oidc_up "$(free_port 2)"
NODE_EXTRA_CA_CERTS=$DIR/oidc.crt node tests/console/sign_in.mjs "$DIR" "$SITE" "$ISSUER" \
    "$(node_url 1)" "$(node_http 1)" "$(node_http 2)" "$1/cairnctl"
