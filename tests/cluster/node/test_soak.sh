#!/bin/sh
# Runs the short form of the soak benchmark, which judges counts only. It needs no control group.
COUNTS_ONLY=1 MEMORY_MB=0 DATA_MB=20 DURATION=6 CLIENTS=6 SETTINGS='block_cache_size = 2MB' \
    exec "$(dirname "$0")/../../bench/soak/run.sh" "$1"
