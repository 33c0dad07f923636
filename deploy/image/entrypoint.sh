#!/bin/bash
# The entry point of the image. Without arguments, or with options only, it starts a node on all
# interfaces, and so does "postgres". A command of cairnd is passed on as it is, and any other command is
# executed.
set -euo pipefail

fail() {
    echo "cairn-entrypoint: $*" >&2
    exit 2
}

# create_secret NAME MODE. Several containers may try at once, and the first link wins.
create_secret() {
    local file=$CAIRN_SECRETS_DIR/$1 new
    [ ! -e "$file" ] || return 0
    new=$(mktemp "$file.XXXXXX")
    head -c 24 /dev/urandom | xxd -p -c 24 >"$new"
    chmod "$2" "$new"
    sync "$new"
    ln "$new" "$file" 2>/dev/null || [ -e "$file" ]
    rm "$new"
    sync "$CAIRN_SECRETS_DIR"
}

use_shared_secrets() {
    if [ -z "${CAIRN_JOIN_SECRET_FILE:-}" ]; then
        create_secret join-secret 600
        export CAIRN_JOIN_SECRET_FILE=$CAIRN_SECRETS_DIR/join-secret
    fi
    if [ -z "${POSTGRES_PASSWORD:-}${POSTGRES_PASSWORD_FILE:-}" ]; then
        create_secret password 600
        export POSTGRES_PASSWORD_FILE=$CAIRN_SECRETS_DIR/password
    fi
    if [ -z "${CAIRN_MONITOR_PASSWORD:-}${CAIRN_MONITOR_PASSWORD_FILE:-}" ]; then
        create_secret monitor-password 644 # Prometheus runs as another user.
        export CAIRN_MONITOR_PASSWORD_FILE=$CAIRN_SECRETS_DIR/monitor-password
    fi
}

has_first_start_work() {
    local name
    for name in ${!POSTGRES_@} ${!CAIRN_MONITOR_PASSWORD@} ${!CAIRN_RESTORE_FROM@}; do
        case ${name%_FILE} in
        POSTGRES_USER | POSTGRES_PASSWORD | POSTGRES_DB | POSTGRES_HOST_AUTH_METHOD | POSTGRES_INITDB_ARGS | CAIRN_*)
            [ -z "${!name}" ] || return 0
            ;;
        esac
    done
    compgen -G '/docker-entrypoint-initdb.d/*' >/dev/null
}

# Sets `options` to the arguments in the form that cairnd takes. After the word "postgres", all of them are
# PostgreSQL's. Without it, PostgreSQL's -c, -p and -N can be mixed with the options of cairnd.
translate_options() {
    local name is_postgres=''
    options=()
    [ "$1" != postgres ] || { is_postgres=yes && shift; }
    while [ $# -gt 0 ]; do
        [[ $1 != -[cpN]?* ]] || set -- "${1:0:2}" "${1:2}" "${@:2}"
        [[ -z $is_postgres || $1 != --*=* ]] || set -- -c "${1#--}" "${@:2}"
        if [[ $1 != -[cpN] || $# -lt 2 ]]; then
            [ -z "$is_postgres" ] || fail "\"postgres $1\" is not supported. Use -c NAME=VALUE, -p PORT or -N COUNT."
            options+=("$1")
            shift
            continue
        fi

        name=${2%%=*}
        case "$1 $2" in
        '-p '* | '-c port='*) export CAIRN_SQL=0.0.0.0:${2#*=} && options+=(-c "port=${2#*=}") ;;
        '-N '*) options+=(-c "max_connections=$2") ;;
        *) options+=(-c "${name//-/_}${2#"$name"}") ;;
        esac
        shift 2
    done
}

names_store() {
    local argument
    for argument; do [[ $argument != --store && $argument != --store=* ]] || return 0; done
    [ -n "${CAIRN_STORE:-}" ]
}

choose_store() {
    if names_store "$@"; then
        [ -z "${PGDATA:-}" ] || fail "PGDATA cannot be combined with CAIRN_STORE or --store."
        return
    fi
    CAIRN_STORE=$(cairn-store)
    export CAIRN_STORE
    mkdir -p "${CAIRN_STORE%/*}/"
}

# Kubernetes defines variables for each service whose name starts with "cairn". They are not options.
has_own_variables() {
    local name
    for name in ${!CAIRN_@}; do [[ $name =~ _(SERVICE_HOST$|PORT$|PORT_) ]] || return 0; done
    return 1
}

# A container that is configured only as the PostgreSQL image would be is expected on that image's port.
replaces_postgres() {
    [ -z "${PGPORT:-}" ] && ! has_own_variables && has_first_start_work || return
    while [[ ${1:-} == -c || ${1:-} == --settings ]] && [ $# -gt 1 ]; do shift 2; done
    [ $# -eq 0 ]
}

if [[ $* =~ ^postgres\ (--version|-V)$ ]]; then
    set -- version
elif [[ ${1:-} == postgres || ${1:-} == -* ]]; then
    translate_options "$@"
    set -- "${options[@]}"
fi
case ${1:-} in
start)
    [ -z "${PGDATA:-}" ] || fail "PGDATA cannot be combined with the command \"start\", which needs --store."
    shift
    ;;
demo | config | version | help | --help | -h | --version) exec cairnd "$@" ;;
'' | -*)
    if replaces_postgres "$@"; then export CAIRN_EXTRA_SQL=0.0.0.0:5432; fi
    choose_store "$@"
    export CAIRN_SQL=${CAIRN_SQL:-0.0.0.0:${PGPORT:-7432}}
    export CAIRN_RPC=${CAIRN_RPC:-0.0.0.0:7500} CAIRN_HTTP=${CAIRN_HTTP:-0.0.0.0:7480}
    [ -z "${CAIRN_JOIN:-}" ] || export CAIRN_ADVERTISE_HOST=${CAIRN_ADVERTISE_HOST:-$HOSTNAME}
    ;;
*) exec "$@" ;;
esac

[ -z "${POSTGRES_INITDB_WALDIR:-}" ] || fail "POSTGRES_INITDB_WALDIR is not supported, because the WAL is part of the store."
[ -w "${TMPDIR:-/tmp}" ] || export TMPDIR=/dev/shm
[ -z "${CAIRN_SECRETS_DIR:-}" ] || use_shared_secrets
if has_first_start_work; then
    [ -z "${CAIRN_INIT_COMMAND:-}" ] ||
        fail "CAIRN_INIT_COMMAND would replace the image's own. Put a script into /docker-entrypoint-initdb.d."
    export CAIRN_INIT_COMMAND=cairn-init
fi
exec cairnd start "$@"
