#!/bin/bash
# health.sh: healthy means that the node answers clients. Sends PostgreSQL's SSLRequest to the SQL port and
# wants its one-byte answer, S (TLS) or N (none); the connection is then closed, nothing is authenticated.
# CAIRN_HEALTH_HOST (this container's address) and CAIRN_HEALTH_PORT (PGPORT, or 7432) say where.
# A node with a declared password is healthy only after its first-start scripts, for `depends_on`.
if [ -n "${POSTGRES_PASSWORD:-}${POSTGRES_PASSWORD_FILE:-}${POSTGRES_HOST_AUTH_METHOD:-}${CAIRN_SECRETS_DIR:-}" ]; then
    pg_isready -q -t 2 -U cairn -d cairn || exit 1
    exit 0
fi
host=${CAIRN_HEALTH_HOST:-$(hostname -i 2>/dev/null | cut -d ' ' -f 1)}
for h in "${host:-127.0.0.1}" 127.0.0.1; do
    if exec 3<>"/dev/tcp/$h/${CAIRN_HEALTH_PORT:-${PGPORT:-7432}}"; then
        printf '\000\000\000\010\004\322\026\057' >&3
        IFS= read -r -n 1 -t 2 answer <&3
        [ "$answer" = S ] || [ "$answer" = N ]
        exit
    fi 2>/dev/null
done
exit 1
