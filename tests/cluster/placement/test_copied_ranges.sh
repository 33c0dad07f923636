#!/bin/sh
# Tables with moved tablets are resharded, and leave a tablespace that is then dropped.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
SETTINGS='tablet_size_max = 0' start_cluster "$1"
ROWS='SELECT i, i FROM generate_series(1, 100) i'
create() { q "CREATE TABLE $1 (id int PRIMARY KEY, n int UNIQUE) ${2:-}; INSERT INTO $1 $ROWS"; }
scatter() { # RELATION FIRST_GROUP: prints a statement that puts its halves into two groups
    echo "SELECT FROM cairn_tablet_split('$1', '{50}') s, cairn_tablet_move('$1', '{}', $2) a, cairn_tablet_move('$1', '{50}', $2 + 1) b"
}
groups_of() { q "SELECT count(DISTINCT group_id) FROM cairn_tablets WHERE relation = '$1'::regclass AND $2"; }

# ---- an old snapshot finds the conflicts in all groups of the source (resharding.md, T10) ----
create other
for key in 1 99; do
    create skew$key
    check_silent 'the source moves' q "$(scatter skew$key 2)"
    cat >"$DIR/meanwhile.sql" <<END
BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM other WHERE id = 1; UPDATE skew$key SET n = 0 WHERE id = $key; COMMIT;
ALTER TABLE skew$key SET (tablets = 2);
$(scatter skew$key 3);
END
    sql "$(node_url 2)" -v VERBOSITY=sqlstate >"$DIR/answers" 2>&1 <<END
BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM other WHERE id = 2;
\\! psql -XqAt '$(node_url 1)' -f '$DIR/meanwhile.sql'
SELECT n FROM skew$key WHERE id = $key; UPDATE other SET n = -n WHERE id = 1; COMMIT;
END
    check "write skew on key $key" "$key ERROR: 40001" "$(xargs <"$DIR/answers")"
done

# ---- tablespaces ----
for space in first second; do
    check_silent "tablespace $space" q "CREATE TABLESPACE $space LOCATION ''"
    create "in_$space" "TABLESPACE $space"
    check_silent 'its table moves' q "$(scatter "in_$space" 5); $(scatter "in_${space}_n_key" 6)"
    check 'into three groups' 3 "$(groups_of "in_$space" 'group_id > 4')"
    check_silent 'the table leaves' q "ALTER TABLE in_$space SET TABLESPACE pg_default"
    check_silent 'the tablespace is dropped' q "DROP TABLESPACE $space"
    check 'no tablet is left' 0 "$(groups_of "in_$space" 'group_id > 4')"
    check 'the rows' 5050 "$(q "SELECT sum(n) FROM in_$space" 3)"

    # The next tablespace gets the same groups only after the controller has noticed the drop.
    eventually grep -aq 'event=roster .*has been dropped' "$DIR"/nodes/*.log
done
ends 0 '"findings":[],"skipped":[]' check --json
end_rounds
