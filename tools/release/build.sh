#!/bin/sh
# build.sh BUILD_DIR runs the steps of `make release`, which passes its compiler in CC. Each step has
# its own make, because the training decides which files the last step compiles.
set -eu
B=$1
export GCOV_DUMP="${GCOV_DUMP:-$(deploy/compiler.sh tool gcov-dump)}"

refuse() {
    echo "make release: $1" >&2
    echo "The plain build has no such requirement. To package it, run \"make deb PROGRAMS=$B\"." >&2
    exit 1
}

target=$($CC -dumpmachine)
[ "${target%%-*}" = "$(uname -m)" ] || refuse "the training cannot run programs for $target on this machine."
command -v "$GCOV_DUMP" >/dev/null || refuse "$GCOV_DUMP is missing. Set GCOV_DUMP to that of the compiler."

# Each step chooses its own number of jobs.
MAKEFLAGS=$(printf '%s\n' "${MAKEFLAGS:-}" | sed 's/ --jobserver-[^ ]*//; s/ -j[0-9]*//')
set -- -f Makefile -f tools/release/rules.mk B="$B"
echo 'Step 1 of 3: building the instrumented server'
tools/build.sh "$@" training-programs

echo 'Step 2 of 3: training'
make -s --no-print-directory "$@" "$B/release/profile/branches.txt"

echo 'Step 3 of 3: building the optimized server'
tools/build.sh "$@" "$B/release/cairnd" "$B/release/cairnctl" "$B/release/cairnsql"
echo "The programs are in $B/release."
