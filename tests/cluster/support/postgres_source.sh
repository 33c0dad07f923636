# shellcheck shell=sh
# postgres_source.sh adds a PostgreSQL server to a running cluster of common.sh, for imports.
#
#   require_postgres_15           sets PGBIN to version 15, or skips the script if that is missing
#   start_postgres [SETTING...]   starts the server in PGBIN (default: the newest), and sets SOURCE
#                                 to the URL of the role SUPERUSER (default: postgres)
#   imports STATUS TEXT OPTION... runs an import, and checks its exit status and that it prints TEXT
#   start_import OPTION...        starts an import in the background, which prints to $DIR/said
#   await_step STEP               waits until that import prints a line of the step, or ends
#   kill_import                   sends it SIGKILL
IMPORT_PID=

# PostgreSQL refuses to run as root.
as_postgres() {
    if [ "$(id -u)" = 0 ]; then (cd / && setpriv --reuid postgres --regid postgres --clear-groups "$@"); else "$@"; fi
}

stop_postgres() {
    exit_status=$?
    kill_import
    as_postgres "$PGBIN/pg_ctl" -s -D "$POSTGRES_DIR" -m immediate stop
    rm -rf "$POSTGRES_DIR"
    return "$exit_status"
}

require_postgres_15() {
    PGBIN=${PGBIN:-/usr/lib/postgresql/15/bin}
    [ -x "$PGBIN/initdb" ] || skip 'PostgreSQL 15 is not installed'
}

start_postgres() {
    : "${PGBIN:=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)}"
    PATH=$PGBIN:$PATH
    # The user postgres may have no access to TMPDIR.
    POSTGRES_DIR=$(as_postgres mktemp -d 2>/dev/null || as_postgres mktemp -d -p /tmp) || exit 1
    trap 'stop_postgres; finish' EXIT
    as_postgres "$PGBIN/initdb" -N -U "${SUPERUSER:-postgres}" -A trust -E UTF8 --locale=C "$POSTGRES_DIR" >/dev/null || exit 1
    printf '%s\n' "port = $(free_port 1)" "listen_addresses = '127.0.0.1'" "unix_socket_directories = ''" \
        'wal_level = logical' "$@" >>"$POSTGRES_DIR/postgresql.conf"
    as_postgres "$PGBIN/pg_ctl" -s -D "$POSTGRES_DIR" -l "$POSTGRES_DIR/log" start || exit 1
    SOURCE=postgresql://${SUPERUSER:-postgres}@127.0.0.1:$(free_port 1)/postgres
}

imports() {
    expected=$1 text=$2
    shift 2
    "$BUILD/cairnctl" import "$SOURCE" --url "$(node_http 1)" "$@" >"$DIR/said" 2>&1
    check "import $*" "$expected $text" "$? $(grep -o -m 1 -F -e "$text" "$DIR/said" || cat "$DIR/said")"
}

start_import() {
    : >"$DIR/said"
    "$BUILD/cairnctl" import "$SOURCE" --url "$(node_http 1)" "$@" >>"$DIR/said" 2>&1 &
    IMPORT_PID=$!
}

await_step() {
    while ! grep -q "^$1 " "$DIR/said" && kill -0 "$IMPORT_PID" 2>/dev/null; do sleep 0.01; done
}

kill_import() {
    [ -z "$IMPORT_PID" ] || { kill -KILL "$IMPORT_PID"; wait "$IMPORT_PID"; } 2>/dev/null
    IMPORT_PID=
}
