#!/bin/sh
# A node ends after a fatal signal, even if it cannot write its report, and even where the default
# actions of signals do nothing. The first process of a container is in that position.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
use_ram_disk
[ -n "$DIR" ] || DIR=$(mktemp -d)
export IMMUNE_DIR="$DIR"
bugs=$(realpath "$1/tests/cluster/crash_on.so")
has_ended() { ! grep -qs '(cairnd) [^Z]' "/proc/$(node_pid 1)/stat"; }
# shellcheck disable=SC3045 # dash and bash both have this option.
ulimit -c 0
trap '' ALRM ABRT

LD_PRELOAD=$bugs start_cluster "$1"
sql "$(node_url 1)" -c 'SELECT cbrt(1004)' >/dev/null 2>&1 &
eventually has_ended
wait $!

start_node 1
eventually sql "$(node_url 1)" -c ''
kill -ABRT "$(node_pid 1)"
eventually has_ended
check 'the report' 1 "$(grep -ac 'event=node_crashed ' "$(node_store 1).log")"
end_rounds
