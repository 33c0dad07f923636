#!/bin/sh
# A transaction that an earlier release has prepared has no image. The first backup after the
# finalization stores one, and COMMIT PREPARED deletes it.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
. "$(dirname "$0")/../support/prepared.sh"
. "$(dirname "$0")/../support/stores.sh"
use_ram_disk
unpack_store journal
NODES=1 start_cluster "$1"
body_at() { on "$1" "SELECT body = 'prepared' FROM item WHERE id = 1"; }

at 1 0 'whole as of' backup create "$DIR/manual" --pace 100
at 1 0 'is finalized' upgrade finalize --wait
at 1 0 'as of' backup create "$DIR/manual" --pace 100
start_site 4
at 4 0 'restored as of' restore "$DIR/manual"
check 'the restored transaction' 'late|f' "$(names_at 4)|$(body_at 4)"
check 'its commit' t "$(on 4 "COMMIT PREPARED 'late'" && body_at 4)"
at 4 0 '' check

on 1 "COMMIT PREPARED 'late'"
at 1 0 'as of' backup create "$DIR/manual" --pace 100
start_site 5
at 5 0 'restored as of' restore "$DIR/manual"
check 'it does not return' '|t' "$(names_at 5)|$(body_at 5)"
end_rounds
