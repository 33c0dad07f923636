#!/bin/sh
# modes.sh BUILD_DIR MODE: runs the SQL tests on nodes whose debug_optimizations is MODE
# (base/config/optimization.h). The expected answers are the same as without a mode.
#
# One node is the default, because the eager mode writes a log entry for every few rows.
# NODES=3 runs the same tests on a cluster, which takes about three times as long.
. "$(dirname "$0")/../support/common.sh"
export OPTIMIZATIONS="$2" OWN_DATABASE=1 CORES=2 TABLETS="${TABLETS:-3}" NODES="${NODES:-1}"
# Moves have a run of their own, so tablets move only if MODE says so.
case $2 in *shuffle_ranges*) ;; *) OPTIMIZATIONS=$2,shuffle_ranges=normal ;; esac
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"

# add_results COMMAND...: adds the command's "N passed, N failed" to the script's counts.
add_results() {
    "$@" >"$DIR/results" 2>&1 || { cat "$DIR/results"; failed=$((failed + 1)); }
    count=$(sed -n '$s/ passed, .*//p' "$DIR/results")
    passed=$((passed + ${count:-0}))
}

check "the mode is in effect" t "$(sql "$(node_url 1)" -c \
    "SELECT count(*) > 0 FROM cairn_optimizations() WHERE value <> default_value")"
# shellcheck disable=SC2046
add_results slt_everywhere "$1" $(pg_files) tests/sql/walls/*.slt
add_results "$1/tests/sql/wire" --url "$URLS" tests/sql/wire/*.wire
add_results "$1/tests/sql/slt" --mode "$2" --url "$URLS" tests/sql/session/temporary*.slt
# Two transcripts show row estimates and the predicate locks of a plan, which a mode may change. Two
# others show that a rewrite and a wait are avoided, which is what the mode "off" disables.
excluded='analyze|serializable_index'
case $2 in off* | seed=*) excluded="$excluded|catalog_only_change|overlapping_index_builds" ;; esac
# This transcript needs its rows in one tablet (transactions.md, W9).
case $2 in *shuffle_ranges*) excluded="$excluded|big_claim_order" ;; esac
files=$(isolation_files | grep -Ev "/($excluded)\.iso")
# shellcheck disable=SC2086
add_results "$1/tests/sql/iso" --url "$URLS" $files
end_rounds
