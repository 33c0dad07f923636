#!/bin/sh
# A node rebuilds a replica whose checkpoint file is corrupt, but does not start if it is missing.
. "$(dirname "$0")/../support/common.sh"
FIXED_LEADERS=1 start_cluster "$1"
store=$(node_store 3)

check_replicas() { "$BUILD/cairnctl" check t --quiet --url "$(node_http 1)"; }

# The prepared row makes the checkpoint too large for the manifest.
for statement in 'CREATE TABLE t (id int PRIMARY KEY, v text)' 'INSERT INTO t SELECT generate_series(1, 100)' \
    "BEGIN; INSERT INTO t VALUES (0, repeat('x', 10000)); PREPARE TRANSACTION 'p'"; do
    sql_across_elections "$(node_url 1)" -c "$statement" || exit 1
done
check_replicas || exit 1 # Node 3 has then applied everything.
stop_node 3

mkdir "$DIR/saved"
mv "$store"/state/*.ckp "$DIR/saved" || exit 1
start_node 3
wait "$(node_pid 3)"
grep -aq 'group checkpoint .* is missing' "$store.log"
round_is 'a missing checkpoint is reported' $?

mv "$DIR"/saved/* "$store/state"
for file in "$store"/state/*.ckp; do
    printf damage | dd of="$file" bs=1 seek=100 conv=notrunc status=none
done
start_node 3
eventually sql "$(node_url 3)" -c 'SELECT 1'
grep -aq event=checkpoint_discarded "$store.log"
round_is 'a corrupt checkpoint is discarded' $?
eventually status status
sql_across_elections "$(node_url 3)" -c "COMMIT PREPARED 'p'"
check 'the rows' 101 "$(sql "$(node_url 3)" -c 'SELECT count(*) FROM t')"
check_replicas
round_is 'the replicas are equal' $?
end_rounds
