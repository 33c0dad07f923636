#!/bin/sh
# Tests backups to S3 with the mock server bucket.c, which checks signatures and injects failures.
# If STORE_ENDPOINT, STORE_BUCKET, STORE_KEY_ID and STORE_SECRET are set, the tests that need no
# injected failures run against that object store.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
STORE=$DIR/store
sum_of() { q "SELECT count(*), md5(string_agg(id || md5(noise), '' ORDER BY id)) FROM $1"; }
has_lines() { [ "$(wc -l <"$DIR/beside")" -ge "$1" ]; }
await_rounds() { eventually has_lines $(($(wc -l <"$DIR/beside") + $1)); }
write_credentials() {
    printf '[other]\naws_access_key_id=x\naws_secret_access_key=y\n\n[default]\n' >"$DIR/next"
    printf 'aws_access_key_id = %s\r\naws_secret_access_key = %s\n' "$1" "$2" >>"$DIR/next"
    [ -z "${3:-}" ] || echo "aws_session_token = $3" >>"$DIR/next"
    mv "$DIR/next" "$DIR/credentials"
}

# Ignore the AWS configuration of the user who runs the test.
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_SHARED_CREDENTIALS_FILE="$DIR/credentials"
is_own=${STORE_ENDPOINT:+false}
: "${is_own:=true}" "${STORE_BUCKET:=vault}" "${STORE_KEY_ID:=me}" "${STORE_SECRET:=a/secret+}"
if $is_own; then
    mkdir -p "$STORE/vault"
    "$BUILD/tests/cluster/bucket" "$STORE" "$STORE_KEY_ID" "$STORE_SECRET" >"$DIR/port" &
    BUCKET_PID=$!
    STARTED="$STARTED $!"
    eventually test -s "$DIR/port"
    STORE_ENDPOINT=http://127.0.0.1:$(cat "$DIR/port")
fi
NAME="week $$/a&b+ä"
BAK=s3://$STORE_BUCKET/$NAME

ends 5 'endpoint is not specified' backup create "$BAK"
ends 2 'apply only to s3://' backup create "$DIR/plain" --endpoint "$STORE_ENDPOINT"
ends 5 'no credentials' backup create "$BAK" --endpoint "$STORE_ENDPOINT"
export AWS_ENDPOINT_URL="$STORE_ENDPOINT"
write_credentials "$STORE_KEY_ID" wrong
ends 5 'SignatureDoesNotMatch' backup create "$BAK"
AWS_ACCESS_KEY_ID=$STORE_KEY_ID AWS_SECRET_ACCESS_KEY=$STORE_SECRET ends 5 'no backup' backup ls "$BAK"
unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
write_credentials "$STORE_KEY_ID" "$STORE_SECRET"
ends 5 'NoSuchBucket' backup ls s3://no-such-bucket/x
ends 5 'is not of the form s3://BUCKET' backup ls s3:///x
ends 5 'gs://bucket is not supported' backup ls gs://bucket

# This table is large enough to need a multipart upload.
q "CREATE TABLE big AS SELECT id, (SELECT string_agg(sha512((id * 1000 + i)::text::bytea), '') FROM generate_series(1, 100) i) AS noise
   FROM generate_series(1, ${BIG_ROWS:-1500}) id; CREATE TABLE small (id int PRIMARY KEY, noise text)"
ends 0 'would back up all rows' backup create "$BAK" --dry-run
$is_own && touch "$STORE/flaky"
ends 0 'whole as of' backup create "$BAK" --pace 100
q 'DELETE FROM big WHERE id % 100 = 0'
$is_own && touch "$STORE/old"
ends 0 'changed rows' backup create "$BAK/" --pace 100
rm -f "$STORE/old"

: >"$DIR/beside"
"$BUILD/cairnctl" backup archive "$BAK" --every 0.05 --pace 100 --json --url "$(node_http 1)" >>"$DIR/beside" 2>"$DIR/beside.err" &
archive=$!
STARTED="$STARTED $archive"
await_rounds 1
ends 5 'another cairnctl is writing' backup create "$BAK"
rm -f "$STORE/flaky"
q "INSERT INTO small VALUES (1, 'first')"
await_rounds 2
BETWEEN=$(sed -n '$s/.*"as_of":"\([^"]*\)".*/\1/p' "$DIR/beside")
$is_own && touch "$STORE/out" && eventually grep 'with status 503.*retrying' "$DIR/beside.err"
q "INSERT INTO small VALUES (2, 'second')"
rm -f "$STORE/out"
await_rounds 2
kill -TERM "$archive"
wait "$archive"
check "the archive ends with a last round: $(cat "$DIR/beside.err")" 0 $?

