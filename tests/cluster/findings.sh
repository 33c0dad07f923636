# shellcheck shell=sh
# findings.sh contains the functions that the tests of cairnctl check share. Source it after
# common.sh.
#
#   q SQL                     runs SQL on node $AT (default 1), in database $DB (default cairn)
#   findings [ARG...]         prints "KIND OBJECT, ..." for the findings of cairnctl check
#   repair_all                runs the repair commands of the last `findings`, and expects a clean check afterwards
#   start_with_icu BUILD ICU  starts one node whose ICU is other_icu.c with OTHER_ICU=ICU
q() { sql "$(node_url "${AT:-1}" | sed "s#/[^/]*\$#/${DB:-cairn}#")" -c "$1" 2>&1; }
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
start_with_icu() {
    LD_PRELOAD=$(cd "$1" && pwd)/tests/cluster/other_icu.so
    export OTHER_ICU="$2" LD_PRELOAD
    export ASAN_OPTIONS="verify_asan_link_order=0 ${ASAN_OPTIONS:-}"
    NODES=1 start_cluster "$1"
    unset LD_PRELOAD
}
