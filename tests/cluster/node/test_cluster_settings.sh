#!/bin/sh
# Checks ALTER SYSTEM on three nodes: its reach, precedence, privileges, errors and durability.
. tests/cluster/support/common.sh
export SETTINGS='lock_timeout = 61s'
start_cluster "$1"

ask() { # NODE STATEMENT...
    url=$(node_url "$1")
    shift
    printf '%s;\n' "$@" | sql -v VERBOSITY=sqlstate "$url" 2>&1 | paste -sd ' ' -
}
origin="SELECT setting, source FROM pg_settings WHERE name = 'lock_timeout'"

check 'the file' '61000|configuration file' "$(ask 2 "$origin")"
ask 1 "ALTER SYSTEM SET lock_timeout = '62s'" >/dev/null
for node in 1 2 3; do
    check "node $node has the value at once" '62000|cluster' "$(ask "$node" "$origin")"
done
check 'an open session follows' 63s "$(ask 2 "ALTER SYSTEM SET \"LOCK_timeout\" = '63s'" 'SHOW lock_timeout')"
check 'a session keeps its own value' '70000|session 64000|cluster' \
    "$(ask 2 "SET lock_timeout = '70s'" "ALTER SYSTEM SET lock_timeout = '64s'" "$origin" 'RESET lock_timeout' "$origin")"
for level in 'DATABASE cairn:database' 'ROLE cairn:user' 'ROLE cairn IN DATABASE cairn:database user'; do
    ask 1 "ALTER ${level%:*} SET lock_timeout = '65s'" >/dev/null
    check "ALTER ${level%:*}" "65000|${level#*:}" "$(ask 3 "$origin")"
done
check 'connection options' '66000|client' "$(PGOPTIONS='-c lock_timeout=66s' ask 3 "$origin")"
ask 1 'ALTER DATABASE cairn RESET ALL' 'ALTER ROLE cairn RESET ALL' 'ALTER ROLE cairn IN DATABASE cairn RESET ALL' >/dev/null

echo 'lock_timeout = 67s' >>"$DIR/settings"
kill -HUP "$(node_pid 2)"
eventually grep -q event=settings_loaded "$(node_store 2).log"
check 'a reload does not override the cluster' '64000|cluster' "$(ask 2 "$origin")"
check 'RESET returns to the file' '67000|configuration file' "$(ask 2 'ALTER SYSTEM RESET lock_timeout' "$origin")"
check 'RESET under the other name of a setting' 'none top' "$(ask 2 'ALTER SYSTEM SET pg_stat_statements.track = none' \
    'SHOW track_statements' 'ALTER SYSTEM RESET track_statements' 'SHOW track_statements')"

for case in 'nonsense = 1:42704' 'lock_timeout = soon:22023' "timezone = 'Mars/Base':22023" 'core_count = 2:0A000' \
    'server_version = 1:55P02' 'transaction_read_only = on:55P02' 'array_nulls = off:0A000'; do
    check "${case%:*}" "ERROR:  ${case#*:}" "$(ask 1 "ALTER SYSTEM SET ${case%:*}")"
done
check 'a setting without effect' 'WARNING:  01000 1GB' "$(ask 1 "ALTER SYSTEM SET work_mem = '1GB'" 'SHOW work_mem')"
check 'in a transaction' 'ERROR:  25001' "$(ask 1 BEGIN 'ALTER SYSTEM SET lock_timeout = 0')"
check 'a read-only default can be undone' 'on off' "$(ask 1 'ALTER SYSTEM SET default_transaction_read_only = on' \
    'SHOW transaction_read_only' 'ALTER SYSTEM SET default_transaction_read_only TO DEFAULT' 'SHOW transaction_read_only')"

ask 1 'CREATE ROLE helper' 'GRANT ALTER SYSTEM ON PARAMETER lock_timeout TO helper' >/dev/null
check 'with the privilege' 68s "$(ask 1 'SET ROLE helper' "ALTER SYSTEM SET lock_timeout = '68s'" 'SHOW lock_timeout')"
check 'without it' 'ERROR:  42501' "$(ask 1 'SET ROLE helper' 'ALTER SYSTEM SET log_user_data = on')"
check 'RESET ALL needs a superuser' 'ERROR:  42501' "$(ask 1 'SET ROLE helper' 'ALTER SYSTEM RESET ALL')"

stop_node 3
eventually sql "$(node_url 1)" -c "ALTER SYSTEM SET timezone = 'XYZ-3'" -c "ALTER SYSTEM SET app.region = 'north'" \
    -c "ALTER SYSTEM SET audit = 'role'" -c 'ALTER SYSTEM SET copy_rate_max = 1024'
start_node 3
eventually sql "$(node_url 3)" -c 'SELECT 1'
check 'a node that was down' '1970-01-01 03:00:00+03 north 1MB' \
    "$(ask 3 'SELECT to_timestamp(0)' 'SHOW app.region' 'SHOW copy_rate_max')"
eventually sql "$(node_url 1)" -c 'ALTER SYSTEM RESET ALL'
check 'RESET ALL keeps only the security settings' '0 role' \
    "$(ask 3 "SELECT count(*) FROM pg_settings WHERE source = 'cluster'" 'SHOW audit')"
end_rounds
