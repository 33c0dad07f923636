#!/bin/sh
# starvation.sh BUILD_DIR: a large COPY and a long migration on three nodes that are starved of CPU.
#
# Busy processes run beside the cluster. The COPY loads an existing table. The migration runs in one transaction under an
# advisory lock, as migration tools do, and then once more with a transaction for each step. The script prints the duration and
# the number of elections of each part. It fails if a statement fails or a row is missing.
#
# ROWS=5000000 STEPS=400 BUSY=8 (for each core) LIMIT_S=3600 (for the whole run)
# CGROUP=/sys/fs/cgroup/cpu runs everything in a new control group below that directory, which protects the rest of the machine.
set -u
if [ -n "${CGROUP:-}" ]; then
    group=$CGROUP/cairn-starvation-$$
    mkdir "$group" || exit 1
    trap : INT TERM
    # shellcheck disable=SC2016
    CGROUP='' sh -c 'echo $$ >"$1/cgroup.procs" && exec "$2" "$3"' sh "$group" "$0" "$1"
    status=$?
    for _ in $(seq 50); do
        rmdir "$group" 2>/dev/null && exit $status
        sleep 0.2
    done
    rmdir "$group"
    exit 1
fi
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../cluster/support/common.sh"
: "${ROWS:=5000000}" "${STEPS:=400}" "${BUSY:=8}" "${LIMIT_S:=3600}"
start_cluster "$1"
ends_at=$(($(date +%s) + LIMIT_S))
seq "$ROWS" | awk '{ print $1 "\t" $1 % 1000 "\tcustomer " $1 " ordered something that takes some words to describe" }' >"$DIR/rows"
sql "$(node_url 1)" -c 'CREATE TABLE loaded (id bigint PRIMARY KEY, kind int, note text)' -c 'CREATE INDEX ON loaded (kind)' || exit 1

migration() { # PREFIX
    echo 'SELECT pg_advisory_lock(1) \gset'
    seq 0 $((STEPS - 1)) | awk -v prefix="$1" '{
        t = prefix int($1 / 5); step = $1 % 5
        if (step == 0) print "CREATE TABLE " t " (id int PRIMARY KEY, name text);"
        if (step == 1) print "INSERT INTO " t " SELECT i, md5(i::text) FROM generate_series(1, 200) i;"
        if (step == 2) print "ALTER TABLE " t " ADD COLUMN amount int DEFAULT 0;"
        if (step == 3) print "CREATE INDEX ON " t " (name);"
        if (step == 4) print "CREATE VIEW " t "_view AS SELECT id, amount FROM " t ";"
    }'
}
elections() { cat "$DIR"/nodes/*.log | grep -c 'event=group_leads'; }
part() { # NAME NODE PSQL_ARGUMENT...
    name=$1 url=$(node_url "$2") began=$(date +%s) before=$(elections)
    shift 2
    timeout $((ends_at > began ? ends_at - began : 1)) psql -X -q -A -t -v ON_ERROR_STOP=1 -v VERBOSITY=verbose "$url" "$@"
    result=$?
    check "$name: exit status" 0 $result
    echo "$name: $(($(date +%s) - began)) s, $(($(elections) - before)) elections"
}

migration whole >"$DIR/whole.sql"
migration steps >"$DIR/steps.sql"
for _ in $(seq $((BUSY * $(nproc)))); do
    timeout "$LIMIT_S" sh -c 'while :; do :; done' &
    STARTED="$STARTED $!"
done
part "COPY of $ROWS rows" 1 -c "\\copy loaded FROM '$DIR/rows'"
part "$STEPS steps in one transaction" 2 -1 -f "$DIR/whole.sql"
part "$STEPS steps, one transaction each" 3 -f "$DIR/steps.sql"
# shellcheck disable=SC2086
kill $STARTED 2>/dev/null
check 'rows loaded' "$ROWS" "$(sql "$(node_url 2)" -c 'SELECT count(*) FROM loaded')"
end_rounds
