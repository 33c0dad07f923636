# shellcheck shell=sh
# shellcheck disable=SC2034 # common.sh reads PORT.
# sites.sh runs several clusters and a MinIO server in one script. Source it after common.sh.
#
#   start_object_store      starts MinIO on loopback with the bucket "vault", and exports AWS_*
#   site NAME               makes the helpers of common.sh act on the cluster east, west or spare
#   start_site NAME NODES   starts an empty cluster of up to five nodes, and selects it
#   lose_site NAME          kills all its nodes at once
#   remove_site NAME        stops a cluster and deletes its stores
#   query SQL               runs SQL through the first node of the selected cluster that answers
#   standby FIELD           prints a member of the selected cluster's standby status
#   dump_site               prints all roles and databases, with the rows of each table in order
BUILD=$1
[ -n "$DIR" ] || DIR=$(mktemp -d)
ROOT=$DIR
OBJECTS=$ROOT/objects/data
OBJECT_STORE_PID=

start_object_store() {
    minio=$(PATH=$PWD/build/minio/bin:$PATH && command -v minio) || skip 'minio is missing; run make deps'
    for name in $(env | sed -n 's/^\(\(AWS\|MINIO\)_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
    export no_proxy='*' AWS_ACCESS_KEY_ID=tester AWS_SECRET_ACCESS_KEY=not-a-secret
    export AWS_ENDPOINT_URL="http://127.0.0.1:$((FIRST_PORT + 20))"
    mkdir -p "$OBJECTS"
    HOME=$ROOT/objects MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY \
        MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off MINIO_BROWSER=off \
        "$minio" server --quiet --address "${AWS_ENDPOINT_URL#http://}" --certs-dir "$ROOT/objects/certs" "$OBJECTS" \
        >"$ROOT/objects/log" 2>&1 &
    OBJECT_STORE_PID=$!
    eventually object_request vault -X PUT
}

# object_request PATH CURL_OPTION... sends a signed request to the server.
object_request() {
    path=$1 && shift
    curl -q -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" "$AWS_ENDPOINT_URL/$path"
}

site() {
    case $1 in
    east) PORT=$FIRST_PORT ;;
    west) PORT=$((FIRST_PORT + 5)) ;;
    *) PORT=$((FIRST_PORT + 10)) ;;
    esac
    DIR=$ROOT/$1
    [ ! -e "$DIR/demo.log" ] || NODES=$(grep -c '^node ' "$DIR/demo.log")
}
start_site() {
    site "$1"
    mkdir "$DIR"
    NODES=$2
    start_cluster "$BUILD"
    echo "$DEMO_PID" >"$DIR/demo.pid"
    STARTED="$STARTED $DEMO_PID"
    DEMO_PID=
}
site_url() { sed -n 's/.*http=\([^ ]*\).*/\1/p' "$ROOT/$1/demo.log" | paste -sd, -; }
status() { "$BUILD/cairnctl" "$@" --url "$(site_url "${DIR##*/}")"; }

lose_site() {
    site "$1"
    for node in $(seq "$NODES"); do kill_node "$node" 2>/dev/null; done
    for node in $(seq "$NODES"); do stop_node "$node" 2>/dev/null; done
    touch "$DIR/lost"
}
remove_site() {
    site "$1"
    [ -e "$DIR/lost" ] || lose_site "$1"
    kill -TERM "$(cat "$DIR/demo.pid")" 2>/dev/null
    wait "$(cat "$DIR/demo.pid")" 2>/dev/null
    fault_reports && round_is "no node of $1 has failed an assertion" 1
    rm -rf "$DIR"
}

finish_sites() {
    code=$?
    STARTED="$STARTED $OBJECT_STORE_PID"
    stop_cluster
    for DIR in "$ROOT"/*; do
        print_retries
        fault_reports && code=1
    done
    DIR=$ROOT
    (exit "$code")
    finish
}
trap finish_sites EXIT

query() {
    for node in $(seq "$NODES"); do
        sql "$(node_url "$node")" -c "$1" 2>"$DIR/query.err" && return
        [ $? -eq 2 ] || break
    done
    cat "$DIR/query.err" >&2
    return 1
}
standby() { query "SELECT cairn_status() #>> '{standby,$1}'"; }

dump_site() {
    pg_dumpall -d "$(node_url 1)" >"$DIR/dump" || return
    LC_ALL=C awk '/^\\(un)?restrict / { next }
        $0 == "\\." { close("sort"); in_rows = 0 }
        in_rows { print | "sort"; next }
        { print }
        /^COPY .* FROM stdin;$/ { fflush(); in_rows = 1 }' "$DIR/dump"
}
