#!/bin/sh
# A cairnctl before 0.15 sends HURRY without an aim, and promotes once that is answered. The standby
# must take over from a running primary first, but only if the promotion can succeed.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=1000}"
use_ram_disk
NODES=1 start_cluster "$1"
start_site 4

# is_answered NUMBER BYTE sends one HURRY, whose limit repeats the octal BYTE.
is_answered() {
    printf 'B%s........' "$1" | tr . "\\$2" | sql "$(node_url 4)" -c 'CALL cairn_backup()' | grep -aq "$1"
}

on 1 'CREATE TABLE t (n int)'
at 1 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
at 4 0 'applied up to' standby follow "$DIR/east" --wait

eventually is_answered tooearly 001
check 'a promotion to an earlier time leaves no marker' '' "$(find "$DIR/east" -name promoted)"

on 1 'INSERT INTO t VALUES (1)'
eventually is_answered complete 377
check 'the primary has handed over' 't 1' "$(on 1 'SELECT pg_is_in_recovery()') $(on 4 'TABLE t')"
end_rounds
