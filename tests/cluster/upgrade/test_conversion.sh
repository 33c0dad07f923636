#!/bin/sh
# Kills a node while VACUUM FULL converts the files of an older store to the paged format. Its dump
# must stay the same. STORES names archives in stores/, or is "all" for every released format. KILLS
# lists the file operations before which the node dies (kill_at.c).
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/dump.sh"
use_ram_disk
[ -n "$DIR" ] || DIR=$(mktemp -d)
[ "${STORES:=format5}" != all ] || STORES='e4ac450 format2 level7 format3 format4 format5 format6 format7 format8'
# Even the small tables of these stores get pages and partitioned indexes.
NODES=1 OPTIMIZATIONS=paged_block_bytes=eager,partitioned_index_bytes=eager,index_part_bytes=eager start_cluster "$1"
stop_cluster
(umask 077 && printf '%064d\n' 0 | tr 0 4 >"$DIR/key")
launch() { if [ "$store" = format4 ]; then start_node 1 --store-key "file:$DIR/key"; else start_node 1; fi; }
await_node() { eventually sql "$URLS" -c 'SELECT 1'; }
in_databases() { for name in $databases; do "$@" "${URLS%/*}/$name" || return; done; }
dump() {
    in_databases pg_dump >"$DIR/dump" || round_is "pg_dump of $store" 1
    canonical_dump <"$DIR/dump" >"$1"
}
convert() { in_databases sql -c 'VACUUM FULL'; }
# Prints the files of version 1. The version of an encrypted file is hidden, so it is known by its name.
old_files() {
    for file in "$(node_store 1)"/sst/*.sst; do
        if [ "$store" = format4 ]; then
            grep -xF "$file" "$DIR/files"
        elif [ "$(od -An -tu4 -j8 -N4 "$file" | tr -d ' ')" = 1 ]; then
            echo "$file"
        fi
    done
}
# VACUUM leaves the small files of the catalog to compaction.
is_converted() {
    [ "$(old_files | wc -l)" -lt "$(wc -l <"$DIR/files")" ] && ! old_files | xargs -r -I FILE find FILE -size +64k | grep .
}

for store in $STORES; do
    rm -rf "$(node_store 1)"
    tar -xzSf "tests/cluster/upgrade/stores/$store.tar.gz" -C "$DIR/nodes" || exit 1
    launch && await_node
    databases=$(sql "$URLS" -c 'SELECT datname FROM pg_database WHERE NOT datistemplate')
    stop_node 1 # This flushes the rows in the WAL to files of the old format.
    ls "$(node_store 1)"/sst/*.sst >"$DIR/files" || exit 1
    launch && await_node
    dump "$DIR/before"
    ends 0 '' upgrade finalize
    stop_node 1
    for step in ${KILLS:-2 4}; do
        KILL_AT=$step KILL_ARMED=$DIR/armed LD_PRELOAD=$(realpath "$BUILD/tests/cluster/kill_at.so") launch
        await_node
        touch "$DIR/armed"
        convert 2>/dev/null && stop_node 1
        wait "$(node_pid 1)" 2>/dev/null
        check "$store is killed at step $step" 137 $?
        rm "$DIR/armed"
    done
    launch && await_node
    dump "$DIR/after"
    check "$store after the kills" '' "$(diff "$DIR/before" "$DIR/after" | head)"
    convert
    eventually is_converted
    dump "$DIR/after"
    check "$store after the conversion" '' "$(diff "$DIR/before" "$DIR/after" | head)"
    ends 0 '' check
    stop_node 1
done
end_rounds
