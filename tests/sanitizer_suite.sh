# shellcheck shell=sh
# sanitizer_suite.sh: what `make sanitize` runs; read by run.sh. A report of a sanitizer in any node
# fails the script that started the node (tests/cluster/common.sh).

# sanitized VARIANT SCRIPT [VARIABLE=VALUE...]: runs tests/cluster/test_SCRIPT.sh with that build.
sanitized() {
    variant=$1 script=test_$2.sh
    shift 2
    run "$variant/$script" env "$@" "tests/cluster/$script" "$B/$variant"
}

# The SQL tests run on one node with two cores, to save time. The other scripts cover the code that
# runs between nodes.
for sanitizer in asan tsan; do
    sanitized $sanitizer postgres TABLETS=3 NODES=1 CORES=2
    sanitized $sanitizer isolation CORES=2
    sanitized $sanitizer drivers
    sanitized $sanitizer activity CORES=2
    sanitized $sanitizer kill_leader CORES=2 ROUNDS=1
    sanitized $sanitizer kill_all CORES=2 ROUNDS=1
    sanitized $sanitizer scrub CORES=2
done
