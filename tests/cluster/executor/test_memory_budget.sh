#!/bin/sh
# A node that is short of memory spills, refuses and cancels, and an administrator can free it again.
. "$(dirname "$0")/../support/common.sh"
ldd "$1/cairnd" | grep -q jemalloc || skip 'the resident memory is measured only with jemalloc'
export NODES=1
export SETTINGS='process_mem_limit = 128MB'
use_ram_disk
start_cluster "$1"
url=$(node_url 1)
q() { sql "$url" -c "$1" 2>&1; }
# Runs the statements of the input in one session, and prints the first error.
first_error() { psql -XqAt -v ON_ERROR_STOP=1 -v VERBOSITY=sqlstate "$url" 2>&1 | grep -Eo -m 1 '(ERROR|FATAL): .*'; }
is_small() { [ "$(q "SELECT bytes < 8e6 FROM cairn_memory WHERE account = '$1'")" = t ]; }
q 'CREATE TABLE t (id int PRIMARY KEY, body text); CREATE ROLE app; CREATE SCHEMA many'

check 'the view needs a privilege' 'ERROR:  42501' "$(echo 'SET ROLE app; TABLE cairn_memory' | first_error)"

check 'prepared transactions are bounded' 'ERROR:  53200' "$(seq 60 | sed "s/.*/BEGIN; INSERT INTO t \
    SELECT & * 1000 + g, repeat('x', 1000) FROM generate_series(1, 900) g; PREPARE TRANSACTION 'p&';/" | first_error)"
check_silent 'other transactions still write' q "INSERT INTO t SELECT -g, repeat('x', 1000) FROM generate_series(1, 900) g"
check 'prepared transactions can end' '' \
    "$(q "SELECT format('ROLLBACK PREPARED %L;', gid) FROM pg_prepared_xacts" | first_error)"
eventually is_small locks

# The session is idle between its statements, and each of them is small.
hog() {
    echo 'BEGIN;'
    seq 400 | sed "s/.*/SAVEPOINT s; \
        SELECT count(set_config('hog.v' || g, repeat('x', 4000), false)) FROM generate_series(1, 240) g;/"
}
hog | psql -Xq -v ON_ERROR_STOP=1 "$url" >/dev/null 2>&1 && hog_result=finished || hog_result=stopped
check 'the last defense stops a session that nothing refuses' stopped "$hog_result"
eventually is_small connections

check 'tablets count before their commit' 'ERROR:  53200' "$({ echo 'BEGIN;' && seq 400 |
    sed 's/.*/CREATE TABLE w& (id int PRIMARY KEY) WITH (tablets = 256);/'; } | first_error)"
eventually is_small tablets

check 'definitions are bounded' 'ERROR:  53200' "$(seq 1000 | sed "s/.*/SELECT format('CREATE FUNCTION \
    many.f&() RETURNS int LANGUAGE sql AS %L', 'SELECT 1 --' || repeat('x', 200000)) \\\\gexec/" | first_error)"

# With less memory, the definitions alone keep the node where it cancels statements.
restart() { stop_node 1 && start_node 1 -c "process_mem_limit=$1"; }
restart 76MB
eventually sql "$url" -c 'DROP FUNCTION IF EXISTS many.f1'
# The node may end the idle session afterwards, which psql reports as a notice.
check 'DROP is not canceled' 'DROP FUNCTION' \
    "$(psql -X "$url" -c "DROP FUNCTION $(seq -s , -f many.f%g 2 40)" || echo "exit status $?")"
restart 128MB
eventually sql "$url" -c 'SELECT 1'
check 'DROP works' '' "$(echo 'DROP SCHEMA many CASCADE' | first_error)"
eventually sql "$url" -c 'CREATE TABLE again (id int)'
stop_cluster

generate() {
    tests/bench/memory/generate.py "$BUILD" "$(free_port 1)" --rounds 1 --round-seconds 3 "$@" >"$DIR/generated" 2>&1 ||
        cat "$DIR/generated"
}
check 'generated writers' '' "$(generate --seed 7 --value-size 1000 --loads open_writers temporary_tables)"
check 'generated readers' '' "$(generate --seed 2 --value-size 100000 --loads paused_readers searches cursors)"
check 'generated commits of captured changes' '' \
    "$(generate --seed 117 --value-size 100000 --loads replaced_keys replication_slots)"
end_rounds
