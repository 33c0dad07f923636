#!/bin/sh
# Restores the stored backups of formats 3 to 6 (backups/README.md).
. "$(dirname "$0")/../support/common.sh"
HERE=$(dirname "$0")/backups
NODES=1 start_cluster "$1"
LAST_MOMENT='2026-12-29 01:40:01.837506+00'

cp -r "$HERE/format-3" "$DIR/longer"
tar -xzf "$HERE/format-3-summary.tar.gz" -C "$DIR/longer"
ends 0 'every byte of 128 files' backup verify "$DIR/longer"
ends 0 'restored as of' restore "$DIR/longer"
check 'the objects and rows' "$(cat "$HERE/format-1.out")" "$(sql "$(node_url 1)" -f "$HERE/look.sql" 2>&1)"
check 'the settings' 77s "$(q 'SHOW lock_timeout')"

ends 0 "\"before\":\"$LAST_MOMENT\",\"change\":\"dropped\"" backup ls "$HERE/format-3" --json
ends 0 ': 200 rows' restore "$HERE/format-3" --table long --as whole --as-of '2026-12-29 01:39:57.407604+00'
check 'a table in segments' '20100|2000000' "$(q 'SELECT sum(id), sum(length(pad)) FROM whole')"
ends 0 ': 100 rows' restore "$HERE/format-3" --table long --as-of "$LAST_MOMENT"
check 'a dropped table' '10000|1000000' "$(q 'SELECT sum(id), sum(length(pad)) FROM long')"
printf harm | dd of="$DIR/longer/0000000005.backup" bs=1 seek=40 conv=notrunc 2>/dev/null
ends 5 '0000000005.backup is corrupt' restore "$DIR/longer" --table long --as damaged --as-of '2026-12-29 01:39:57.407604+00'

stop_cluster
rm -r "$DIR/nodes"
NODES=1 start_cluster "$1"
ends 0 'restored as of' restore "$HERE/format-3" --as-of '2026-12-29 01:39:45+00'
check 'settings come back from before cluster version 13' 77s "$(q 'SHOW lock_timeout')"

for format in 4 5 6; do
    stop_cluster
    rm -r "$DIR/nodes"
    NODES=1 start_cluster "$1"
    ends 0 'every byte' backup verify "$HERE/format-$format"
    ends 0 'restored as of' restore "$HERE/format-$format"
    check "the objects and rows of format $format" "$(cat "$HERE/format-1.out")" "$(sql "$(node_url 1)" -f "$HERE/look.sql" 2>&1)"
done

# ---- A copy without one of its data files is neither listed as intact nor continued. ----
cp -r "$HERE/format-6" "$DIR/copy"
file=data-cde70fc608045ff1
ends 0 'restorable as of' backup ls "$DIR/copy"
truncate -s 100 "$DIR/copy/$file"
ends 5 "$file is corrupt" backup ls "$DIR/copy"
rm "$DIR/copy/$file"
ends 5 "$file is missing" backup ls "$DIR/copy"
ends 5 "$file is missing" backup create "$DIR/copy"
end_rounds
