#!/bin/sh
# Tests the web console of a secure node in Chromium. The steps are in tests/console/pages.mjs.
. tests/console/find_chromium.sh
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
echo 'history_interval = 500' >"$DIR/settings"
node_up 1 --settings "$DIR/settings"
said 1 '^ready'
node tests/console/pages.mjs "$DIR" "https://$(http_of 1)" "postgresql://cairn@127.0.0.1:$PORT/cairn"
