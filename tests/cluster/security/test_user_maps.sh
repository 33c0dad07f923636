#!/bin/sh
# Checks user name maps with certificates and peers, the method `password`, and errors in options.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
CORES=2 node_up 1
said 1 '^ready'
try() { # ROLE CONNINFO: prints the role and the system user, or the reason of the refusal
    sql -w -h 127.0.0.1 -p "$PORT" -U "$1" -d "dbname=cairn ${2:-}" -c 'SELECT user, system_user' 2>&1 |
        sed -n '1{s/.*FATAL:  //;p;}'
}
rules() { printf '%s\n' 'host all cairn samehost peer' "$@" | at 1 rules set -; }
maps() { printf '%s\n' "$@" | at 1 maps set -; }
# admitted NAME prints the roles as which a certificate with this common name can log in.
admitted() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/O=shop/CN=$1" -CA "$DIR/n1/certs/ca.crt" \
        -CAkey "$DIR/n1/certs/ca.key" -keyout "$DIR/c.key" -out "$DIR/c.crt" 2>/dev/null
    for role in ann app_1 app_2 staff; do
        try $role "sslmode=require sslcert=$DIR/c.crt sslkey=$DIR/c.key"
    done | sed -n 's/|cert:CN=.*,O=shop$//p' | xargs
}
ask 1 "CREATE ROLE staff LOGIN; CREATE ROLE ann LOGIN IN ROLE staff PASSWORD 'pencil'; CREATE ROLE app_1 LOGIN; CREATE ROLE app_2 LOGIN"

maps 'm /^(.*)@corp$ \1' 'm lead +staff' 'm deploy /^app_' 'm root all' 'm quoted "all"' 'm group:g ann' \
    'm "group:h" ann' 'm /^n(.)$ app_\1' 'other stranger all' 'dn "CN=x,O=shop" staff' >/dev/null
rules 'hostssl all all all cert map=m' >/dev/null
while read -r name roles; do check "the certificate of $name" "$roles" "$(admitted "$name")"; done <<'EOF'
ann@corp ann
n2 app_2
lead ann staff
deploy app_1 app_2
root ann app_1 app_2 staff
group:h ann
group:g
all@corp
\+staff@corp
quoted
ann
stranger
EOF
rules 'hostssl all all all cert map=dn clientname=DN' >/dev/null
check 'clientname=DN' staff "$(admitted x)"
check 'pg_ident_file_mappings' '2|m|lead|+staff' \
    "$(ask 1 'SELECT line_number, map_name, sys_name, pg_username FROM pg_ident_file_mappings WHERE line_number = 2')"

me=$(id -un)
maps "p $me app_1" >/dev/null
rules 'host all ann all password' 'host all all all peer map=p' >/dev/null
check 'peer' "app_1|peer:$me" "$(try app_1)"
check "the map binds the node's own user too" 'Peer authentication failed for user "app_2"' "$(try app_2)"
check 'password' 'ann|password:ann password authentication failed for user "ann"' \
    "$(try ann password=pencil) $(try ann password=pen)"
ask 1 'GRANT SELECT ON pg_ident_file_mappings TO ann'
has 'only superusers see the maps' 'permission denied' \
    "$(PGPASSWORD=pencil sql -h 127.0.0.1 -p "$PORT" -U ann cairn -c 'TABLE pg_ident_file_mappings' 2>&1)"

while IFS='|' read -r line message; do has "the map $line" "$message" "$(maps '' "$line")"; done <<'EOF'
m a|line 2: expected a map name
m /( a|line 2: invalid regular expression
m /a \1|has no subexpression
include more.conf|files are not supported
m group:g all|one named role
m group:g +staff|one named role
m group:g /a|one named role
EOF
while IFS='|' read -r method message; do has "the method $method" "$message" "$(rules "host all all all $method")"; done <<'EOF'
trust map=m|does not accept the option "map"
peer color=red|unsupported authentication option "color"
ldap ldapprefix=a|requires a server
ldap ldapserver=a|requires argument
ldap ldapserver=a ldapprefix=a ldapbasedn=b|cannot mix
ldap ldapserver=a:0 ldapprefix=a|HOST:PORT
ldap ldapurl=ldaps://a/b ldaptls=1|cannot use ldaptls
ldap ldapserver=a ldapprefix=a ldaptls=yes|must be 0 or 1
ldap ldapurl=ldap://a/b?c?d|the scope
ldap ldapurl=ldap://a/b ldapsearchfilter=(c=d)|must contain
ldap ldapurl=ldap://a/b ldapsearchfilter=(&(a=b)(c=$username)|not balanced
oidc|The methods are
ldap ldapurl=ldap://a/b ldapgroupattribute=c|require the option map
EOF
# These files come from editors and documents. None may lose a line or a meaning silently.
while IFS='|' read -r text message; do
    has "the file $text" "$message" "$(printf '%b' "$text" | at 1 maps set -)"
done <<'EOF'
# a comment\rm a b\r|line 1 ends with a carriage return
m a b\nm c d\0\nm e f|line 2 has a NUL
m a b\nm jos\0351 b|line 2 has a NUL or a byte that is not UTF-8
m group:\0342\0200\0234g\0342\0200\0235 ann|typographic quote
m\0302\0240a b|no-break space
\0357\0273\0277m a b\r\n|the maps apply
EOF
check 'a byte order mark is no part of the first name' 'm a b' "$(at 1 maps show)"
while IFS='|' read -r line message; do has "the rule $line" "$message" "$(rules "$line")"; done <<'EOF'
host "/^db" all all reject|line 2: regular expressions are not supported
host all "/^guest" all reject|line 2: regular expressions are not supported
host samegroup all all reject|samegroup is not supported
hostssl all all all cert map=absent|"absent" is not a user name map
host all all all ldap ldapurl=ldap://a/b ldaptls=0 ldapbinddn=c|has no ldapbindpasswd
host all all all ldap ldapurl=ldap://a/b|would reach "a" in clear
host all all all ldap ldapserver="localhost b:389" ldapprefix=c|would reach "b" in clear
include_dir rules.d|files are not supported
EOF
has 'rules that move their maker to a directory' 'would lock out' \
    "$(echo 'host all all all ldap ldapserver=127.0.0.1 ldapprefix=a' | at 1 rules set -)"
at 1 maps reset >/dev/null
check 'maps reset' '' "$(at 1 maps show)"
end_rounds
