# shellcheck shell=sh
# share_suite.sh lists the share of the slow tests that .ci/run has time for, and run.sh reads it.
# SHARE_SECONDS is that time. The share rotates with the date of the last commit.

# Succeeds if a test needs a program that Debian lacks, which only `make deps` and `make test-long`
# install (test-extra in deploy/packages.txt).
needs_extra() {
    matches "$1" 'kubernetes/chart tidy/workflows' ||
        grep -qsE 'postgresql-18|start_object_store|/oidc\.sh' "tests/${1%%:*}"
}

# Prints the subsystems that have a changed source file.
changed_subsystems() {
    sed 's|^storage/txn/|transaction/|; s|^storage/placement/|placement/|; s|^planner/bind/|binder/|
        s|^planner/catalog/|catalog/|; s|^executor/write/|write/|; s|^server/||; s|/.*||' "$TMP/changed" |
        sort -u | while read -r folder; do subsystems_of "$folder"; done
}

# This filter selects nothing. It describes the test to share.sh.
# shellcheck disable=SC2154 # run.sh sets queue.
describe_test() {
    needs_extra "$1" && return 1

    rank=3
    matches "$1" "$changed_patterns" && rank=2
    grep -qxF -e "tests/${1%%:*}" -e "tests/$1.c" "$TMP/changed" && rank=1
    duration=$(recorded_duration "$1")
    echo "$1 $queue ${duration:-60 30} $rank" >>"$TMP/candidates"
    return 1
}

is_in_share() { grep -qxF -e "$1" "$TMP/share" || { echo "$1" >>"$TMP/left_out" && false; }; }

list_share() {
    tests/changed.sh >"$TMP/changed" || exit 2
    changed_patterns=$(for subsystem in $(changed_subsystems); do patterns_of "$subsystem"; done)
    filtered describe_test list_slow

    day=$(git log -1 --format=%cs 2>/dev/null || date +%F)
    tests/share.sh "${SHARE_SECONDS:-360}" "$day" <"$TMP/candidates" >"$TMP/share" || exit 2
    filtered is_in_share list_slow
}
