#!/bin/sh
# A schedule needs a directory that all nodes share, and a key once any node encrypts its store.
# A repeated declaration keeps the options that it leaves out.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
BUILD=$(realpath "$BUILD")
field() { ask 1 "SELECT cairn_status() #>> '{backup,$1}'"; }
field_has() { field "$1" | grep -e "$2"; }
# The destination is a different path on each node, which a link can turn into the same directory.
DEST=/proc/self/cwd/mount/backups
start() {
    node=$1
    shift
    mkdir -p "$DIR/home$node"
    cd "$DIR/home$node" || exit 1
    node_up "$node" --insecure --join "$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)" "$@"
    cd "$OLDPWD" || exit 1
}
attach() { ln -sfn "$DIR/$2" "$DIR/home$1/mount"; }
mkdir "$DIR/shared" "$DIR/local"
for n in 1 2 3; do start $n && attach $n shared; done
for n in 1 2 3; do said $n '^ready'; done
ask 1 "CREATE TABLE card AS SELECT 'CARD-4111' AS number"
eventually at 1 status

# ---- the directory ----
attach 3 local
has 'one node lacks the mount' 'is not shared' "$(at 1 backup schedule "$DEST")"
has 'the setting' 'is not shared' "$(ask 3 "ALTER SYSTEM SET backup_schedule = 'to=$DEST'")"
check 'nothing was declared or left behind' '|0' "$(field schedule)|$(find "$DIR/shared" "$DIR/local" -type f | wc -l)"

attach 3 shared
has 'a shared directory' 'last backup' "$(at 1 backup schedule "$DEST" --every 1s --pace 100 --wait)"
attach 3 local
eventually field_has problem 'is not shared'
check 'no backup stays on one node' 0 "$(find "$DIR/local" -name '*.backup' | wc -l)"
attach 3 shared
eventually field_has last_result success

# ---- the key ----
(umask 077 && od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$DIR/key")
node_down 3
start 3 --store-key "file:$DIR/key"
said 3 '^ready'
eventually field_has problem 'the backup needs a key'
for verb in create archive schedule; do
    has "$verb through a plain node" 'the backup needs a key' "$(at 1 backup $verb "$DIR/shared/$verb")"
done
has 'the setting' 'the backup needs a key' "$(ask 1 "ALTER SYSTEM SET backup_schedule = 'to=$DIR/shared/set'")"
at 1 backup schedule "$DIR/shared/secret" --key "file:$DIR/key" --continuous --pace 100 --wait >"$DIR/out"
check 'a schedule with a key' 0 $?
check 'only the first schedule has rows in plain text' "$DIR/shared/backups" \
    "$(grep -rla CARD-4111 "$DIR/shared" | sed 's|/[^/]*/[^/]*$||' | sort -u)"

node_up 4 --insecure --store-key "file:$DIR/key"
said 4 '^ready'
ask 4 'CREATE TABLE foreign_card (number text)'
is_refused() {
    at 4 backup create "$DIR/foreign" --key "file:$DIR/key" --pace 100 &&
        at 3 restore "$DIR/foreign" --key "file:$DIR/key" --table foreign_card --dry-run | grep 'but node [12] has no key'
}
eventually is_refused
node_down 4

node_down 3
eventually ask 1 'SELECT count(*) FROM card'
has 'the only encrypted node is down' 'the store of node 3 is encrypted' "$(at 1 backup create "$DIR/shared/down")"
start 3 --store-key "file:$DIR/key"
said 3 '^ready'

# ---- a repeated declaration ----
declares() { # NAME OPTIONS NODE ARGUMENT...
    name=$1 options=$2 node=$3
    shift 3
    at "$node" backup schedule "$@" >"$DIR/out"
    check "$name" "0 $options" "$? $(ask "$node" 'SHOW backup_schedule' | cut -d' ' -f2-)"
}
SECRET=$DIR/shared/secret KEY=file:$DIR/key
declares 'added options' "at=02:00 keep=90d pace=100 key=$KEY continuous=on with-indexes=on" \
    1 "$SECRET" --keep 90d --at 02:00 --with-indexes
declares 'another node and spelling' "every=1h at=02:00 keep=90d pace=100 key=$KEY continuous=on with-indexes=on" \
    2 "$DIR/shared/.//secret/" --every 1h
declares 'an empty value' "every=1h keep=90d pace=100 key=$KEY continuous=on with-indexes=on" 3 "$SECRET" --at ''
declares 'a reset' "keep=30d key=$KEY" 1 "$SECRET" --reset --keep 30d --key "$KEY"
has 'an option that needs another' 'only to a continuous schedule' "$(at 1 backup schedule "$SECRET" --with-indexes)"
has 'another destination without the key' 'another destination does not inherit' "$(at 2 backup schedule "${SECRET}2")"
declares 'another destination' "key=$KEY" 2 "${SECRET}2" --key "$KEY"
end_rounds
