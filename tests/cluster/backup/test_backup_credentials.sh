#!/bin/sh
# Tests temporary bucket credentials with the mock server bucket.c. The primary, site 4, has a web
# identity, and the standby, site 5, has container credentials.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200,standby_checkpoint_ms=0}"
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
use_ram_disk
NODES=1 start_cluster "$1"
STORE=$DIR/store
mkdir -p "$STORE/vault"
"$BUILD/tests/cluster/bucket" "$STORE" me hush/secret+ >"$DIR/port" &
STARTED="$STARTED $!"
eventually test -s "$DIR/port"
ENDPOINT=http://127.0.0.1:$(cat "$DIR/port")
export no_proxy='*' AWS_ENDPOINT_URL="$ENDPOINT" AWS_CONFIG_FILE="$DIR/config" AWS_SHARED_CREDENTIALS_FILE="$DIR/none"
put() { echo "$2" >"$DIR/next" && mv "$DIR/next" "$1"; }
put "$STORE/identity" 'hush+first&token'
put "$DIR/token" 'hush+first&token'

# ---- a web identity ----
export AWS_WEB_IDENTITY_TOKEN_FILE="$DIR/token" AWS_ROLE_ARN=arn:aws:iam::1:role/a+b AWS_ENDPOINT_URL_STS="$ENDPOINT/_sts"
start_site 4
on 4 'CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now())'
at 4 0 'whole as of' backup create s3://vault/manual --pace 100
check 'the role' "_sts $AWS_ROLE_ARN" "$(sort -u "$STORE/issued")"
: >"$STORE/issued"
at 4 0 'every byte' backup verify s3://vault/manual
check 'they are fetched once for each of the two clients of verify' 2 "$(wc -l <"$STORE/issued")"
put "$DIR/wrong" hush-wrong-token
AWS_WEB_IDENTITY_TOKEN_FILE=$DIR/wrong at 4 5 'status 400 InvalidIdentityToken' backup ls s3://vault/manual
check 'the error does not quote the token' 0 "$(grep -c hush "$DIR/said")"
AWS_WEB_IDENTITY_TOKEN_FILE=$DIR/none at 4 5 'could not read the token file' backup ls s3://vault/manual
at 4 5 'NoSuchBucket' backup ls s3://missing/manual
write_keys() { printf '[default]\naws_access_key_id = me\naws_secret_access_key = %s\n' "$1" >"$DIR/keys"; }
write_keys hush/secret+
rm "$STORE/identity" # The store then accepts keys without a token.
: >"$STORE/issued"
AWS_SHARED_CREDENTIALS_FILE=$DIR/keys at 4 0 'every byte' backup verify s3://vault/manual
check 'the credentials file precedes the web identity' '' "$(cat "$STORE/issued")"
write_keys outdated
put "$STORE/identity" 'hush+first&token'
AWS_SHARED_CREDENTIALS_FILE=$DIR/keys at 4 5 'status 400 ExpiredToken' backup verify s3://vault/manual
check 'rejected keys are not replaced by another identity' '' "$(cat "$STORE/issued")"
unset AWS_WEB_IDENTITY_TOKEN_FILE AWS_ROLE_ARN AWS_ENDPOINT_URL_STS

# ---- container credentials ----
export AWS_CONTAINER_CREDENTIALS_FULL_URI="$ENDPOINT/_container"
AWS_CONTAINER_AUTHORIZATION_TOKEN='hush+first&token' at 4 0 'every byte' backup verify s3://vault/manual
export AWS_CONTAINER_AUTHORIZATION_TOKEN=hush-wrong-token
at 4 5 'credential service answered with status 400' backup ls s3://vault/manual
check 'the error does not quote the token' 0 "$(grep -c hush "$DIR/said")"
export AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="$DIR/token" # It takes precedence.
start_site 5

# ---- a command ----
cat >"$DIR/keys.sh" <<END
curl -s -H "Authorization: \$(cat '$DIR/token')" $ENDPOINT/_container | sed 's/{/{"Version": 1, /; s/"Token"/"SessionToken"/'
END
printf '[profile command]\ncredential_process = sh "%s"\n' "$DIR/keys.sh" >"$DIR/config"
AWS_PROFILE='command' AWS_CONTAINER_CREDENTIALS_FULL_URI='' at 4 0 'every byte' backup verify s3://vault/manual
printf '[profile role]\nrole_arn = arn:aws:iam::1:role/backups\nsource_profile = role\n' >>"$DIR/config"
printf '[role]\naws_access_key_id = bare\naws_secret_access_key = x\n' >"$DIR/role_keys"
check 'the keys of a profile with a role are not used' 1 "$(AWS_PROFILE=role AWS_SHARED_CREDENTIALS_FILE="$DIR/role_keys" \
    "$BUILD/cairnctl" backup ls s3://vault/manual --endpoint "$ENDPOINT" --url "$(node_http 4)" 2>&1 | grep -c 'role_arn .* not supported')"
printf '[profile hung]\ncredential_process = flock "%s" sh -c "echo >%s; exec sleep 900"\n' "$DIR/held" "$DIR/began" >>"$DIR/config"
AWS_PROFILE=hung "$BUILD/cairnctl" backup ls s3://vault/manual --url "$(node_http 4)" &
eventually test -s "$DIR/began"
kill -KILL $!
check 'a hung command ends with its parent' 0 "$(flock -w 120 "$DIR/held" true; echo $?)"

# ---- the archive and the standby outlive their credentials and their tokens ----
at 4 0 'continuous=on' backup schedule s3://vault/archive --endpoint "$ENDPOINT" --continuous --with-indexes --pace 100 --wait
at 5 0 'applied up to' standby follow s3://vault/archive --endpoint "$ENDPOINT" --wait
await_applied 5 4
: >"$STORE/issued"
put "$STORE/identity" hush-second-token
put "$DIR/token" hush-second-token
await_applied 5 4
check 'both have new credentials' '_container _sts' "$(cut -d ' ' -f 1 "$STORE/issued" | sort -u | xargs)"
check 'no log has a secret' '' "$(grep -al hush "$(node_store 4).log" "$(node_store 5).log")"
end_rounds
