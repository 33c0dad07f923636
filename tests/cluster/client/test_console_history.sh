#!/bin/sh
# Stages a lock pile-up and a deadlock, restarts every node, and then diagnoses both in SQL and in
# the web console (tests/console/history.mjs). SCREENSHOTS=DIR saves the page.
. tests/console/find_chromium.sh
. "$(dirname "$0")/../support/common.sh"
SETTINGS='history_interval = 1000' start_cluster "$1"
steps() { node tests/console/history.mjs "$DIR" "$1" >"$DIR/out" 2>&1 || { cat "$DIR/out" && false; }; }
steps stage
round_is 'the incidents' $?
for n in 1 2 3; do
    stop_node $n
    start_node $n
    wait_healthy || exit 1
done
steps diagnose
round_is 'their diagnosis' $?
end_rounds
