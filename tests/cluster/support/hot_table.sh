# shellcheck shell=sh
# hot_table.sh makes a table exceed a low tablet_load_max, so that the cluster hashes it.

# The volatile function makes each read go to the leader, although nobody writes the table.
read_often() { # TABLE CONDITION
    for reader in 1 2 3; do
        yes "SELECT random() FROM $1 WHERE $2;" | head -n 100 | sql "$(node_url $reader)" >/dev/null
    done
}
