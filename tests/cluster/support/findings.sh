# shellcheck shell=sh
# findings.sh contains the functions that the tests of cairnctl check share. Source it after
# common.sh.
#
#   findings [ARG...]         prints "KIND OBJECT, ..." for the findings of cairnctl check
#   repair_all                runs the repair commands of the last `findings`, and expects a clean check afterwards
#   preload_icu BUILD ICU     sets LD_PRELOAD to other_icu.c with the setting ICU
#   start_with_icu BUILD ICU  starts one node that has lost all other libraries, and moves its databases to this one
findings() {
    status check --plain --quiet "$@" >"$DIR/findings" 2>&1
    awk -F '\t' '{ printf "%s%s %s", (NR > 1 ? ", " : ""), $1, $4 }' "$DIR/findings"
}
repair_all() {
    if awk -F '\t' 'NF != 5 || $1 == "skipped" || $2 !~ /^[a-z]+$/' "$DIR/findings" | grep ''; then
        round_is 'these lines are no findings' 1
        return
    fi
    for line in $(seq "$(wc -l <"$DIR/findings")"); do
        command=$(sed -n "${line}p" "$DIR/findings" | cut -f 5)
        said=$(DB=$(sed -n "${line}p" "$DIR/findings" | cut -f 2) q "$command")
        check "$command: $said" 0 $?
    done
    ends 0 'findings: 0, skipped: 0' check
}
preload_icu() {
    library=$(cd "$1" && pwd)/tests/cluster/other_icu # $DIR may be a RAM disk with noexec.
    LC_ALL=C sed "s/OTHER_ICU=1f/OTHER_ICU=$2/" "$library.so" >"$library.$$" && mv "$library.$$" "$library.$2.so"
    export LD_PRELOAD="$library.$2.so"
}
start_with_icu() {
    [ -n "$DIR" ] && rm -rf "$DIR"/nodes/*/icu
    preload_icu "$@"
    NODES=1 start_cluster "$1"
    unset LD_PRELOAD
    sql "$(node_url 1)" -c "SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION;', datname) FROM pg_database WHERE datallowconn" |
        PGOPTIONS='-c client_min_messages=warning' sql "$(node_url 1)" || exit 1
}
