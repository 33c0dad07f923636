#!/bin/sh
# jdbc_login.sh BUILD checks central login from the JDBC driver. It needs default-jdk-headless and
# libpostgresql-jdbc-java.
. "$(dirname "$0")/../cluster/support/common.sh"
. "$(dirname "$0")/../cluster/support/secure.sh"
. "$(dirname "$0")/../cluster/support/ldap.sh"
node_up 1
ldap_up directory "$(free_port 1)"
said 1 '^ready'
javac -d "$DIR" "$(dirname "$0")/JdbcLogin.java"
jdbc() { # USER PASSWORD
    PGPASSWORD=$2 java -cp "/usr/share/java/postgresql.jar:$DIR" JdbcLogin \
        "jdbc:postgresql://127.0.0.1:$PORT/cairn?sslmode=verify-ca&sslrootcert=$DIR/n1/certs/ca.crt" "$1"
}

ask 1 "CREATE ROLE app LOGIN PASSWORD 'x'; CREATE ROLE ada LOGIN; CREATE ROLE analyst LOGIN"
printf '%s\n' 'corp ada ada' 'corp group:"cn=analysts,dc=example" analyst' | at 1 maps set -
at 1 rules set - <<EOF
host all cairn samehost peer
hostssl all app all password
hostssl all all all ldap ldapurl="ldap://127.0.0.1:$(free_port 1)/$PEOPLE?uid?sub" $READER \\
    ldaptls=1 ldapcafile=$DIR/ldap.crt map=corp ldapgroupattribute=memberOf
EOF
check 'password' 'app|password:app 28P01' "$(jdbc app x) $(jdbc app y)"
check 'LDAP' "ada|ldap:cn=ada,$PEOPLE" "$(jdbc ada ada-secret)"
check 'a group' "analyst|ldap:cn=bob,$PEOPLE" "$(jdbc bob/analyst bob-secret)"
check 'a wrong password, an empty one and a filter' '28000 28P01 28000' \
    "$(jdbc ada wrong) $(jdbc ada '') $(jdbc 'ad*' ada-secret)"
end_rounds
