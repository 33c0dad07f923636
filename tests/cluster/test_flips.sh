#!/bin/sh
# The short form of flips.sh: one round after a stop, one after kill -9.
exec "$(dirname "$0")/flips.sh" "$1" 20 10 1