$is_own && touch "$STORE/flaky"
ends 0 'every byte' backup verify "$BAK"
ends 0 '"moments":[{"from"' backup ls "$BAK" --json
ends 0 ': 1 rows' restore "$BAK" --table small --as small1 --as-of "$BETWEEN"
ends 0 ': 2 rows' restore "$BAK" --table small --as small2
ends 0 'restored public.big2' restore "$BAK" --table big --as big2
check 'every row' "$(sum_of big)" "$(sum_of big2)"
$is_own || end_rounds
rm "$STORE/flaky"

objects=$STORE/vault/$NAME
check 'it went in parts' 1 "$(find "$objects" -size +8M | wc -l)"
check_silent 'no lock and no parts are left' find "$STORE" -name lock -o -path '*/uploads/*'
ends 0 'every byte' backup verify "$objects"
cp -r "$(dirname "$0")/backups/format-1" "$STORE/vault/copied"
ends 0 'every byte' backup verify s3://vault/copied
printf 'harm' | dd of="$objects/0000000001.backup" bs=1 seek=9000000 conv=notrunc 2>/dev/null
ends 5 '0000000001.backup is corrupt' backup verify "$BAK"
rm "$objects/0000000002.backup"
ends 5 '0000000002.backup is missing' backup create "$BAK"

# The mock now requires parts of equal size, and sends blanks before its completion response.
touch "$STORE/equal" "$STORE/slow"
ends 2 'between 5 and 5120' backup create s3://vault/equal --part-size 4
ends 0 'whole as of' backup create s3://vault/equal --part-size 5 --pace 100
rm "$STORE/equal" "$STORE/slow"

# The mock also acts as the HTTP proxy for its own host names, so no DNS lookup happens.
ends 2 'path or virtual' backup ls s3://vault/equal --addressing dns
ends 5 'not an IP address' backup ls s3://vault/equal --addressing virtual
export http_proxy="$STORE_ENDPOINT" no_proxy='' NO_PROXY=''
virtual='--addressing virtual --endpoint http://store.invalid'
ends 5 'cannot be part of a host name' backup ls s3://Va_ult/equal $virtual
ends 0 'changed rows' backup create s3://vault/equal --pace 100 $virtual
unset http_proxy
export no_proxy='*'
ends 0 'every byte' backup verify s3://vault/equal

# Archiving survives isolated errors, and a token that expires at a HEAD request and is renewed only
# later.
write_credentials "$STORE_KEY_ID" "$STORE_SECRET" first
: >"$DIR/beside"
"$BUILD/cairnctl" backup archive s3://vault/equal --every 0.05 --pace 100 --json --url "$(node_http 1)" >>"$DIR/beside" 2>"$DIR/beside.err" &
archive=$!
STARTED="$STARTED $archive"
await_rounds 1
for fault in 'PUT 522 Timeout' 'PUT 409 OperationAborted' 'PUT 400 IncompleteBody' 'HEAD 400 Unknown'; do
    echo "$fault" >"$DIR/next" && mv "$DIR/next" "$STORE/once"
    eventually test ! -e "$STORE/once"
    await_rounds 2
done
echo first >"$DIR/next" && mv "$DIR/next" "$STORE/expire"
eventually grep 'ExpiredToken.*retrying' "$DIR/beside.err"
write_credentials "$STORE_KEY_ID" "$STORE_SECRET" second
await_rounds 2
kill -TERM "$archive"
wait "$archive"
check "the archive has outlived the faults: $(cat "$DIR/beside.err")" 0 $?

# Simulate a writer that was killed in the middle of a file and left its lock and uploaded parts.
mkdir "$STORE/vault/killed" "$STORE/uploads/$(printf vault/killed/0000000001.backup | sha256sum | cut -c 1-16)"
printf 'somebody' >"$STORE/vault/killed/lock"
touch -d '1 hour' "$STORE/vault/killed/lock"
ends 5 'killed: somebody' backup create s3://vault/killed
q 'DROP TABLE big, big2'
touch -d '19 seconds ago' "$STORE/vault/killed/lock"
ends 0 'whole as of' backup create s3://vault/killed --wait
check_silent 'its parts are given up' ls "$STORE/uploads"

# XML cannot hold the name of this object.
touch "$STORE/vault/killed/zz$(printf '\001')"
ends 0 'every byte' backup verify s3://vault/killed

kill -TERM "$BUCKET_PID"
wait "$BUCKET_PID" 2>/dev/null
ends 1 'does not answer' backup ls "$BAK"
end_rounds
