#!/bin/sh
# A session whose role was dropped never gets the name of another role: not that of a function's
# owner, and not that of the session whose statement a proxy ran before.
export OPTIMIZATIONS=run_at_leader=eager,run_at_leader_local_runs=eager,run_at_leader_round_trips=eager
export SETTINGS='leader_follows_workload = off'
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE ROLE stays;
CREATE TABLE visit (id int PRIMARY KEY, n int);
INSERT INTO visit VALUES (1, 0), (2, 0);
GRANT ALL ON visit TO public;
CREATE FUNCTION definer() RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN 1; END';
CREATE FUNCTION who(what text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    UPDATE visit SET n = n + 1 WHERE id = 1;
    UPDATE visit SET n = n + 1 WHERE id = 2;
    IF what = 'current' THEN RETURN current_user; END IF;
    IF what = 'session' THEN RETURN session_user; END IF;
    RETURN current_setting(what);
END $$;
SQL
node=$(($(leader_of visit) % 3 + 1))
URL=$(node_url "$node")
export URL

# after_drop STATEMENT prints the distinct results in a session that alternates with another one.
after_drop() {
    {
        printf '%s\n' 'CREATE ROLE leaves; SET SESSION AUTHORIZATION leaves;' '\! psql -Xq "$URL" -c "DROP ROLE leaves"'
        for _ in 1 2 3 4; do
            printf '\\! psql -Xq "$URL" -o /dev/null -c "SET SESSION AUTHORIZATION stays" -c "%s"\n%s;\n' "$1" "$1"
        done
    } | psql -XqAt -v VERBOSITY=sqlstate "$URL" 2>&1 | sort -u
}
check current_user 'ERROR:  42704' "$(after_drop "SELECT who('current')")"
check session_user 'ERROR:  42704' "$(after_drop "SELECT who('session')")"
check session_authorization leaves "$(after_drop "SELECT who('session_authorization')")"
check 'after SECURITY DEFINER' 'ERROR:  42704' "$(after_drop 'SELECT definer(), current_user')"
check 'statements were forwarded' 1 \
    "$(curl -s "http://$(node_http "$node")/metrics" | grep -c '^[a-z_]*sql_statements_forwarded.* [1-9][0-9]*$')"
end_rounds
