# shellcheck shell=sh
# ldap.sh starts OpenLDAP's slapd on loopback. Source it after secure.sh.
#
#   ldap_up NAME PORT    serves dc=example on PORT, and with TLS on PORT + 100
#   ldap_pid NAME        prints the server's process id
#   ldap_change PORT     applies the LDIF on standard input
#
# The people ada, bob and "cy (ops)" have their uid as their password, followed by "-secret". ada is
# in the groups admins and analysts, and the others are in analysts. Only READER may search. The
# certificate is $DIR/ldap.crt, and it names only 127.0.0.1.
PEOPLE=ou=people,dc=example
# shellcheck disable=SC2034 # The scripts use it.
READER='ldapbinddn="cn=reader,dc=example" ldapbindpasswd="hush, ""hush"" #1"'

ldap_person() { # RDN UID MAIL
    printf '%s\n' "dn: cn=$1,$PEOPLE" 'objectClass: inetOrgPerson' "cn: $1" 'sn: x' "uid: $2" "mail: $3" \
        "userPassword: $2-secret" ''
}
ldap_entries() {
    printf '%s\n' 'dn: dc=example' 'objectClass: domain' '' \
        "dn: $PEOPLE" 'objectClass: organizationalUnit' '' \
        'dn: cn=reader,dc=example' 'objectClass: person' 'sn: x' 'userPassword: hush, "hush" #1' ''
    ldap_person ada ada ada@example.com
    ldap_person bob bob team@example.com
    ldap_person 'cy (ops)' cy team@example.com
    printf '%s\n' 'dn: cn=admins,dc=example' 'objectClass: groupOfNames' "member: cn=ada,$PEOPLE" '' \
        'dn: cn=analysts,dc=example' 'objectClass: groupOfNames' "member: cn=ada,$PEOPLE" \
        "member: cn=bob,$PEOPLE" "member: cn=cy (ops),$PEOPLE"
}
ldap_change() { ldapmodify -a -x -H "ldap://127.0.0.1:$1" -D cn=root,dc=example -w root >/dev/null; }
ldap_pid() { cat "$DIR/$1/pid"; }
ldap_up() {
    mkdir "$DIR/$1"
    [ -e "$DIR/ldap.crt" ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=directory \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$DIR/ldap.key" -out "$DIR/ldap.crt" 2>/dev/null
    # Like Active Directory, the server accepts a DN with an empty password as an anonymous bind.
    cat >"$DIR/$1/conf" <<EOF
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
allow bind_anon_dn
TLSCertificateFile $DIR/ldap.crt
TLSCertificateKeyFile $DIR/ldap.key
database mdb
suffix dc=example
rootdn cn=root,dc=example
rootpw root
directory $DIR/$1
dbnosync
overlay memberof
access to * by dn=cn=reader,dc=example read by self read by * auth
EOF
    /usr/sbin/slapd -d 0 -f "$DIR/$1/conf" \
        -h "ldap://127.0.0.1:$2 ldaps://127.0.0.1:$(($2 + 100)) ldaps://127.0.0.2:$(($2 + 100))" >"$DIR/$1/log" 2>&1 &
    echo $! >"$DIR/$1/pid"
    STARTED="$STARTED $!"
    eventually ldapwhoami -x -H "ldap://127.0.0.1:$2"
    ldap_entries | ldap_change "$2"
}
