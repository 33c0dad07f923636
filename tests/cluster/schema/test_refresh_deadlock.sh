#!/bin/sh
# The rebuild of an outdated index closes a cycle with a waiting reader again and again. The reader
# never becomes the victim, at whatever moment it checks for a deadlock.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"

define() { echo "CREATE OR REPLACE FUNCTION k(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1';"; }
check_silent 'the tables are created' q "$(define i) CREATE TABLE gate (i int);
    CREATE TABLE t (i int PRIMARY KEY); CREATE INDEX ON t (k(i)); INSERT INTO t VALUES (1)"

# Polls until the gate has a lock that meets the condition. A reader can still pass a lock that is
# only requested.
await_lock() {
    echo "DO 'BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = ''gate''::regclass AND $1)
        LOOP PERFORM pg_sleep(0.01); END LOOP; END';"
}

for ms in $(seq 120 179); do
    q "BEGIN; LOCK gate; $(await_lock 'NOT granted') SET lock_timeout = 250; $(define 'i + 1') ROLLBACK" >"$DIR/owner" &
    check "the reader that checks after $ms ms finishes" 1 \
        "$(q "$(await_lock granted) SET deadlock_timeout = $ms; TABLE t; TABLE gate" 2)"
    wait $!
    check 'the rebuild gives way' 1 "$(grep -c 'another transaction uses its table' "$DIR/owner")"
done
end_rounds
