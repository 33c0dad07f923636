#!/bin/sh
# Tests encryption at rest (docs/security/encryption.md): enabling it, re-encrypting a store, key
# rotation, rejection of wrong keys, repair of corruption, and encrypted backups. A marker value
# must not appear in plaintext in any file.
. "$(dirname "$0")/../support/common.sh"
# Even these small tables get pages and partitioned indexes, and their lookups are prefetched. Their
# statements get a plan history.
OPTIMIZATIONS=paged_block_bytes=eager,partitioned_index_bytes=eager,index_part_bytes=eager,prefetch_lookups=eager,learning_table_rows=1,plan_trial_rows=eager,learning_warmup_rows=1,learning_execution_rows=1 start_cluster "$1"
KEY=$DIR/key
new_key() { od -An -tx1 -N32 /dev/urandom | tr -d ' \n' && echo; }
marked() { grep -r -a -l -F MARKER "$@" | wc -l; }
# The marker is in the keys, which the manifest also stores, and in values that do not compress.
fill() { q "INSERT INTO t SELECT 'MARKER' || i, md5(i::text) || 'MARKER' FROM generate_series($1, $2) i"; }
count() { q "SELECT count(*) FROM t WHERE v LIKE '%MARKER'"; }
restart() {
    stop_node "$1"
    start_node "$@"
    wait_healthy || exit 1
}
refused() { # Starts node 3, which must refuse to start, and prints its error.
    "$BUILD/cairnd" start --store "$(node_store 3)" --sql "127.0.0.1:$((PORT + 2))" \
        --rpc "$(of_node 3 rpc)" --http "$(node_http 3)" --insecure "$@" 2>&1 |
        grep -o -m 1 '" is encrypted\|key does not match\|missing from this store\|ended with status 3\|64 hexadecimal digits'
}

new_key >"$KEY"
q 'CREATE TABLE t (k text PRIMARY KEY, v text) WITH (tablets = 3)'
fill 1 300
q 'EXPLAIN (PIN) SELECT k AS "MARKER" FROM t' >/dev/null
# The history has the text of a statement once its plan has changed.
search() { for _ in 1 2 3; do q 'SELECT sum(a) AS "MARKER" FROM u WHERE b = 7' >/dev/null; done; }
q 'CREATE TABLE u AS SELECT i AS a, i AS b FROM generate_series(1, 3000) i'
search
q 'CREATE INDEX ON u (b)'
search
has_plain_history() { [ "$(marked -s "$(node_store 1)/LEARNED")" -eq 1 ]; }
restart 1
eventually has_plain_history
ends 6 '3 of 3 nodes are not encrypted' encryption status
ends 5 'no node encrypts' encryption rotate
check 'plain' true "$([ "$(marked "$(node_store 1)")" -gt 0 ] && echo true)"

restart 1 --store-key "file:$KEY"
restart 2 --store-key "command:cat '$KEY'"
restart 3 --store-key "file:$KEY"
fill 301 600
ends 6 'unencrypted or has an older key' encryption status
AT=1 count >/dev/null
ends 0 'have all data encrypted with their newest key' encryption rewrite --wait
has_encrypted_history() { [ "$(marked "$(node_store "$1")/LEARNED")" -eq 0 ]; }
for n in 1 2 3; do eventually has_encrypted_history $n; done
check 'no replaced file is still open' '' "$(for n in 1 2 3; do find "/proc/$(node_pid $n)/fd" -lname '*/sst/* (deleted)' -printf '%l '; done)"
check 'rewritten' '600 0' "$(count) $(marked "$(node_store 1)" "$(node_store 2)" "$(node_store 3)")"

cp "$KEY" "$DIR/old"
new_key >"$KEY"
ends 0 '3 of 3 nodes encrypt new data with a new key' encryption rotate
fill 601 900
check 'a sort that spills' 30000 "$(q "SET work_mem = '64kB'; SELECT count(*) FROM
    (SELECT 'MARKER' || md5(i::text) FROM generate_series(1, 30000) i ORDER BY 1 OFFSET 0) s")"
kill_node 3
eventually sh -c "! kill -0 $(node_pid 3) || grep -q zombie /proc/$(node_pid 3)/status"
ends 5 'did not answer' encryption rotate
before=$(cat "$(node_store 3)"/manifest/0* "$(node_store 3)"/KEYS | cksum)
check 'no key' '" is encrypted' "$(refused)"
check 'the old key' 'key does not match' "$(refused --store-key "file:$DIR/old")"
check 'a command that fails' 'ended with status 3' "$(refused --store-key 'command:exit 3')"
check 'no key in the text' '64 hexadecimal digits' "$(refused --store-key 'command:echo secret')"
mkdir "$DIR/aside"
mv "$(node_store 3)"/KEYS* "$DIR/aside"
check 'KEYS lost' 'missing from this store' "$(refused --store-key "file:$KEY")"
mv "$DIR"/aside/KEYS* "$(node_store 3)"
check 'and nothing was changed' "$before" "$(cat "$(node_store 3)"/manifest/0* "$(node_store 3)"/KEYS | cksum)"

join_plain() {
    timeout 20 "$BUILD/cairnd" start --store "$DIR/plain" --sql "127.0.0.1:$(free_port 1)" --rpc "127.0.0.1:$(free_port 2)" \
        --http "127.0.0.1:$(free_port 3)" --insecure --join "$(of_node 1 rpc)" 2>&1
}
check 'a new node without a key is refused' 1 "$(join_plain | grep -c 'encrypts its store, but this node has no key')"

# Corrupt one KEYS file and every table file. The node must replay its WAL and fetch the tables from
# the other nodes.
for file in "$(node_store 3)"/KEYS "$(node_store 3)"/sst/*.sst; do
    printf 'damage' | dd of="$file" bs=1 seek=70 conv=notrunc 2>/dev/null
done
start_node 3 --store-key "file:$KEY"
eventually sql "$(node_url 3)" -c 'ANALYZE t'
check 'the encrypted plan history is read' 0 "$(grep -c cost_model_not_read "$(node_store 3).log")"
check 'through the damaged node' 900 "$(AT=3 count)"
eventually status encryption rewrite --wait
ends 0 'have all data encrypted with their newest key' encryption status
check 'mended' true "$(grep -q 'mended' "$(node_store 3).log" && echo true)"

for verb in create archive schedule; do ends 5 'the backup needs a key' backup $verb "$DIR/backup"; done
ends 0 '' backup create "$DIR/backup" --key "file:$DIR/old" --pace 100
fill 901 910
cat "$KEY" "$DIR/old" >"$DIR/both"
ends 0 '' backup create "$DIR/backup" --key "file:$DIR/both" --pace 100
ends 5 'specify its key with --key' backup verify "$DIR/backup"
ends 5 'with another key' backup create "$DIR/backup" --key "file:$KEY"
ends 0 '' restore "$DIR/backup" --key "file:$DIR/both" --table t --as again
check 'restored' 910 "$(q 'SELECT count(*) FROM again JOIN t USING (k, v)')"
check 'no file holds the marker' 0 "$(marked "$DIR/backup" "$(node_store 1)" "$(node_store 2)" "$(node_store 3)")"
printf 'damage' | dd of="$DIR/backup/0000000001.backup" bs=1 seek=100 conv=notrunc 2>/dev/null
ends 5 'is corrupt' backup verify "$DIR/backup" --key "file:$DIR/both"
end_rounds
