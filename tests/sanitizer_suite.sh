# shellcheck shell=sh
# sanitizer_suite.sh lists the tests of `make sanitize`, and run.sh reads it. A report of a sanitizer
# in any node fails the script that started the node (tests/cluster/support/common.sh).

# sanitized KIND SCRIPT [VARIABLE=VALUE...] adds tests/cluster/SUBSYSTEM/test_SCRIPT.sh for $sanitizer.
# shellcheck disable=SC2154 # find_script, in suite.sh, sets file.
sanitized() {
    kind=$1
    find_script "$2"
    shift 2
    "$kind" "$sanitizer/${file##*/}" env "$@" "$file" "$B/$sanitizer"
}

# The SQL files run on one node with two cores, to save time. The other scripts cover the code that
# runs between nodes. They run alone, because three instrumented nodes need the whole machine.
list_sanitizers() {
    for sanitizer in tsan asan; do
        suite "SQL files, repeated under $sanitizer"
        # ThreadSanitizer makes these files eight times as slow, and they run one statement at a time.
        [ "$sanitizer" = tsan ] && every=${EVERY:-3} || every=1
        sanitized shared postgres TABLETS=3 NODES=1 CORES=2 EVERY="$every"
        sanitized alone isolation CORES=2
        sanitized alone drivers

        suite "cluster scripts, repeated under $sanitizer"
        sanitized alone activity CORES=2
        sanitized alone kill_leader CORES=2 ROUNDS=1
        sanitized alone kill_all CORES=2 ROUNDS=1
        sanitized alone scrub CORES=2
        sanitized alone shared_reads CORES=2 TRANSACTIONS=40
        # The import of files has only one thread.
        [ "$sanitizer" = tsan ] || sanitized shared import_export
    done
}
