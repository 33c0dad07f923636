#!/bin/sh
# The archive says which cluster is the primary. The first primary has three nodes, which stop one
# after another. Sites 4 and 5 are its standbys, and site 6 is unrelated.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
start_cluster "$1"
state_of() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }
rows_of() { on "$1" 'SELECT n FROM t ORDER BY n' | xargs; }
has_problem() { on "$1" "SELECT cairn_status() #>> '{standby,problem}'" | grep -F "$2"; }
schedule() { at "$1" 0 'with-indexes=on' backup schedule "$DIR/$1/archive" --continuous --with-indexes --pace 100 --wait --marker-timeout "$2"; }

mkdir "$DIR/1" "$DIR/4" "$DIR/5" "$DIR/6"
for n in 4 5 6; do start_site $n; done
on 1 'CREATE TABLE t AS SELECT 1 AS n'
on 1 "ALTER SYSTEM SET revoked_certificates = '11,12'"
on 6 'CREATE TABLE t AS SELECT 60 AS n'
schedule 1 1min
schedule 6 1s
for n in 4 5; do at $n 0 'applied up to' standby follow "$DIR/1/archive" --wait; done

check "the standby has the primary's revocations" 11,12 "$(on 4 'SHOW revoked_certificates')"
on 4 "ALTER SYSTEM SET revoked_certificates = '11,12,13'"
on 1 "ALTER SYSTEM SET revoked_certificates = '12,14'"
eventually holds 4 "SELECT current_setting('revoked_certificates') = '11,12,13,14'"

# ---- an unrelated archive ----
at 4 5 'keeps its data and its earlier source' standby follow "$DIR/6/archive" --wait
check 'the standby is unchanged' "1 $DIR/1/archive" "$(rows_of 4) $(on 4 'SELECT source FROM cairn_stat_standby')"

# ---- a clean stop, and the return of the old primary ----
stop_node 1
sql_across_elections "$(node_url 3)" -c 'INSERT INTO t VALUES (2)'
stop_node 2
stop_node 3
at 4 0 'promoted to generation 2' standby promote
check 'the last commit was archived' '1 2' "$(rows_of 4)"
start_node 1
start_node 2
eventually holds 1 'SELECT true'
check 'the old primary refuses its first write' 'ERROR:  25006' "$(state_of 1 'INSERT INTO t VALUES (-1)')"

# ---- the second standby ----
eventually has_problem 5 "has replaced the standby's primary"
at 5 5 'has already been promoted' standby promote
at 5 5 'has already been promoted' standby promote --now
schedule 4 1min
at 5 0 'applied up to' standby follow "$DIR/4/archive" --wait
eventually holds 1 'SELECT demoted IS NOT NULL FROM cairn_stat_standby' # Node 3 is still down.
stop_node 1
stop_node 2

# ---- a promotion beside a running primary ----
on 4 'INSERT INTO t VALUES (3)'
at 5 0 'promoted to generation 3' standby promote
check 'the primary has handed over' '1 2 3 ERROR:  25006' "$(rows_of 5) $(state_of 4 'DELETE FROM t')"

schedule 5 1min
at 4 0 'applied up to' standby follow "$DIR/5/archive" --wait # It has no commit of its own.

# ---- a standby that cannot write the marker ----
mkdir -p "$DIR/5/archive/promoted/lock"
at 4 5 'the standby was not promoted' standby promote
check 'the primary goes on' '4 t' "$(on 5 'INSERT INTO t VALUES (4) RETURNING n') $(on 4 'SELECT pg_is_in_recovery()')"

# ---- a confirmed replacement, and a rehearsal ----
start_site 7
on 7 'CREATE DATABASE files'
on 7 'SELECT lo_create(0)' files >/dev/null
at 7 5 'it is a primary with relation "pg_largeobject"' standby follow "$DIR/1/archive"
on 7 'DROP DATABASE files'
at 7 0 'applied up to' standby follow "$DIR/1/archive" --wait
at 7 0 'applied up to' standby follow "$DIR/6/archive" --wait --replace
at 7 0 'promoted to generation 2' standby promote --detach
eventually holds 7 "SELECT cairn_status() #>> '{standby,declaration}' = '' IS NOT FALSE"
check 'a rehearsal leaves no marker' '' "$(find "$DIR/6/archive" -name promoted)"
check 'both clusters write' '61 62' "$(on 6 'UPDATE t SET n = n + 1 RETURNING n') $(on 7 'UPDATE t SET n = n + 2 RETURNING n')"

# ---- a start without the archive ----
stop_node 6
mv "$DIR/6" "$DIR/away"
start_site 6
check 'the primary opens after its timeout' 61 "$(on 6 'DELETE FROM t RETURNING n')"
at 6 3 'accepts writes although it cannot check' standby status
mv "$DIR/away" "$DIR/6"
eventually "$BUILD/cairnctl" standby status --url "$(node_http 6)"

# ---- an archive that answers, but whose markers cannot be read ----
stop_node 6
touch "$DIR/6/archive/promoted"
start_site 6
eventually has_problem 6 'delays commits, because it cannot check whether a standby was promoted: could not open'
is_closed() { # The statement waits for three times the marker timeout.
    sql "$(node_url 6)" -v VERBOSITY=sqlstate -c "SET statement_timeout = '3s'" -c 'INSERT INTO t VALUES (63)' 2>&1 | grep 57014
}
eventually is_closed
rm "$DIR/6/archive/promoted"
check 'it opens after a good look' 64 "$(on 6 'INSERT INTO t VALUES (64) RETURNING n')"
end_rounds
