# shellcheck shell=sh
# access.sh draws roles, grants, policies and login rules, and observes their effect.
#
#   access_objects             prints the SQL that creates the roles r1 to r6 and the database app
#   draw_changes SEED COUNT    prints random changes of access in app; a server refuses some of them
#   draw_rules SEED METHOD...  prints random login rules for these roles, which use those methods
#   observe_logins PORT SSLMODE    prints which role logs in with which password
#   observe_rights PSQL_ARG...     prints what each role can do, through a superuser's session in app
#   same_access NAME FILE FILE     checks that two observations are equal
ROLES='r1 r2 r3 r4 r5 r6'

access_objects() {
    for role in $ROLES; do echo "CREATE ROLE $role LOGIN PASSWORD 'first';"; done
    cat <<'SQL'
CREATE DATABASE app;
\connect app
CREATE SCHEMA s;
GRANT USAGE ON SCHEMA s TO PUBLIC;
CREATE TABLE s.a (id int PRIMARY KEY, note text);
CREATE TABLE s.b (id int PRIMARY KEY, note text);
CREATE TABLE public.c (id int PRIMARY KEY, note text);
INSERT INTO s.a SELECT i, 'r' || i FROM generate_series(1, 6) i;
INSERT INTO s.b TABLE s.a;
INSERT INTO public.c TABLE s.a;
CREATE VIEW s.v AS TABLE s.a;
CREATE SEQUENCE s.n;
CREATE FUNCTION s.f() RETURNS bigint SECURITY DEFINER LANGUAGE sql AS 'SELECT count(*) FROM s.b';
SQL
}

# Expands patterns, in which <x> stands for a choice among the lines that begin with "x ". The
# generator is its own, because awk's differs between systems.
expand_patterns() { # SEED COUNT
    awk -v seed="$1" -v count="$2" '
        function choose(name) {
            state = state * 48271 % 2147483647
            return choices[name, state % counts[name]]
        }
        function expand(text) {
            while (match(text, /<[a-z]>/))
                text = substr(text, 1, RSTART - 1) choose(substr(text, RSTART + 1, 1)) substr(text, RSTART + 3)
            return text
        }
        { n = split(substr($0, 3), parts, "|"); for (i = 1; i <= n; i++) choices[$1, counts[$1]++] = parts[i] }
        END { state = seed * 7919 + 1; while (count-- > 0) print expand("<x>") }'
}

draw_changes() {
    expand_patterns "$1" "$2" <<'PATTERNS'
r r1|r2|r3|r4|r5|r6
g <r>|<r>|<r>|<r>|PUBLIC
t s.a|s.b|public.c
p SELECT|SELECT|INSERT|UPDATE|DELETE|ALL|SELECT (note)|UPDATE (note)
o <p> ON <t>|<p> ON <t>|<p> ON <t>|SELECT ON s.v|USAGE ON SEQUENCE s.n|EXECUTE ON FUNCTION s.f()
o CREATE ON SCHEMA s|USAGE ON SCHEMA s|CREATE ON SCHEMA public|TEMP ON DATABASE app|CREATE ON DATABASE app
a LOGIN|NOLOGIN|BYPASSRLS|NOBYPASSRLS|CREATEROLE|NOCREATEROLE|PASSWORD 'first'|PASSWORD 'second'|PASSWORD NULL
a VALID UNTIL '2001-01-01'|VALID UNTIL 'infinity'|CONNECTION LIMIT 0|CONNECTION LIMIT -1
n p1|p2
u id % 2 = 0|id > 2|note = current_user|true
x GRANT <o> TO <g>;|GRANT <o> TO <g>;|GRANT <o> TO <g>;|GRANT <o> TO <r> WITH GRANT OPTION;
x SET ROLE <r>; GRANT <p> ON <t> TO <g>; RESET ROLE;|REVOKE <o> FROM <g> CASCADE;|REVOKE ALL ON <t> FROM <g> CASCADE;
x REVOKE CONNECT ON DATABASE app FROM <g>; GRANT CONNECT ON DATABASE app TO <r>, <r>, <r>, <r>;
x GRANT <r> TO <r>;|GRANT <r> TO <r> WITH ADMIN OPTION;|REVOKE <r>, <r> FROM <r>, <r>;|ALTER ROLE <r> <a>;|ALTER ROLE <r> <a>;
x ALTER TABLE <t> OWNER TO <r>;|ALTER VIEW s.v OWNER TO <r>;|ALTER FUNCTION s.f() OWNER TO <r>;
x ALTER TABLE <t> ENABLE ROW LEVEL SECURITY;|ALTER TABLE <t> <f> ROW LEVEL SECURITY;
f DISABLE|FORCE|NO FORCE
x CREATE POLICY <n> ON <t> TO <g> USING (<u>);|CREATE POLICY <n> ON <t> AS RESTRICTIVE TO <g> USING (<u>);
x DROP POLICY <n> ON <t>;|ALTER POLICY <n> ON <t> USING (<u>);
PATTERNS
}

