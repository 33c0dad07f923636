#!/bin/bash
# image_secure_test.sh tests the image in secure mode: one `docker run` with the conventions of the
# PostgreSQL image, and the three Compose files. It prints the image's size and the time to the first
# answer. It contacts no registry, and makes the image of the load balancer from this machine's HAProxy.
set -u
DEPLOY=$(dirname "$(realpath "$0")")
. "$DEPLOY/container.sh"
. "$DEPLOY/checks.sh"
choose_engine
PATH=$PATH:$ROOT/build/conda/bin:/usr/sbin
SIZE_MAX=120000000 NAME=cairn-test-$$ NETNS='' SERVICE='' PROJECT=()
WORK=$(mktemp -d)
export PGPASSWORD="it's \$a \\secret" PGCONNECT_TIMEOUT=10 PGSSLMODE=require
export SQL_PORT=${SQL_PORT:-17432} HTTP_PORT=${HTTP_PORT:-17480} CAIRN_IMAGE=$IMAGE HAPROXY_IMAGE=localhost/$NAME

in_net() { ${NETNS:+nsenter --net="/run/netns/$NETNS"} "$@"; }
compose() {
    if command -v docker-compose >/dev/null; then set -- docker-compose "${PROJECT[@]}" "$@"; else set -- docker compose "${PROJECT[@]}" "$@"; fi
    COMPOSE_PROJECT_NAME=$NAME "$@" </dev/null
}
clean_up() {
    [ ${#PROJECT[@]} = 0 ] || compose down -v -t 1
    engine rm -fv "$NAME"
    engine volume rm -f "$NAME"
    engine rmi "$HAPROXY_IMAGE"
    [ -z "$SERVICE" ] || kill "$SERVICE"
    [ -z "$NETNS" ] || ip netns del "$NETNS"
    rm -rf "$WORK"
} &>/dev/null
trap clean_up EXIT
trap 'exit 1' INT TERM

if [ "$ENGINE" = podman ]; then
    ip netns add "$NAME" || skip "no network namespaces here"
    NETNS=$NAME
    ip -n "$NETNS" link set lo up
    export DOCKER_HOST=unix://$WORK/podman.sock
    nsenter --net="/run/netns/$NETNS" podman system service -t 0 "$DOCKER_HOST" &>"$WORK/service.log" &
    SERVICE=$!
fi

sql() { in_net psql -XqAtw -h 127.0.0.1 -p "$SQL_PORT" -U "${ROLE:-postgres}" -d "${DB:-postgres}" -c "$1"; }
run_node() {
    engine run -d --pull never --name "$NAME" --read-only --cap-drop all -v "$NAME:/var/lib/cairn" \
        -p "127.0.0.1:$SQL_PORT:7432" -p "127.0.0.1:$HTTP_PORT:7480" "$@"
}
remove_node() { engine rm -f "$NAME" && { [ $# -gt 0 ] || engine volume rm "$NAME"; }; } >/dev/null
inside() { engine exec "$NAME" "$@"; }
has_logged() { engine logs "$NAME" 2>&1 | grep -F "$1"; }
figure() { echo "FIG bench=image target=cairn metric=$1 value=$2 unit=$3 rep=1"; }

test_single_node() {
    local size began
    size=$(engine image inspect --format '{{.Size}}' "$IMAGE")
    figure size "$size" bytes
    check 'the image has at most 120 MB' test "$size" -le $SIZE_MAX
    check 'its user is a number' prints 7432:7432 engine image inspect --format '{{.Config.User}}' "$IMAGE"
    began=$(date +%s%3N)
    check 'one command starts a node' run_node -e "POSTGRES_PASSWORD=$PGPASSWORD" "$IMAGE" -c max_connections=77 || finish
    RETRY_SECONDS=0.02 check 'it answers over TLS' eventually sql 'SELECT 1' || { engine logs "$NAME"; finish; }
    figure first_answer $(($(date +%s%3N) - began)) ms
    check '-c sets a setting' prints 77 sql 'SHOW max_connections'
    PGPASSWORD=wrong check 'a wrong password is refused' fails_with 'password authentication failed' sql 'SELECT 1'
    PGSSLMODE=disable check 'a client without TLS is refused' fails_with FATAL sql 'SELECT 1'
    ROLE=cairn check 'the role without a password is refused' fails_with FATAL sql 'SELECT 1'
    check 'collations and time zones have their data' prints 't|f|Äb Cd|09:00:00' sql "SELECT
        'ä' < 'z' COLLATE \"de-x-icu\", 'ä' < 'z' COLLATE \"sv-x-icu\", initcap('äb cd' COLLATE \"de-x-icu\"),
        (timestamptz '2020-01-01 00:00Z' AT TIME ZONE 'Asia/Tokyo')::time"
    check 'the health check passes' inside cairn-health
    check 'psql works inside' prints postgres inside psql -U postgres -Atc 'SELECT current_user'
    check 'cairnsql works inside' prints cairn inside cairnsql -Atc 'SELECT current_user'
    if [ -d "$ROOT/build/postgresql-18" ]; then
        check 'pg_dump can read PostgreSQL 18' inside sh -c 'pg_dump --version | grep -F ") 18."'
    fi
    check 'cairnctl works inside' inside cairnctl check
    remove_node
    check 'a user without a password is an error' fails_with 'needs a password' \
        engine run --rm --pull never --network none -e POSTGRES_USER=app "$IMAGE"
}

test_first_start() {
    local ROLE='the "owner"' DB=shop-1 scripts=$WORK/scripts options
    install -d -m 755 "$scripts"
    echo "$PGPASSWORD" >"$WORK/password"
    echo 'CREATE TABLE t AS SELECT 1 AS n' >"$scripts/1.sql"
    echo 'INSERT INTO t VALUES (2)' | gzip >"$scripts/2.sql.gz"
    echo 'set -u +e' >"$scripts/0.sh" # These options must not affect the later files.
    echo 'SELECT 1 / 0' >"$scripts/3.sql"
    cat >"$scripts/4.sh" <<'END'
psql -v ON_ERROR_STOP=1 --username "$POSTGRES_USER" --dbname "$POSTGRES_DB" -c 'INSERT INTO t VALUES (4)'
echo 'the script waits'
until [ -e /dev/shm/continue ]; do sleep 0.1; done
END
    chmod 644 "$WORK/password" "$scripts"/*
    options=(-v "$scripts:/docker-entrypoint-initdb.d:ro" -v "$WORK/password:/run/password:ro" -e "POSTGRES_USER=$ROLE"
        -e "POSTGRES_DB=$DB" -e POSTGRES_PASSWORD_FILE=/run/password -e CAIRN_MONITOR_PASSWORD=watch
        -e POSTGRES_HOST_AUTH_METHOD=scram-sha-256 "$IMAGE")
    run_node "${options[@]}" >/dev/null
    check 'a failing script stops the container' prints 1 engine wait "$NAME"
    check 'the log has the cause' has_logged 'division by zero'
    echo 'INSERT INTO t VALUES (3)' >"$scripts/3.sql"
    engine start "$NAME" >/dev/null
    check 'the next start continues' eventually has_logged 'the script waits' || { engine logs "$NAME"; finish; }
    check 'clients wait for the scripts' fails_with 'starting up' sql 'SELECT 1'
    check 'so does pg_isready' fails_with rejecting inside pg_isready
    inside touch /dev/shm/continue
    check 'each script ran once' eventually prints '4|10' sql 'SELECT count(*), sum(n) FROM t'
    PGSSLMODE=disable check 'POSTGRES_HOST_AUTH_METHOD admits clients without TLS' sql 'SELECT 1'
    inside cairnctl cert ca >"$WORK/ca.crt"
    check 'the monitoring role reads the metrics' in_net curl -fsS --noproxy '*' --cacert "$WORK/ca.crt" \
        -u monitor:watch "https://127.0.0.1:$HTTP_PORT/metrics"
    remove_node but-keep-the-volume
    echo 'INSERT INTO t VALUES (5)' >"$scripts/5.sql"
    run_node "${options[@]}" >/dev/null
    check 'a new container has the data, and runs no script' eventually prints 10 sql 'SELECT sum(n) FROM t'
    remove_node
}

import_haproxy() {
    local program
    program=$(command -v haproxy) || { echo 'haproxy is missing (deploy/deps.sh image)' && return 1; }
    # The container searches only Debian's directories for libraries.
    { echo "$program" && LD_LIBRARY_PATH=/usr/lib/$(uname -m)-linux-gnu ldd "$program" | grep -o '/[^ ]*'; } | tar -chf - -T - |
        engine import -c "CMD [\"$program\", \"-W\", \"-db\", \"-f\", \"/usr/local/etc/haproxy/haproxy.cfg\"]" - "$HAPROXY_IMAGE"
}
is_healthy() { compose exec -T "$1" cairnctl status --wait --timeout 120; }
write_during() {
    "$@" &
    while [ -d /proc/$! ]; do
        sql 'INSERT INTO t VALUES (1)' || return
        written=$((written + 1))
    done
    wait $!
}

test_cluster() {
    local written=0
    PROJECT=(-f "$DEPLOY/cluster/compose.yaml")
    check 'the monitoring profile is valid' compose --profile monitoring config -q
    check 'HAProxy is available' import_haproxy || return
    check 'one command starts a cluster' compose up -d --no-build --pull never || return
    check 'it becomes healthy' is_healthy n1 || { compose logs --tail 20; finish; }
    PGPASSWORD=$(compose exec -T n1 cat /var/lib/cairn-secrets/password)
    check 'the load balancer serves clients' eventually sql 'CREATE TABLE t (n int)' || { compose logs db; finish; }
    # shellcheck disable=SC2016
    check 'the files for Prometheus give access' compose exec -T -w /var/lib/cairn-secrets -u 65534 n3 sh -c \
        'curl -fsS --noproxy "*" --cacert ca.crt -u "monitor:$(cat monitor-password)" https://n2:7480/metrics'
    check 'the nodes take a scheduled backup' compose exec -T n1 cairnctl backup schedule /var/lib/cairn-backups/a --wait --timeout 120
    check 'no write fails while a node stops' write_during compose stop n2
    compose rm -f n2 &>/dev/null
    check 'its volume is deleted' engine volume rm "${NAME}_n2"
    compose up -d --no-build --pull never --no-recreate &>/dev/null
    check 'it joins again by itself' is_healthy n2
    compose kill n1 &>/dev/null
    check "all $written writes survive the loss of another node" eventually prints "$written" sql 'SELECT count(*) FROM t'
    compose down -v -t 1 &>/dev/null
}

test_other_compose_files() {
    local file node token=''
    {
        echo services:
        for node in n1 n2 n3; do echo "  $node: {image: \"$IMAGE\", ports: !reset []}"; done
    } >"$WORK/override.yaml"
    for file in compose.yaml compose-secure.yaml; do
        PROJECT=(-f "$DEPLOY/$file" -f "$WORK/override.yaml")
        token=$(engine run --rm --pull never --network none --entrypoint cairnctl "$IMAGE" token first 2>/dev/null)
        CAIRN_TOKEN=$token check "$file starts" compose up -d --no-build --pull never
        check 'it becomes healthy' is_healthy n1
        check 'its health check passes' compose exec -T n2 cairn-health
        [ $file = compose.yaml ] || check 'it adds a user' compose exec -T n1 cairnctl user add app --out /tmp
        compose down -v -t 1 &>/dev/null
    done
}

for part in ${PARTS:-single_node first_start cluster other_compose_files}; do "test_$part"; done
finish
