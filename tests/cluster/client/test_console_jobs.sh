#!/bin/sh
# Tests the Jobs page of the console in Chromium. The steps are in tests/console/jobs.mjs.
. tests/console/find_chromium.sh
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
node_up 1
node_up 2 # a cluster of its own, which becomes the standby
said 1 '^ready'
said 2 '^ready'
node tests/console/jobs.mjs "$DIR" "https://$(http_of 1)" "postgresql://cairn@127.0.0.1:$PORT/cairn" \
    "$1/cairnctl" "https://$(http_of 2)"
