#!/bin/sh
# Random statements on collated tables (tests/sql/rand_collation.c) get the same answers from a node
# whose ICU keeps changing (other_icu.c) as from a node whose ICU stays. The data reaches the next
# version in turn by a restore, and by a restart with the repairs that cairnctl check prints.
# SEEDS selects other seeds, and AGAINST names another reference server, such as a PostgreSQL.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
start_with_icu "$1" 1f

reference=
if [ -z "${AGAINST:-}" ]; then
    port=$(free_port 1)
    AGAINST=postgresql://cairn@127.0.0.1:$port/cairn
    "$1/cairnd" start --store "$DIR/reference" --sql "127.0.0.1:$port" --rpc "127.0.0.1:$((port + 100))" \
        --http "127.0.0.1:$((port + 200))" --cores 1 --insecure >"$DIR/reference.log" 2>&1 &
    reference=$!
    STARTED=$reference
    eventually sql "$AGAINST" -c 'SELECT 1'
fi

# The order changes every time, and the version that ICU reports changes every third time.
change_icu() {
    changes=$((changes + 1))
    icu=$((1 + changes / 3 % 9))$([ $((changes % 2)) -eq 1 ] && echo r || echo f)
    is_restore=$(((changes + changes / 4) % 2))
    rm -rf "$DIR/backup"
    [ "$is_restore" -eq 0 ] || ends 0 'whole as of' backup create "$DIR/backup" --pace 100
    STARTED= # The reference server keeps running.
    stop_cluster
    export STARTED="$reference"
    [ "$is_restore" -eq 0 ] || rm -r "$DIR/nodes"
    start_with_icu "$BUILD" "$icu"
    [ "$is_restore" -eq 0 ] || ends 0 'restored' restore "$DIR/backup"
    for table in t1 t2 t3; do
        check "before any repair, $table knows its keys or refuses to use them" '' "$(
            q "BEGIN; INSERT INTO $table TABLE $table ON CONFLICT DO NOTHING RETURNING s; ROLLBACK" |
                sed '/another version of the collation/,$d')"
    done
    found=$(findings)
    if [ "$is_restore" -eq 1 ]; then
        check 'a restore leaves no index to repair' '' "$(grep REINDEX "$DIR/findings")"
    fi
    [ -z "$found" ] || repair_all
}

# The nodes are children of this shell, so rand asks it for each change through a pair of pipes.
mkfifo "$DIR/request" "$DIR/reply"
exec 3<>"$DIR/request" 4<>"$DIR/reply"
(
    "$1/tests/sql/rand" --collations --no-reduce --seeds "${SEEDS:-1..2}" --statements 50 --url "$URLS" \
        --against "$AGAINST" --reopen "echo change >&3; read -r status <&4; exit \$status"
    echo $? >&3
) &
changes=0
while read -r request <&3 && [ "$request" = change ]; do
    change_icu 3>&- 4>&-
    echo "${failed:?}" >&4
done
round_is "rand --collations, with $changes changes of ICU" "$request"
check 'both kinds of change were made' 1 $((changes >= 2))
end_rounds
