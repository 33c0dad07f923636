#!/bin/bash
# Runs the files of the image under chroot, which needs no container engine, and tests the conventions of the
# PostgreSQL image: volumes, variables and client programs. IMAGE_FILES may name a result of rootfs.sh.
#
# Everything runs in private mount and network namespaces, which disappear when the test ends.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@"
set -u
. deploy/checks.sh
if [ -z "${INSIDE:-}" ]; then
    if ! command -v dpkg-query >/dev/null || ! unshare --mount --net true 2>/dev/null; then
        echo 'SKIPPED: the image needs Debian, and the test needs the right to create namespaces'
        finish
    fi
    INSIDE=1 exec unshare --mount --net bash "$0" "$@"
fi

BUILD=$(realpath "${1:?usage: test_image_files.sh BUILD_DIR}") WORK=$(mktemp -d) PORT=14000 NODE=''
ROOT=$WORK/image/root DATA=/var/lib/postgresql/data USER_ID=7432 CHROOT=$(PATH=$PATH:/usr/sbin command -v chroot)
PSQL=$(printf '%s\n' /usr/lib/postgresql/*/bin/psql | tail -n 1)
VARIABLES=() MOUNTS=()

stop_node() {
    [ -z "$NODE" ] || { kill "$NODE" 2>/dev/null; wait "$NODE"; }
    NODE=''
}
trap 'stop_node; umount -l "$WORK"; rmdir "$WORK"' EXIT
trap 'exit 1' INT TERM

prepare_root() {
    local name
    ip link set lo up && mount -t tmpfs -o mode=755 tmpfs "$WORK" || return
    if [ -n "${IMAGE_FILES:-}" ]; then
        cp -a "$IMAGE_FILES" "$WORK/image"
    else
        deploy/image/rootfs.sh "$BUILD" "$WORK/image" >/dev/null
    fi || return
    chown -R 7432:7432 "$WORK"/image/volumes/* && mkdir "$ROOT"/{proc,dev} && mount -t proc proc "$ROOT/proc" || return
    for name in null urandom; do touch "$ROOT/dev/$name" && mount --bind /dev/$name "$ROOT/dev/$name" || return; done
    ln -s /proc/self/fd "$ROOT/dev/fd"
}

# ---- containers ----

# container [VOLUME:PATH | NAME=VALUE]... replaces the container. As in Docker, a new volume starts as a
# copy of the image's directory, and the container gets a new anonymous volume at /var/lib/cairn.
container() {
    local argument path volume
    stop_node
    for path in "${MOUNTS[@]}"; do umount "$ROOT$path" || exit 1; done
    MOUNTS=()
    rm -rf --one-file-system "$ROOT"/var/lib/{cairn,postgresql} "$ROOT"/{data,docker-entrypoint-initdb.d/*}
    cp -a "$WORK"/image/volumes/* "$ROOT/var/lib"
    VARIABLES=(PATH=/usr/local/bin:/usr/bin LANG=C.UTF-8 POSTGRES_PASSWORD=secret CAIRN_CORES=1
        "CAIRN_SQL=127.0.0.1:$PORT" "CAIRN_RPC=127.0.0.1:$((PORT + 1))" "CAIRN_HTTP=127.0.0.1:$((PORT + 2))")

    for argument; do
        if [[ $argument == *=* ]]; then VARIABLES+=("$argument") && continue; fi
        volume=$WORK/volume-${argument%%:*} path=${argument#*:}
        mkdir -p "$ROOT$path"
        [ -e "$volume" ] || cp -a "$ROOT$path" "$volume"
        mount --bind "$volume" "$ROOT$path" || exit 1
        MOUNTS=("$path" "${MOUNTS[@]}")
    done
}

inside() { env -i "${VARIABLES[@]}" "$CHROOT" --userspec "$USER_ID:$USER_ID" "$ROOT" "$@"; }
sql() { PGPASSWORD=secret "$PSQL" -XqAtw -h 127.0.0.1 -p $PORT -U postgres -d "${DB:-postgres}" -c "$1"; }
has_started() { ! kill -0 "$NODE" 2>/dev/null || grep -q '^ready:' "$WORK/log"; }

# Starts the node, and prints its messages if it ends instead of accepting clients.
start() {
    stop_node
    : >"$WORK/log"
    env -i "${VARIABLES[@]}" "$CHROOT" --userspec "$USER_ID:$USER_ID" "$ROOT" docker-entrypoint.sh "$@" &>"$WORK/log" &
    NODE=$!
    eventually has_started && sql 'SELECT 1' >/dev/null && return
    cat "$WORK/log"
    stop_node
    return 1
}
is_refused() { ! start "${@:2}" >/dev/null 2>&1 && grep -F -e "$1" "$WORK/log" || ! cat "$WORK/log"; }
has_order() { start && prints 42 sql 'TABLE orders'; }
stores_order() { start && sql 'CREATE TABLE orders AS SELECT 42 AS id'; }
add_script() { cat >"$ROOT/docker-entrypoint-initdb.d/$1" && chmod 644 "$ROOT/docker-entrypoint-initdb.d/$1"; }

# ---- volumes ----

test_postgres_volume() {
    container a:$DATA
    check "a node starts on a volume at $DATA" stores_order
    check 'the health check finds it' inside cairn-health
    container a:$DATA
    check 'a new container has the data' has_order
    container a:/var/lib/postgresql
    check 'the volume can move to the path of PostgreSQL 18' has_order
    container a:$DATA PGDATA=$DATA/
    check 'PGDATA can name the volume' prints $DATA/cairn inside cairn-store
    container a:$DATA PGDATA=$DATA/pgdata
    check 'a new PGDATA does not hide the data' is_refused "but $DATA/cairn has one"
    USER_ID=1000 check 'neither does it for another user' is_refused 'may hold a database'

    USER_ID=1000
    container b:/var/lib/postgresql PGDATA=/var/lib/postgresql/18/docker
    check 'any user can start a node in PGDATA' stores_order
    check 'psql finds that node' prints 42 inside psql -U postgres -Atc 'TABLE orders'
    container b:/var/lib/postgresql
    check 'the data is found without PGDATA' has_order
    container b:/var/lib/postgresql PGDATA=/var/lib/postgresql/19/docker
    check 'the PGDATA of another version does not hide it' is_refused 'but /var/lib/postgresql/18/docker/cairn has one'
    container b:/var/lib/postgresql
    USER_ID=7432
    check 'another user does not start an empty database beside it' is_refused 'may hold a database'
}

test_own_volume() {
    container own:/var/lib/cairn
    check 'a node starts on a volume at /var/lib/cairn' stores_order
    check 'its socket is in that volume' test -S "$WORK/volume-own/.s.PGSQL.$PORT"
    container own:/var/lib/cairn empty:$DATA
    check 'data beside an empty volume is refused' is_refused "not in the volume at $DATA"
    USER_ID=1000 check 'another user does not start an empty database instead' is_refused 'may hold a database'
    container own:/var/lib/cairn empty:$DATA CAIRN_STORE=/var/lib/cairn TZ=Asia/Tokyo LANG=en_US.utf8
    check 'unless CAIRN_STORE names it' has_order
    check 'an existing cluster keeps its zone and its order' prints 'UTC|t' sql "SELECT current_setting('TimeZone'), 'Z' < 'a'"
    container own:$DATA
    check "the volume can move to $DATA" has_order
    container own:/var/lib/cairn own:$DATA
    check 'it can be mounted twice' prints $DATA inside cairn-store
    container own:/var/lib/cairn a:$DATA
    check 'two stores are refused' is_refused 'are stores'
    container own:/var/lib/cairn a:$DATA CAIRN_STORE=/var/lib/cairn
    check 'CAIRN_STORE chooses one' has_order
}

test_new_stores() {
    container PGDATA=$DATA/pgdata
    check 'PGDATA without a volume uses the anonymous one' prints /var/lib/cairn inside cairn-store
    container outer:/var/lib/postgresql inner:$DATA
    check 'the inner volume is preferred' prints $DATA/cairn inside cairn-store
    container c:/var/lib/postgresql/18/docker
    check 'the directory of a version can be the volume' prints /var/lib/postgresql/18/docker/cairn inside cairn-store
    container d:/var/lib/postgresql/18
    check 'so can its parent' prints /var/lib/postgresql/18/cairn inside cairn-store
    container inner:$DATA PGDATA=/tmp/data
    check 'PGDATA outside the volume is refused' is_refused 'would be lost with the container'
    container inner:$DATA PGDATA=$DATA CAIRN_STORE=/tmp/data
    check 'PGDATA and CAIRN_STORE are refused together' is_refused 'cannot be combined'
    container root:/data PGDATA=/data/postgres
    check 'a volume of root is refused' is_refused 'cannot write to /data'
    chown 7432 "$WORK/volume-root"
    check 'after chown, it is used' prints /data/postgres/cairn inside cairn-store
    container root:/data
    check 'data_directory is refused' is_refused 'takes it from PGDATA' postgres -c data_directory=/data
    check 'a file of login rules is refused' is_refused 'cairnctl rules set' -c hba_file=/etc/hba.conf
    check 'another address is refused' is_refused 'contradicts' postgres -c listen_addresses=db.example

    container old:$DATA
    touch "$WORK/volume-old/pg_hba.conf"
    check 'a file of login rules is refused' is_refused "does not read $DATA/pg_hba.conf"
    echo 15 >"$WORK/volume-old/PG_VERSION"
    check 'the data of PostgreSQL is refused' is_refused 'holds the files of PostgreSQL'
    container newer:/var/lib/postgresql
    install -d -o 999 -m 700 "$WORK/volume-newer/18/docker"
    check 'so is data that only its user can read' is_refused 'may hold a database'
}

# ---- variables ----

ORDER="SELECT string_agg(x, ' ' ORDER BY x) FROM unnest('{Zoe,Ärla,adam}'::text[]) x"

test_zone_and_locale() {
    container TZ=Asia/Tokyo LANG=de_DE.utf8 POSTGRES_DB=shop backups:/var/lib/cairn-backups
    add_script 1.sql <<<'CREATE DATABASE later'
    check 'a node starts with TZ and LANG' start || return
    check 'TZ is the time zone' prints 2026-04-01 sql "SELECT timestamptz '2026-03-31 20:00Z'::date"
    for name in postgres shop later; do DB=$name check "LANG orders the text of $name" prints 'adam Ärla Zoe' sql "$ORDER"; done
    check 'it decides the order of dates and the stemmer' prints "2026-02-01|'haus':1" \
        sql "SELECT date '01/02/2026', to_tsvector('Häuser')"
    check 'a German month is not printed in English' fails_with lc_time sql "SELECT to_char(now(), 'TMMonth')"
    check 'the database has its owner' prints postgres sql "SELECT datdba::regrole FROM pg_database WHERE datname = 'shop'"
    check 'the cluster has a backup' inside cairnctl backup create /var/lib/cairn-backups/a --url 127.0.0.1:$((PORT + 2))

    container LANG=sv_SE.utf8 backups:/var/lib/cairn-backups CAIRN_RESTORE_FROM=/var/lib/cairn-backups/a
    check 'a new node restores it' start
    check 'it creates a database' sql 'CREATE DATABASE last'
    for name in postgres shop last; do DB=$name check "$name has the locale of the backup" prints 'adam Ärla Zoe' sql "$ORDER"; done
}

test_initdb_arguments() {
    local value message
    container POSTGRES_DB=cairn TZ=Asia/Tokyo \
        "POSTGRES_INITDB_ARGS=-E UTF8 --data-checksums --auth-host=scram-sha-256 --locale-provider icu --icu-locale='sv'"
    check 'a node starts with POSTGRES_INITDB_ARGS' start postgres -c timezone=Europe/Oslo
    DB=cairn check 'they choose the locale' prints 'adam Zoe Ärla' sql "$ORDER"
    check 'a setting overrides TZ' prints Europe/Oslo sql 'SHOW TimeZone'

    while IFS='|' read -r value message; do
        container refused:$DATA "$value"
        check "$value is refused" is_refused "$message"
    done <<'END'
TZ=Asia/Nowhere|which comes from TZ
LANG=xx_YY.utf8|locale name: "xx_YY.utf8"
LC_ALL=de_DE.ISO-8859-1|needs another encoding
POSTGRES_INITDB_ARGS=--encoding=LATIN1|the encoding LATIN1
POSTGRES_INITDB_ARGS=--wal-segsize=64|cannot have --wal-segsize
POSTGRES_INITDB_ARGS=-A trust|the method trust
POSTGRES_INITDB_ARGS=--locale=sv_SE.utf8 --icu-locale=de|unless locale provider is ICU
POSTGRES_INITDB_WALDIR=/wal|POSTGRES_INITDB_WALDIR is not supported
END

    container refused:$DATA
    add_script 1.sh <<<"echo 'host all all all reject' >>$DATA/pg_hba.conf"
    check 'a script that writes login rules is refused' is_refused 'which Cairn does not read'
    add_script 1.sh <<<true
    check 'the corrected container starts' start
    check 'the refused starts have left no locale and no setting' prints 'C.UTF-8|0' sql "SELECT
        string_agg(DISTINCT datcollate, ' '), (SELECT count(*) FROM pg_settings WHERE source = 'cluster') FROM pg_database"
}

# ---- programs ----

TRANSFORMS="SELECT ST_AsText(ST_Transform(ST_SetSRID(ST_Point(174.701, -41.3), 4326), 27200), 2),
    round(ST_Z(ST_Transform('SRID=4979;POINT Z(11.5 48.1 570)'::geometry, 9707)))"

test_programs() {
    local command
    container
    # shellcheck disable=SC2016
    add_script 1.sh <<<'createuser -U "$POSTGRES_USER" app && createdb -U "$POSTGRES_USER" -O app app'
    check 'a script creates a role and a database' stores_order || return
    while read -r command; do check "$command" inside bash -eo pipefail -c "$command"; done <<'END'
pg_dump -U postgres -Fc -f /tmp/dump postgres
pg_restore -U postgres -d app /tmp/dump && test "$(psql -U postgres -Atc 'TABLE orders' app)" = 42
/usr/bin/pg_dumpall -U postgres >/tmp/all && grep 'CREATE ROLE app' /tmp/all && test "$(grep -cx 42 /tmp/all)" = 2
vacuumdb -U postgres --analyze app
reindexdb -U postgres app
dropdb -U postgres app
dropuser -U postgres app
cairnsql -c 'SELECT 1'
cairnd config check /usr/share/postgresql/postgresql.conf.sample
END
    check 'pg_dump of another server uses the port 5432' fails_with 'port 5432 failed' inside pg_dump -h 127.0.0.1 postgres
    check 'postgres is a name of the user' prints 7432 inside id -u postgres
    check 'PostGIS is installed' sql 'CREATE EXTENSION postgis'
    check 'ST_Transform uses the datum grids' prints 'POINT(2652430.23 5988255.05)|524' sql "$TRANSFORMS"
}

# The namespace has only a loopback interface.
test_postgres_port() {
    container
    VARIABLES=(PATH=/usr/local/bin:/usr/bin LANG=C.UTF-8 POSTGRES_PASSWORD=secret)
    PORT=7432 check "a container with only PostgreSQL's variables keeps its own port" stores_order || return
    PORT=5432 check "it also has PostgreSQL's port" prints 42 sql 'TABLE orders'
    check 'that port requires the password' fails_with 'password' inside psql -w -h 127.0.0.1 -p 5432 -U postgres -c ''
    check 'the socket answers to that port' prints 42 inside psql -p 5432 -U postgres -Atc 'TABLE orders'
    check 'so does a health check' inside pg_isready --port=5432

    stop_node
    "$BUILD/cairnd" start --store "$WORK/other" --insecure --cores 1 --sql 127.0.0.1:5432 \
        --rpc 127.0.0.1:5433 --http 127.0.0.1:5434 &>"$WORK/other.log" &
    local other=$!
    check 'another server takes that port' eventually grep -q '^ready:' "$WORK/other.log"
    PORT=7432 check 'the node starts without it' has_order
    check 'it says so' grep -q extra_sql_unavailable "$WORK/log"
    kill $other && wait $other
}

prepare_root || exit 1
for part in ${PARTS:-postgres_volume own_volume new_stores zone_and_locale initdb_arguments programs postgres_port}; do "test_$part"; done
finish
