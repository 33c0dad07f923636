#!/bin/bash
# The image's --init-command. It restores a backup if one is named, creates the roles and the database
# that the environment declares, and runs the files in /docker-entrypoint-initdb.d. After a failure, the
# next start continues with the file that failed. As in the PostgreSQL image, -u is not set, because
# users' scripts run in this shell.
set -eo pipefail
export CAIRN_IN_INIT=1 PGHOST
FINISHED=$CAIRN_STORE/init-finished

note() { echo "cairn-init: $*" >&2; }
fail() { note "$*" && exit 1; }

# Sets the variable NAME from the file that NAME_FILE names.
read_variable() {
    local file=${1}_FILE
    [ -n "${!file}" ] || return 0
    [ -z "${!1}" ] || fail "both $1 and $file are set; use only one"
    [ -r "${!file}" ] || fail "user $(id -u) cannot read ${!file}, which $file names"
    export "$1=$(<"${!file}")"
    [ -n "${!1}" ] || fail "${!file}, which $file names, is empty"
}

# Scripts that were written for the PostgreSQL image call this function by this name.
docker_process_sql() { psql -X -w -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" "$@"; }
run_as_cairn() { PGOPTIONS='-c cairn.tool_session=administrative' psql -X -w -q -v ON_ERROR_STOP=1 -U cairn -d cairn "$@"; }

create_role() {
    run_as_cairn -v name="$1" <<'END'
SELECT format('CREATE ROLE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'name') \gexec
END
}

# allow_login NAME PASSWORD. The password stays out of the command line.
allow_login() {
    PASSWORD=$2 run_as_cairn -v name="$1" <<'END'
\getenv password PASSWORD
SELECT format('ALTER ROLE %I LOGIN PASSWORD %L', :'name', nullif(:'password', '')) \gexec
END
}

declare_objects() {
    create_role "$POSTGRES_USER"
    run_as_cairn -v name="$POSTGRES_USER" -v db="$POSTGRES_DB" <<'END'
ALTER ROLE :"name" SUPERUSER;
SELECT DISTINCT format('CREATE DATABASE %I OWNER %I', db, :'name') FROM (VALUES (:'db'), ('postgres')) wanted (db)
WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = db) \gexec
END
    # cairn-defaults may replace the databases, so it never runs after a restore, a script or a user's login.
    if [ ! -e "$FINISHED" ]; then
        cairn-defaults "$POSTGRES_DB"
        touch "$FINISHED"
        sync "$FINISHED" "$CAIRN_STORE"
    fi
    allow_login "$POSTGRES_USER" "$POSTGRES_PASSWORD"

    if [ -n "$CAIRN_MONITOR_PASSWORD" ]; then
        create_role monitor
        allow_login monitor "$CAIRN_MONITOR_PASSWORD"
        run_as_cairn -c 'GRANT pg_monitor TO monitor'
    fi
    [ -z "$POSTGRES_HOST_AUTH_METHOD" ] || run_as_cairn -v rules="local all all peer-or-scram
host all cairn samehost peer-or-scram
host all all all $POSTGRES_HOST_AUTH_METHOD" <<<"ALTER SYSTEM SET login_rules = :'rules'"
}

restore() {
    local accepts=()
    [ "$CAIRN_RESTORE_ACCEPT_LOSS" != true ] || accepts=(--accept-loss)
    cairnctl restore "$1" ${CAIRN_RESTORE_AS_OF:+--as-of "$CAIRN_RESTORE_AS_OF"} \
        ${CAIRN_RESTORE_KEY:+--key "$CAIRN_RESTORE_KEY"} "${accepts[@]}"
}

# The variables that a script sets reach the later scripts, but its `set -u` or `set +e` must not.
source_file() {
    # shellcheck disable=SC1090
    . "$1"
    set +u -eo pipefail
}

list_configuration_files() { ls -d "${PGDATA:-/var/lib/postgresql/data}"/{postgresql,pg_hba,pg_ident}.conf 2>/dev/null || true; }

# Scripts for the PostgreSQL image often append to these files. One that a script has created is removed,
# so that the corrected script can run.
refuse_configuration_files() {
    local created
    mapfile -t created < <(list_configuration_files | grep -vxF -e "$CONFIGURATION_FILES")
    [ ${#created[@]} -gt 0 ] || return 0
    rm "${created[@]}"
    fail "$INIT_FILE wrote ${created[*]}, which Cairn does not read. Use ALTER SYSTEM for settings and login rules."
}

run_file() {
    case $1 in
    *.sh) if [ -x "$1" ]; then "$1"; else source_file "$1"; fi ;;
    *.sql) docker_process_sql -f "$1" ;;
    *.sql.gz) gunzip -c "$1" | docker_process_sql ;;
    *.sql.xz) xzcat "$1" | docker_process_sql ;;
    *.sql.zst) zstd -dc "$1" | docker_process_sql ;;
    *) note "ignoring $1, which is not a .sh, .sql, .sql.gz, .sql.xz or .sql.zst file" ;;
    esac
    refuse_configuration_files
}

