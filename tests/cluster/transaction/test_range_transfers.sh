#!/bin/sh
# Runs test_transfers.sh, with its kills and partitions, while tablets split, merge and move. It takes
# the same variables, such as TRANSFER_SECONDS.
TRANSFER_RANGES=1 exec "$(dirname "$0")/test_transfers.sh" "$@"
