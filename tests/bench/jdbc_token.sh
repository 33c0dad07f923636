#!/bin/sh
# jdbc_token.sh BUILD checks a signed token as the password of the JDBC driver. It needs
# default-jdk-headless and libpostgresql-jdbc-java.
. "$(dirname "$0")/../cluster/support/common.sh"
. "$(dirname "$0")/../cluster/support/secure.sh"
. "$(dirname "$0")/../cluster/support/oidc.sh"
node_up 1
oidc_up $((PORT + 1))
said 1 '^ready'
javac -d "$DIR" "$(dirname "$0")/JdbcLogin.java"
jdbc() { # USER TOKEN
    PGPASSWORD=$2 java -cp "/usr/share/java/postgresql.jar:$DIR" JdbcLogin \
        "jdbc:postgresql://127.0.0.1:$PORT/cairn?sslmode=verify-ca&sslrootcert=$DIR/n1/certs/ca.crt" "$1"
}

ask 1 'CREATE ROLE analyst LOGIN'
echo 'staff group:analysts analyst' | at 1 maps set -
printf '%s\n' 'host all cairn samehost peer' "hostssl all all all jwt issuer=$ISSUER audience=cairn map=staff" |
    at 1 rules set -
token=$(oidc_token alice)
check 'a token' 'analyst|jwt:alice' "$(jdbc analyst "$token")"
check 'an expired token' 28P01 "$(jdbc analyst "$(oidc_token alice 'claims={"exp":5}')")"
check 'another audience' 28P01 "$(jdbc analyst "$(oidc_token alice audience=mail)")"
check 'no signature' 28P01 "$(jdbc analyst "${token%.*}.")"
end_rounds
