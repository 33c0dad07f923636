#!/bin/sh
# Counts the bytes that the node and cairnctl read for an incremental backup, also after the
# tombstones are gone and after a restart. Then restores the rows, the settings and the login rules.
# ROWS sets the size of the table, whose rows have 256 bytes.
. "$(dirname "$0")/../support/common.sh"
: "${ROWS:=60000}"
NODES=1 start_cluster "$1"
BAK=$DIR/backup
sums() { q "SELECT count(*), sum(hashtext(id || pad)) FROM big UNION ALL SELECT count(*), sum(id) FROM many ORDER BY 1"; }
# The count of this shell includes its children that have ended.
bytes_read() { awk '/^rchar/ { n += $2 } END { printf "%.0f\n", n }' "/proc/$(node_pid 1)/io" "/proc/$$/io"; }
measure() { # WHAT ROWS
    before=$(bytes_read)
    ends 0 " $2 changed rows" backup create "$BAK" --pace 100
    bytes=$(($(bytes_read) - before))
    echo "$1: read $bytes bytes, of $size in the full backup"
    # A small table cannot stay below a hundredth, because programs and blocks are read whole.
    check "$1: under 1 % or 1 MB" 1 $((bytes < size / 100 || bytes < 1000000))
}
has_no_dead_rows() {
    q "VACUUM FULL $1" && [ "$(q "SELECT n_dead_tup FROM pg_stat_user_tables WHERE relname = '$1'")" = 0 ]
}

q "CREATE TABLE big (id int PRIMARY KEY, pad text) WITH (tablets = 3);
   INSERT INTO big SELECT i, encode(sha512(int4send(i)) || sha512(int8send(i)), 'hex') FROM generate_series(1, $ROWS) i"
q "CREATE TABLE many (id int PRIMARY KEY); INSERT INTO many SELECT generate_series(1, 10000)"
q "VACUUM big"
ends 0 'whole as of' backup create "$BAK" --pace 100
size=$(cat "$BAK"/*.backup | wc -c)
q "UPDATE big SET pad = 'new' WHERE id = 77"
measure 'one update' 1
q "DELETE FROM big WHERE id = 78"
measure 'one deletion' 1

# The table `many` loses more rows than a tablet remembers, so its keys are compared.
q "DELETE FROM big WHERE id IN (1, 500, $ROWS); DELETE FROM many WHERE id % 2 = 0"
eventually has_no_dead_rows many
eventually has_no_dead_rows big
q "INSERT INTO big VALUES (500, 'again')"
stop_node 1
start_node 1
eventually q "SELECT count(*) FROM many"
measure 'deletions, a compaction and a restart' 5003
SUMS=$(sums)

RULES='host all clerk all reject
host all visitor all ldap ldapserver=127.0.0.1 ldapprefix=cn= map=corp
host all all all trust
local all all trust'
for setting in "statement_timeout = '77min'" "lock_timeout = '77s'" "login_maps = 'corp group:guests visitor'" \
    "login_rules = '$RULES'" "backup_schedule = 'to=$DIR/scheduled pace=100'" "revoked_certificates = '12345'"; do
    check_silent "$setting" q "ALTER SYSTEM SET $setting"
done
ends 0 'whole as of' backup create "$BAK"
VISITORS='host all ann,bob all ldap ldapurl="ldap://127.0.0.1/o=a,c=b" ldapbinddn=cn=r'
SOCKET_RULES="local all all trust
$VISITORS \"ldapbindpasswd=a hush\" # ldapbindpasswd=hush"
check 'rules for the socket only' '' "$(sql -h "$(node_store 1)" -p "$PORT" -U cairn -c "ALTER SYSTEM SET login_rules = '$SOCKET_RULES'" 2>&1)"
sql -h "$(node_store 1)" -p "$PORT" -U cairn -c 'ALTER SYSTEM SET default_transaction_read_only = on' \
    -c 'SET default_transaction_read_only = off' -c "ALTER SYSTEM SET backup_schedule = 'to=$DIR/strict pace=100'"
has_strict_backup() { "$BUILD/cairnctl" backup ls "$DIR/strict"; }
eventually has_strict_backup

new_cluster() {
    stop_cluster
    check "no node has failed" "" "$(fault_reports)"
    rm -r "$DIR/nodes"
    NODES=1 start_cluster "$BUILD"
}
new_cluster
q "ALTER SYSTEM SET lock_timeout = '5s'"
q "ALTER SYSTEM SET revoked_certificates = '678'"
ends 0 'setting "backup_schedule" was not restored' restore "$BAK"
check 'the rows' "$SUMS" "$(sums)"
check 'the settings' "77min|5s|" "$(q "SELECT current_setting('statement_timeout'), current_setting('lock_timeout'),
    cairn_status() #>> '{backup,schedule}'")"
check 'the revocations of both clusters' 678,12345 "$(q 'SHOW revoked_certificates')"
ends 0 'visitor all ldap map=corp ldapserver=127.0.0.1 ldapprefix=cn=' rules show
ends 0 'corp group:guests visitor' maps show
new_cluster
q "ALTER SYSTEM SET login_rules = 'host all all all trust'"
ends 5 '  - the setting login_rules, because this cluster has another value' restore "$DIR/strict"
q 'ALTER SYSTEM RESET login_rules'
ends 0 'restored as of' restore "$DIR/strict"
check 'the rules apply to the restoring client too' 1 "$(q 'SELECT' | grep -c -m 1 'FATAL')"
check_silent 'the cluster accepts writes' sql -h "$(node_store 1)" -p "$PORT" -U cairn -c 'DROP TABLE many'
new_cluster
ends 5 '  - the setting login_rules, because --no-settings' restore "$BAK" --no-settings
ends 0 'restored as of' restore "$BAK" --no-settings --accept-loss
check 'no setting has come back' 0 "$(q 'SHOW statement_timeout')"
end_rounds
