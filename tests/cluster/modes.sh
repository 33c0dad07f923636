#!/bin/sh
# modes.sh BUILD_DIR MODE: runs the SQL tests on three nodes whose debug_optimizations is MODE
# (base/optimization.h). The expected answers are the same as without a mode.
. "$(dirname "$0")/common.sh"
export OPTIMIZATIONS="$2" CORES=2 TABLETS="${TABLETS:-3}"
start_cluster "$1"
sql "$(node_url 1)" -c "ALTER SYSTEM SET privileges = enforce" || exit 1

# add_results COMMAND...: adds the command's "N passed, N failed" to the script's counts.
add_results() {
    "$@" >"$DIR/results" 2>&1 || { cat "$DIR/results"; failed=$((failed + 1)); }
    count=$(sed -n '$s/ passed, .*//p' "$DIR/results")
    passed=$((passed + ${count:-0}))
}

check "the mode is in effect" t "$(sql "$(node_url 2)" -c \
    "SELECT count(*) > 0 FROM cairn_optimizations() WHERE value <> default_value")"
add_results slt_everywhere "$1" tests/sql/pg/*.slt tests/sql/walls/*.slt
add_results "$1/tests/sql/iso" --url "$URLS" tests/sql/isolation/*.iso
add_results "$1/tests/sql/wire" --url "$URLS" tests/sql/wire/*.wire
add_results "$1/tests/sql/slt" --mode "$2" --url "$URLS" tests/sql/session/temporary*.slt
end_rounds
