#!/bin/sh
# upgrade_first.sh NEW OLD tests a rolling upgrade from the first release while clients write. That
# release has no finalization and little of the SQL in upgrade.sh. `make upgrade-test` runs this script.
[ $# -eq 2 ] || { echo "usage: $0 NEW_BUILD_DIR OLD_BUILD_DIR" >&2; exit 2; }
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)

# The first release's demo has no option for a settings file, which start_cluster passes last.
mkdir "$DIR/first"
cat >"$DIR/first/cairnd" <<END
#!/bin/bash
exec "$(realpath "$2")/cairnd" "\${@:1:\$#-2}"
END
chmod +x "$DIR/first/cairnd"
start_cluster "$DIR/first"
export BUILD="$1"

has_more_rows() { [ "$(sql "$(node_url "$1")" -c 'SELECT count(*) FROM acked')" -gt "$rows" ]; }
await_writes() { # NODE
    eventually sql "$(node_url "$1")" -c 'SELECT count(*) + 100 FROM acked'
    rows=$(cat "$DIR/said")
    eventually has_more_rows "$1"
}

make_tables
WRITERS=3 start_load
await_writes 1
for n in 1 2 3; do
    stop_node $n
    start_node $n
    await_writes $n
done

eventually status upgrade check
ends 0 'the upgrade is finalized' upgrade finalize --wait
await_writes 1
stop_load && check_load 40001,40003,57P01 >"$DIR/check"
round_is "$(cat "$DIR/check")" $?
end_rounds
