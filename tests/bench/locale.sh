#!/bin/sh
# Compares the CPU time of sorts, index builds, range scans and lookups of text under a locale.
#
#     locale.sh CAIRN_URL CAIRN_PID POSTGRES_URL POSTMASTER_PID
#
# Both servers run on this machine, are otherwise idle, and have no database named bench_*. The URLs
# name a superuser and no database. ONLY is a pattern that selects measurements by name.
set -eu
CAIRN=$1 CAIRN_PID=$2 POSTGRES=$3 POSTMASTER_PID=$4
ROWS=300000
TARGETS='cairn cairn_c glibc icu'
script=$(mktemp)
trap 'rm "$script"' EXIT

choose() {
    case $1 in
    cairn*) server=$CAIRN pid=$CAIRN_PID ;;
    *) server=$POSTGRES pid=$POSTMASTER_PID ;;
    esac
    url=$server/bench_$1
}

load() { # TARGET OPTIONS
    choose "$1"
    psql -Xq "$server/template1" -c "CREATE DATABASE bench_$1 TEMPLATE template0 $2"
    psql -Xq -v ON_ERROR_STOP=1 "$url" <<SQL
CREATE TABLE person (id int PRIMARY KEY, name text, accented text);
INSERT INTO person SELECT i, name, translate(name, 'ou', 'öé') FROM generate_series(1, $ROWS) i,
    initcap(translate(overlay(left(md5(i::text), 18) PLACING ' ' FROM 8), '0123456789', 'hilmnorstu')) name;
CREATE TABLE keyless AS TABLE person;
CREATE INDEX ON keyless (name);
CREATE TABLE indexed (LIKE person INCLUDING ALL);
INSERT INTO indexed TABLE person;
CREATE INDEX ON indexed (name);
CREATE TABLE account (login text PRIMARY KEY, id int);
INSERT INTO account SELECT 'user' || id || '@example.com', id FROM person;
VACUUM ANALYZE;
SQL
}

# The postmaster's figures include a session once its process has ended.
cpu_ms() {
    sleep 0.1
    awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15 + $16 + $17) * 1000 / hz }' "/proc/$pid/stat"
}

measure() { # NAME EXECUTIONS SQL
    echo "$1" | grep -qE "${ONLY:-.}" || return 0
    printf '\\set n random(1, %s)\n%s\n' $ROWS "$3" >"$script"
    for rep in $(seq "${REPS:-3}"); do
        for target in $TARGETS; do
            choose "$target"
            before=$(cpu_ms)
            pgbench -n -M prepared -t "$2" -f "$script" "$url" >/dev/null
            echo "FIG bench=locale target=$target metric=$1" \
                "value=$((($(cpu_ms) - before) * 1000 / $2)) unit=us rep=$rep"
        done
    done
}

load cairn "LOCALE 'en_US.UTF-8'"
load cairn_c ''
load glibc "LOCALE 'en_US.UTF-8'"
load icu "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'"
login="'user' || :n::text || '@example.com'"
(
    REPS=1
    measure range_first_read 1 "SELECT name FROM indexed WHERE name > 'B' ORDER BY name OFFSET $ROWS"
)
measure sort 2 "SELECT name FROM person ORDER BY name OFFSET $ROWS"
measure sort_accented 2 "SELECT accented FROM person ORDER BY accented OFFSET $ROWS"
measure sort_first_ten 8 'SELECT name FROM person ORDER BY name LIMIT 10'
measure index_build 2 'CREATE INDEX built ON person (name); DROP INDEX built'
measure range_without_index 8 "SELECT count(*) FROM person WHERE name >= 'C' AND name < 'F'"
measure range_of_index 40 "SELECT sum(length(name)) FROM indexed WHERE name >= 'C' AND name < 'F'"
measure range_with_rows 200 "SELECT sum(length(accented)) FROM indexed WHERE name >= 'Ca' AND name < 'Cc'"
measure range_with_keyless_rows 200 "SELECT sum(length(accented)) FROM keyless WHERE name >= 'Ca' AND name < 'Cc'"
measure range_page 4000 "SELECT * FROM account WHERE login > $login ORDER BY login LIMIT 50"
measure lookup 10000 "SELECT id FROM account WHERE login = $login"
measure lookup_join 100 "SELECT sum(a.id) FROM generate_series(:n::int, :n::int + 999) i,
    LATERAL (SELECT id FROM account WHERE login = 'user' || i || '@example.com') a"
measure grouping 5 'SELECT count(*) FROM (SELECT FROM person GROUP BY name) s'
