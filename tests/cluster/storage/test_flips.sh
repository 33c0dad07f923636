#!/bin/sh
# Runs two rounds of the corruption test flips.sh, one with a clean stop and one with kill -9.
exec "$(dirname "$0")/flips.sh" "$1" 20 10 1