# The first rule always restricts a role, so that every seed notices lost rules.
draw_rules() {
    rules_seed=$1
    shift
    printf '%s\n' 'x host all r<n> all reject' 'n 1|2|3|4|5|6' | expand_patterns "$rules_seed" 1
    printf '%s\n' 'x <k> <d> <r> all <m>' 'k host|host|hostssl|hostnossl' 'd all|app|postgres' 'r r<n>|r<n>,r<n>|+r<n>' \
        'n 1|2|3|4|5|6' "m $(echo "$*" | tr ' ' '|')" | expand_patterns $((rules_seed + 1)) 4 |
        sed '/ cert$/s/^[a-z]*/hostssl/'
    echo 'host all r1,r2,r3,r4,r5,r6 all scram-sha-256'
}

observe_logins() {
    for role in $ROLES; do
        for password in first second; do
            if PGPASSWORD=$password sql -w "host=127.0.0.1 port=$1 dbname=app user=$role sslmode=$2" -c '' 2>/dev/null; then
                echo "$role logs in with the $password password"
            else
                echo "$role is refused with the $password password"
            fi
        done
    done
}

list_attempts() {
    for table in s.a s.b public.c; do
        printf '%s\n' "SELECT sum(id) FROM $table" "SELECT count(note) FROM $table" "INSERT INTO $table VALUES (8, 'r1')" \
            "UPDATE $table SET note = 'r2'" "DELETE FROM $table" "COMMENT ON TABLE $table IS 'owned'" \
            "SELECT has_table_privilege('$table', 'SELECT WITH GRANT OPTION')"
    done
    printf '%s\n' 'SELECT sum(id) FROM s.v' "SELECT has_sequence_privilege('s.n', 'USAGE')" 'SELECT s.f()' \
        'CREATE VIEW s.made AS SELECT' 'CREATE VIEW public.made AS SELECT' 'CREATE SCHEMA made' 'CREATE ROLE made' \
        "SELECT has_database_privilege('app', 'TEMP')"
    for other in $ROLES; do printf '%s\n' "SET LOCAL ROLE $other" "SELECT pg_has_role('$other', 'MEMBER WITH ADMIN OPTION')"; done
}

observe_rights() {
    for role in $ROLES; do
        list_attempts | while read -r attempt; do
            printf '%s\n' "BEGIN; SET LOCAL SESSION AUTHORIZATION $role;" "\\echo -n '$role: $(echo "$attempt" | tr -d \'): '" \
                "$attempt;" '\echo :SQLSTATE :ROW_COUNT' 'ROLLBACK;'
        done
    done | psql -X -q -A -t -0 "$@" 2>/dev/null | tr '\0' ' '
}

# An observation must have successes and refusals, so that two failures cannot pass for equal.
same_access() {
    check "$1" 'mixed' "$(diff "$2" "$3" | head -n 12; grep -q ' 00000 ' "$3" && grep -q ' 42501 ' "$3" && echo mixed)"
}
