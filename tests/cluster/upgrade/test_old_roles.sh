#!/bin/sh
# A role that got CREATEROLE under cluster version 15 keeps managing the ordinary roles that exist at
# the finalization, and no others.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store format11
NODES=1 start_cluster "$1"
gives() {
    check "$2" "${1:+$1 }ok" "$(printf '%s;\n' "$2" "SELECT 'ok'" |
        psql -XAtq -v VERBOSITY=sqlstate "$(node_url 1)" 2>&1 | paste -sd ' ' -)"
}
denied='ERROR:  42501'

gives '' 'CREATE ROLE manager CREATEROLE; CREATE ROLE rival CREATEROLE; CREATE ROLE deputy IN ROLE manager;
    CREATE ROLE limited CREATEROLE; ALTER ROLE limited SET postgresql_version = 18;
    CREATE ROLE team; CREATE ROLE clerk IN ROLE team; CREATE ROLE joined ROLE manager; CREATE ROLE spare;
    CREATE ROLE analyst IN ROLE pg_read_all_data; CREATE ROLE heir IN ROLE cairn; CREATE ROLE seer BYPASSRLS;
    SET ROLE manager; CREATE ROLE made'
check_rights() {
    for role in team clerk joined made; do
        gives '' "SET ROLE manager; BEGIN; ALTER ROLE $role PASSWORD 'new'; GRANT $role TO spare; DROP ROLE $role; ROLLBACK"
        gives "$denied" "SET ROLE limited; ALTER ROLE $role LOGIN"
    done
    for role in rival deputy analyst heir seer "$@"; do
        gives "$denied $denied" "SET ROLE manager; ALTER ROLE $role PASSWORD 'new'; GRANT $role TO spare"
    done
    gives "$denied" 'SET ROLE manager; GRANT pg_read_all_data TO manager'
    gives 'f|f|t' "SELECT pg_has_role('manager', 'team', 'MEMBER'), pg_has_role('manager', 'team', 'SET'),
        pg_has_role('manager', 'joined', 'USAGE')"
}
options="SELECT count(*) FROM pg_auth_members WHERE admin_option AND member = 'manager'::regrole
    AND roleid::regrole::text IN ('team', 'clerk', 'joined', 'spare', 'made')"
check_rights
gives "$denied" 'SET ROLE limited; ALTER ROLE limited RESET ALL'
gives 0 "$options"

stop_cluster
cp -a "$DIR/nodes" "$DIR/before"
NODES=1 start_cluster "$1"
# A role that follows the finalization at once is already out of reach.
gives 't 5' "SELECT cairn_upgrade_finalize() IS NOT NULL; CREATE ROLE later; $options"
check_rights later
gives t "BEGIN; GRANT team TO manager; SELECT pg_has_role('manager', 'team', 'USAGE'); ROLLBACK"
gives 'ERROR:  0LP01' 'GRANT manager TO clerk'
gives "$denied" 'REVOKE clerk FROM manager; CREATE ROLE last; SET ROLE manager; ALTER ROLE clerk LOGIN'

# The options also appear if no role changes.
stop_cluster
rm -rf "$DIR/nodes" && mv "$DIR/before" "$DIR/nodes"
NODES=1 start_cluster "$1"
gives t 'SELECT cairn_upgrade_finalize() IS NOT NULL'
has_options() { [ "$(q "$options")" = 5 ]; }
eventually has_options
check_rights
end_rounds
