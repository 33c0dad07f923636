#!/bin/sh
# No built-in object is added to a released cluster version, and DDL checks the version of what the
# binder chose. UPDATE=1 rewrites released_builtins.txt, which has the count and checksum of each
# table for every version but the newest. An existing line's count must never rise.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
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

# A second node keeps the cluster from finalizing itself.
open_store() {
    unpack_store "$2"
    NODES=1 start_cluster "$1"
    machine 2
    start_node 2
    eventually sql "$(node_url 2)" -c 'SELECT 1'
}
# needs WHAT DEFINITION checks why the definition is refused. An empty WHAT means that it is stored.
needs() {
    check "$2" "$1" "$(psql -XAtq -v VERBOSITY=terse "$(node_url 2)" -c "BEGIN; CREATE $2; ROLLBACK" 2>&1 |
        sed 's/^ERROR:  cannot \(.* with \)\{0,1\}\(.*\) before the upgrade is finalized$/\2/')"
}

open_store "$1" level7
needs 'create this extension' 'EXTENSION cube'
needs 'create this extension' 'EXTENSION pgstattuple'
needs 'create statistics on an expression' 'TABLE x (a int); CREATE STATISTICS x ON (a + 1) FROM x'
needs 'install an extension' "SCHEMA x; SELECT cairn_install_extension('x', '{}', '{}')"
needs 'type event_trigger' "FUNCTION x() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'"
needs '' "VIEW x AS SELECT age('2020-01-01'::timestamp), point(1, 2) <-> point(2, 3), polygon(box '0,0,1,1')"
needs 'function age' "VIEW x AS SELECT age('1'::xid)"
needs 'operator ?#' "TABLE x (a path CHECK (a ?# a))"
needs 'a cast to polygon' "TABLE x (a polygon DEFAULT (circle '0,0,1')::polygon)"
needs 'a cast to polygon' 'TABLE x (a circle[] CHECK (a::polygon[] IS NULL))'
needs 'type xml[]' 'DOMAIN x AS xml[]'
needs 'type pg_snapshot' "FUNCTION x(pg_snapshot) RETURNS int LANGUAGE sql AS 'SELECT 1'"
needs 'function path_inter' 'OPERATOR ### (FUNCTION = path_inter, LEFTARG = path, RIGHTARG = path)'
needs 'newer syntax' "VIEW x AS SELECT a FROM XMLTABLE('a' PASSING '<a/>' COLUMNS a int)"
needs 'function pg_available_extensions' 'VIEW x AS SELECT name FROM pg_available_extensions()'
needs 'relation pg_shadow' 'VIEW x AS TABLE pg_shadow'
needs 'relation sql_parts' 'VIEW x AS SELECT EXISTS (TABLE information_schema.sql_parts)'
needs '' 'TABLE x AS SELECT usename FROM pg_shadow'
needs '' 'TABLE x (a int[], b text); CREATE INDEX ON x USING gin (a); CREATE INDEX ON x (b text_pattern_ops)'
needs 'column xmin' 'VIEW x AS SELECT xmin FROM moved'
needs 'create this extension' 'EXTENSION pg_stat_statements'
stop_node 2
stop_cluster

open_store "$1" format8
call="cairn_collated_compare(NULL, NULL, NULL)"
needs '' "VIEW x AS SELECT age(xmin), relname::text COLLATE \"en-x-icu\" < 'b' AS b FROM pg_class"
needs '' "TABLE x AS SELECT $call"
needs 'function cairn_collated_compare' "VIEW x AS SELECT $call"
needs 'function cairn_collated_compare' "TABLE x (); CREATE POLICY x ON x USING ($call = 0)"
needs 'name a column twice in a foreign key' 'TABLE x (a int, b int, PRIMARY KEY (a, b), FOREIGN KEY (a, a) REFERENCES x)'
eventually status upgrade check --wait
check 'finalizing' 0 "$(ctl upgrade finalize --wait | cut -c 1)"
needs '' "VIEW x AS SELECT $call"
stop_node 2
stop_cluster

open_store "$1" format9
needs '' 'EXTENSION tablefunc'
needs 'create this extension' 'EXTENSION pg_cron'
needs 'create this extension' 'EXTENSION postgres_fdw'
needs 'create a function in language c' "FUNCTION x(bigint) RETURNS bool LANGUAGE c STRICT AS 'pg_cron', 'cron_unschedule'"
end_rounds
