#!/bin/sh
# No built-in object is added to a released cluster version.
# UPDATE=1 rewrites released_builtins.txt, which has the count and checksum of each
# table for every version but the newest. An existing line's count must never rise.
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)
released=tests/cluster/upgrade/released_builtins.txt
newest=$(grep -c '^VERSION(' base/cluster_version.def)

summarize() {
    awk -f tests/cluster/upgrade/builtin_versions.awk types/func/func.def types/func/oper.def types/func/cast.def \
        types/type/scalar/type.def extensions/*/extension.def planner/catalog/system_*.def planner/catalog/*_view.def \
        planner/catalog/information_schema.def types/func/opclass.def types/index/index_class.c parser/ast.def \
        extensions/*/*.control "$@" |
        grep -v "^$newest " | LC_ALL=C sort -n >"$DIR/items"
    cut -d ' ' -f 1,2 "$DIR/items" | uniq -c | while read -r count group; do
        echo "$group $count $(grep "^$group " "$DIR/items" | cksum | cut -d ' ' -f 1)"
    done
}
[ -z "${UPDATE:-}" ] || summarize >$released
check "additions have version $newest" '' "$(summarize | diff $released -)"
printf '%s\n' 'CAST(1, 16, 17, 0, e, b, 8)' "CAST(2, 16, 18, 0, e, b, $newest)" >"$DIR/added.def"
check 'an addition to a released version is noticed' '8 cast' "$(summarize "$DIR/added.def" | grep -vxFf $released | cut -d ' ' -f 1,2)"
check 'every store format has a sample' '' "$(awk -F '[(,] *' '$1 == "VERSION" && $3 > 1 {
    print "tests/cluster/upgrade/stores/format" $3 ".tar.gz" }' base/cluster_version.def | xargs ls 2>&1 >/dev/null)"
for field in 'uint32 f = 1;' 'repeated string f = 1; /* sql */' 'uint32 f = 1 /* sql */;'; do
    check "a catalog field $field" 1 "$(echo "$field" | awk -f tools/descriptor_fields.awk 2>&1 | grep -c 'needs a mark')"
done

end_rounds
