#!/bin/sh
# Tests sequences and advisory locks in a tablespace. Its leaders serve them, and they behave as in
# pg_default, also while their table or database moves and when a leader dies.
. "$(dirname "$0")/../support/common.sh"
FIXED_LEADERS=1 SETTINGS='rebalance_delay = -1' OPTIMIZATIONS=sequence_delegate_values=8 start_cluster "$1"

on() { # NODE ARGUMENT...
    node=$1
    shift
    sql "$(node_url "$node")" "$@" 2>&1 | paste -sd ' ' -
}
next() { on "$1" -c "SELECT nextval('${2:-t_id_seq}')"; }
open_session() { # FD NODE
    mkfifo "$DIR/in"
    : >"$DIR/out$1"
    psql -X -q -A -t "$(node_url "$2")" <"$DIR/in" >>"$DIR/out$1" 2>&1 3>&- 4>&- &
    eval "exec $1>\"\$DIR/in\""
    rm "$DIR/in"
}
say() { # FD TEXT
    : >"$DIR/out$1"
    printf '%s\n\\echo .\n' "$2" >&"$1"
    eventually grep -q '^\.$' "$DIR/out$1"
    grep -v '^\.$' "$DIR/out$1"
}
is_free() { on "$1" -c "SELECT pg_try_advisory_xact_lock($2)"; }

on 1 -c "CREATE TABLESPACE a LOCATION ''" -c "CREATE TABLESPACE b LOCATION ''" \
    -c 'CREATE TABLE t (id bigserial PRIMARY KEY, v int) TABLESPACE a' >/dev/null

# ---- Sequences ----

check 'values are consecutive across nodes' '1 2 3' "$(next 1) $(next 2) $(next 3)"
check 'and across ranges' '200' "$(on 2 -c "SELECT max(nextval('t_id_seq')) FROM generate_series(4, 200)")"
check 'last_value is exact' '200|t' "$(on 3 -c 'SELECT last_value, is_called FROM t_id_seq')"
check 'setval takes effect on other nodes' '50 51' "$(on 1 -c "SELECT setval('t_id_seq', 50)") $(next 2)"
on 3 -c 'ALTER SEQUENCE t_id_seq INCREMENT 10' >/dev/null
check 'ALTER SEQUENCE continues without a gap' 61 "$(next 1)"
on 3 -c 'BEGIN; ALTER SEQUENCE t_id_seq RESTART 5; ROLLBACK' >/dev/null
check 'so does one that is rolled back' 71 "$(next 2)"
on 2 -c 'ALTER SEQUENCE t_id_seq INCREMENT 1' -c 'TRUNCATE t RESTART IDENTITY' >/dev/null
check 'RESTART IDENTITY takes effect' 1 "$(next 3)"
on 1 -c 'ALTER TABLE t SET TABLESPACE b' >/dev/null
check 'a move to another tablespace leaves no gap' 2 "$(next 2)"
on 1 -c 'CREATE SEQUENCE short MAXVALUE 3 OWNED BY t.v' -c 'CREATE SEQUENCE ring MAXVALUE 2 CYCLE OWNED BY t.v' >/dev/null
check 'a sequence ends at its limit' '1 2 3 ERROR:  nextval: reached maximum value of sequence "short" (3)' \
    "$(next 1 short) $(next 2 short) $(next 3 short) $(next 1 short)"
check 'or starts again' '1 2 1 2' "$(next 1 ring) $(next 2 ring) $(next 3 ring) $(next 1 ring)"

draw() { # NODE
    while [ ! -e "$DIR/stop" ]; do
        seq 40 | sed "s/.*/SELECT nextval('t_id_seq');/" | sql "$(node_url "$1")" 2>>"$DIR/errors"
        sleep 0.05
    done >"$DIR/drawn$1"
}
drawers=
for n in 1 2 3; do
    draw $n &
    drawers="$drawers $!"
done
for tablespace in a pg_default b; do on 1 -c "ALTER TABLE t SET TABLESPACE $tablespace" >/dev/null; done
touch "$DIR/stop"
for drawer in $drawers; do wait "$drawer"; done
check 'nextval does not fail during moves' '' "$(cat "$DIR/errors")"
check 'and repeats no value' '' "$(sort "$DIR"/drawn? | uniq -d)"

check 'a sequence that serves several tablespaces is reported' 1 "$(on 1 \
    -c 'CREATE TABLE p (id bigserial, region text) PARTITION BY LIST (region)' \
    -c "CREATE TABLE p_a PARTITION OF p FOR VALUES IN ('a') TABLESPACE a" | grep -c 'sequence "p_id_seq".*CACHE')"
check 'unless it has a cache' '' "$(on 1 -c 'ALTER SEQUENCE p_id_seq CACHE 100' \
    -c "CREATE TABLE p_b PARTITION OF p FOR VALUES IN ('b') TABLESPACE b")"
on 1 -c 'DROP TABLE p' >/dev/null

# ---- Advisory locks ----

open_session 3 2
say 3 'SELECT pg_advisory_lock(7);' >/dev/null
check 'a move reports the locks that stay' 1 \
    "$(on 1 -c 'ALTER DATABASE cairn SET TABLESPACE a' | grep -c 'advisory locks')"
check 'such a lock still excludes others' 'f f t' "$(is_free 1 7) $(is_free 3 7) $(is_free 3 8)"
say 3 'SELECT pg_advisory_lock(9), pg_advisory_unlock(7);' >/dev/null
check 'the move can be completed' '' "$(on 1 -c 'ALTER DATABASE cairn SET TABLESPACE a')"
check 'a lock that was taken in between has moved' 'f f t' "$(is_free 1 9) $(is_free 3 9) $(is_free 3 7)"
say 3 'BEGIN; SELECT pg_advisory_xact_lock(5); INSERT INTO t (v) SELECT generate_series(1, 3);' >/dev/null
check 'a transaction holds its lock' f "$(is_free 1 5)"
check 'until it commits' ' t 3' "$(say 3 'COMMIT;') $(is_free 1 5) $(on 3 -c 'SELECT count(*) FROM t')"
on 1 -c 'CREATE TABLE near (id int PRIMARY KEY)' >/dev/null
check 'a large transaction can hold one too' ' 60000' "$(on 3 -c "SELECT pg_advisory_xact_lock(5);
    INSERT INTO near SELECT generate_series(1, 60000); UPDATE near SET id = -id; SELECT count(*) FROM near")"

# ---- The death of a leader ----

# The first group of tablespace a follows the four groups of a new cluster.
find_home() {
    for victim in 1 2 3; do
        curl -s --noproxy '*' "http://$(node_http $victim)/metrics" | grep -q '^cairn_group_leads{group="5"} 1' && return
    done
    return 1
}
exec 3>&-
eventually find_home
survivor=$((victim % 3 + 1))
other=$((survivor % 3 + 1))
open_session 4 $survivor
on $survivor -c 'CREATE SEQUENCE free' >/dev/null
before=$(next $survivor free)
say 4 'SELECT pg_advisory_lock(11);' >/dev/null
kill_node "$victim"
check 'a new leader continues above all values' t "$(on $other -c "SELECT nextval('free') > $before")"
check 'a session lock survives' f "$(is_free $other 11)"
check 'and is released' 't t' "$(say 4 'SELECT pg_advisory_unlock(11);') $(is_free $other 11)"
exec 4>&-
end_rounds
