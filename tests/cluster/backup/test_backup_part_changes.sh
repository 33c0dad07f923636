#!/bin/sh
# An incremental backup reads a shard in parts, whose bounds differ from those of earlier files.
. "$(dirname "$0")/../support/common.sh"
sum_of() { q "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
tablet() { eventually q "SELECT cairn_tablet_$1('big', '{$2}')"; }
MODES=${OPTIMIZATIONS:+$OPTIMIZATIONS,}backup_parallel_tablets=normal
use_ram_disk

# The second mode compares all keys with those of the backup.
for mode in normal off; do
    OPTIMIZATIONS=$MODES,backup_changes_only=$mode
    NODES=1 start_cluster "$1"
    BACKUP=$DIR/$mode
    q 'CREATE TABLE big (id int PRIMARY KEY, pad text);
        INSERT INTO big SELECT i, repeat(md5(i::text), 5) FROM generate_series(1, 9000) i'
    for key in 1000 2000 3000 5000 8000 9500; do tablet split $key; done
    ends 0 'whole as of' backup create "$BACKUP" --pace 100

    # These rows are before, at and after the bounds. The last round changes nothing.
    for round in 1:499 2:0 3:1 4:500; do
        tablet split "${round%:*}500"
        q "DELETE FROM big WHERE id % 500 = ${round#*:};
            UPDATE big SET pad = 'new' WHERE id % 500 = ${round#*:} + 2"
        ends 0 'changed rows' backup create "$BACKUP" --pace 100
        check 'only changes are stored' 1 "$(grep -c ' [0-9]\{1,2\} changed' "$DIR/said")"
        for file in "$BACKUP"/*.backup; do :; done
        check 'the format with parts' 5 "$(od -An -j8 -N1 -tu1 "$file" | tr -d ' ')"
    done

    ends 0 'every byte' backup verify "$BACKUP"
    ends 0 ': 8946 rows' restore "$BACKUP" --table big --as copy
    check 'the restored rows' "$(sum_of big)" "$(sum_of copy)"
    stop_cluster
    rm -r "$DIR/nodes"
done
end_rounds
