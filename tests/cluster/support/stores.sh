# shellcheck shell=sh
# stores.sh opens the stores that earlier versions wrote. Source it after common.sh.

# unpack_store NAME replaces the stores of all nodes with tests/cluster/upgrade/stores/NAME.tar.gz.
unpack_store() {
    [ -n "$DIR" ] || DIR=$(mktemp -d)
    rm -rf "$DIR/nodes"
    mkdir -m 700 "$DIR/nodes"
    tar -xzSf "tests/cluster/upgrade/stores/$1.tar.gz" -C "$DIR/nodes" || exit 1
}