# Status 0 would tell the node that all files have run.
refuse_early_exit() {
    local status=$?
    [ $status != 0 ] || [ "${INIT_FILE:-}" = "${INIT_FILES[*]: -1}" ] ||
        fail "$INIT_FILE called exit, which skips the files after it. Use return, or make it executable."
}

# once FUNCTION ARGUMENT calls the function unless an earlier start has finished that call.
once() {
    if grep -qsxF -e "$2" "$FINISHED"; then return; fi
    note "processing $2"
    "$@"
    echo "$2" >>"$FINISHED"
    sync "$FINISHED"
}

for name in POSTGRES_USER POSTGRES_PASSWORD POSTGRES_DB POSTGRES_INITDB_ARGS CAIRN_MONITOR_PASSWORD; do
    read_variable $name
done
export POSTGRES_USER=${POSTGRES_USER:-postgres}
export POSTGRES_DB=${POSTGRES_DB:-$POSTGRES_USER}
if [ "$POSTGRES_HOST_AUTH_METHOD" = trust ]; then
    note "warning: with POSTGRES_HOST_AUTH_METHOD=trust, anyone who reaches the port has full access"
elif [ -z "$POSTGRES_PASSWORD" ]; then
    fail "the superuser $POSTGRES_USER needs a password: set POSTGRES_PASSWORD or POSTGRES_PASSWORD_FILE"
fi
[ "$POSTGRES_USER" != monitor ] || [ -z "$CAIRN_MONITOR_PASSWORD" ] ||
    fail "POSTGRES_USER cannot be monitor, which is the role of CAIRN_MONITOR_PASSWORD"
[ -z "$CAIRN_RESTORE_FROM" ] || [ -z "$POSTGRES_INITDB_ARGS" ] ||
    fail "POSTGRES_INITDB_ARGS cannot be combined with CAIRN_RESTORE_FROM, because a backup has its own locales"
[ -z "$CAIRN_RESTORE_FROM" ] || once restore "$CAIRN_RESTORE_FROM"

# Roles with a password need none on the Unix socket. A node with --insecure has no socket.
for dir in "${CAIRN_SOCKET_DIR:-/var/run/postgresql}" "$CAIRN_STORE"; do
    [ ! -S "$dir/.s.PGSQL.$PGPORT" ] || PGHOST=$(realpath "$dir")
done
declare_objects
if [ -n "$CAIRN_SECRETS_DIR" ] && [ -e "$CAIRN_STORE/certs/ca.crt" ]; then
    cp "$CAIRN_STORE/certs/ca.crt" "$CAIRN_SECRETS_DIR/ca.crt"
    chmod 644 "$CAIRN_SECRETS_DIR/ca.crt"
fi

export PGUSER=$POSTGRES_USER PGDATABASE=$POSTGRES_DB
shopt -s nullglob
INIT_FILES=(/docker-entrypoint-initdb.d/*)
shopt -u nullglob
CONFIGURATION_FILES=$(list_configuration_files)
trap refuse_early_exit EXIT
for INIT_FILE in "${INIT_FILES[@]}"; do
    if [ -n "$CAIRN_RESTORE_FROM" ]; then note "skipping $INIT_FILE after a restore"; else once run_file "$INIT_FILE"; fi
done
note "the database $POSTGRES_DB is ready for the user $POSTGRES_USER"
