#!/bin/bash
# This script is cairnsql and each client program of PostgreSQL in the image. As in the PostgreSQL image,
# they use the node's Unix socket by default, where they need no password.
program=/usr/libexec/${0##*/}

names_server() {
    local argument
    [ -z "${PGHOST:-}${PGHOSTADDR:-}${PGSERVICE:-}" ] || return 0
    for argument; do
        [[ ! $argument =~ ^(-[1abcCOsvwWx]*h|--host)|://|(host|hostaddr|service)\ *= ]] || return 0
    done
    return 1
}

has_server=false
if names_server "$@"; then has_server=true; fi

# These programs also read and write the other side of a migration, whose default port is 5432.
if [[ $program =~ /pg_(dump|dumpall|restore)$ ]] && $has_server; then exec "$program" "$@"; fi

store=${CAIRN_STORE:-$(cairn-store 2>/dev/null)}
for socket in "${CAIRN_SOCKET_DIR:-/var/run/postgresql}"/.s.PGSQL.* "$store"/.s.PGSQL.*; do
    [ ! -S "$socket" ] || : "${PGHOST:=${socket%/*}}" "${PGPORT:=${socket##*.}}"
done
export PGHOST="${PGHOST:-127.0.0.1}" PGPORT="${PGPORT:-7432}"

# Without a host, PostgreSQL's port stands for the node's socket, whatever its number is. A socket for
# that port may belong to another server, which shares the directory.
if ! $has_server && [ ! -S "$PGHOST/.s.PGSQL.5432" ]; then
    arguments=() previous=''
    for argument; do
        case $previous:$argument in -p:5432 | --port:5432) argument=$PGPORT ;; esac
        case $argument in -p5432 | --port=5432) argument=--port=$PGPORT ;; esac
        arguments+=("$argument") previous=$argument
    done
    set -- "${arguments[@]}"
fi
[ "${0##*/}" = pg_isready ] || exec "$program" "$@"

# A node that is initializing accepts this user, but no other client.
answer=$("$program" "$@")
status=$?
if [ $status = 0 ] && [ -e "$store/INITIALIZING" ] && [ -z "${CAIRN_IN_INIT:-}" ]; then
    answer=${answer/accepting/rejecting} status=1
fi
[ -z "$answer" ] || echo "$answer"
exit $status
