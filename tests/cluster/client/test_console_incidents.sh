#!/bin/sh
# Diagnoses a lock chain, splits and frozen nodes in the web console (tests/console/incidents.mjs).
#
#   tests/cluster/client/test_console_incidents.sh BUILD_DIR [all]
#
# "all" adds a missing index, a plan regression and a filling disk. They take minutes, because the
# insights need a history, and the right to mount a file system. SCREENSHOTS=DIR saves each step at
# two widths in both themes.
. tests/console/find_chromium.sh
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)
SETTINGS='tablet_size_max = 0' # The tablets that the steps split by hand must not merge again.
if [ "${2:-}" = all ]; then
    SETTINGS="$SETTINGS
history_interval = 300"
    mkdir -p "$DIR/nodes/n2"
    mount -t tmpfs -o size=2G,mode=700 cairn "$DIR/nodes/n2" || exit 1
    clean_up() {
        stop_cluster
        umount -l "$DIR/nodes/n2"
        return "$1"
    }
    trap 'clean_up $?; finish' EXIT
fi
ZONES=a,b,c REGIONS=fra,ams,iad start_cluster "$1"
node tests/console/incidents.mjs "$DIR" "${2:-}"
