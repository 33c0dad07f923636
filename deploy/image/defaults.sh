#!/bin/bash
# cairn-defaults DATABASE gives a new cluster the time zone and the locale that PostgreSQL's initdb would
# take from TZ, LANG, LC_* and POSTGRES_INITDB_ARGS. It fails for a choice that cannot take effect.
# A locale cannot be changed, so it replaces template1, postgres and DATABASE, which must still be empty.
set -euo pipefail
DATABASE=${1:?usage: cairn-defaults DATABASE}
DEFAULT_LOCALE=C.UTF-8 DATE_ORDERS=/usr/share/cairn/date-orders
LANGUAGES='ar:arabic hy:armenian eu:basque ca:catalan da:danish nl:dutch en:english C:english POSIX:english
    fi:finnish fr:french de:german el:greek hi:hindi hu:hungarian id:indonesian ga:irish it:italian
    lt:lithuanian ne:nepali no:norwegian pt:portuguese ro:romanian ru:russian sr:serbian es:spanish
    sv:swedish ta:tamil tr:turkish yi:yiddish'
declare -A given # The options of initdb, by their long names.

# Such a session has no timeouts, and shows the node's own time zone and order of dates.
export PGOPTIONS='-c cairn.tool_session=data'
unset PGTZ PGDATESTYLE

note() { echo "cairn-defaults: $*" >&2; }
fail() { note "$*" && exit 1; }
refuse() { fail "POSTGRES_INITDB_ARGS cannot have $*"; }

# Runs the SQL on standard input. A warning means that an option had no effect, so it is a failure too.
run_sql() {
    local messages
    messages=$(psql -XwqAt -v ON_ERROR_STOP=1 -U cairn -d cairn "$@" 2>&1 >/dev/null) &&
        [[ $messages != *WARNING:* ]] && return
    echo "$messages" >&2
    return 1
}

read_arguments() {
    while [ $# -gt 0 ]; do
        [[ $1 != --*=* ]] || set -- "${1%%=*}" "${1#*=}" "${@:2}"
        [[ $1 != -[AET]?* ]] || set -- "${1:0:2}" "${1:2}" "${@:2}"
        case $1 in
        -A) set -- --auth "${@:2}" ;;
        -E) set -- --encoding "${@:2}" ;;
        -T) set -- --text-search-config "${@:2}" ;;
        --no-locale) set -- --locale C "${@:2}" ;;
        -k | --data-checksums) shift ;; # Every file of a store has checksums.
        --no-instructions) shift ;;     # The image prints none.
        --auth | --auth-host | --auth-local | --encoding | --text-search-config | --locale | --locale-provider | \
            --icu-locale | --icu-rules | --builtin-locale | --lc-collate | --lc-ctype | --lc-messages | \
            --lc-monetary | --lc-numeric | --lc-time)
            [ $# -gt 1 ] || refuse "$1 without a value."
            given[${1#--}]=$2
            shift 2
            ;;
        -c | --set) refuse "$1. Give the container the command \"postgres -c NAME=VALUE\"." ;;
        *) refuse "$1, which Cairn does not support." ;;
        esac
    done
}

# Prints the locale of a category, such as "collate".
find_locale() {
    local variable=LC_${1^^}
    echo "${given[lc-$1]:-${given[locale]:-${LC_ALL:-${!variable:-${LANG:-$DEFAULT_LOCALE}}}}}"
}

is_utf8() { [[ ${1,,} =~ ^(utf[-_]?8|unicode)$ ]]; }
is_default_locale() { [[ $1 == C.* ]] && is_utf8 "${1#C.}"; }

# The methods of initdb apply only to clients in the container. The node's own user may always use the Unix
# socket, and other clients there need a password.
check_arguments() {
    local host=${given[auth-host]:-${given[auth]:-md5}} socket=${given[auth-local]:-${given[auth]:-md5}} ctype
    [[ $host =~ ^(scram-sha-256|md5)$ || $host = "${POSTGRES_HOST_AUTH_METHOD:-}" ]] ||
        refuse "the method $host for TCP, unless POSTGRES_HOST_AUTH_METHOD names it too."
    [[ $socket =~ ^(scram-sha-256|md5|peer|trust)$ ]] || refuse "the method $socket for the Unix socket."
    [[ ${given[lc-messages]:-C} =~ ^(C|POSIX|en)([._]|$) ]] || refuse '--lc-messages for another language than English.'

    is_utf8 "${given[encoding]:-UTF8}" || refuse "the encoding ${given[encoding]}, because Cairn stores text as UTF8."
    ctype=$(find_locale ctype)
    [[ ! $ctype =~ \.([^@]*) ]] || is_utf8 "${BASH_REMATCH[1]}" ||
        fail "the locale $ctype needs another encoding, but Cairn stores text as UTF8."
}

# The node's own configuration takes precedence, as "postgres -c" does over the file that initdb writes.
set_default() {
    run_sql -v name="$1" -v value="$2" <<'END' || fail "could not set $1 to \"$2\", which comes from $3"
SELECT set_config(name, :'value', true) FROM pg_settings WHERE name = :'name';
SELECT CASE WHEN :'value' = boot_val THEN format('ALTER SYSTEM RESET %I', name)
    ELSE format('ALTER SYSTEM SET %I = %L', name, :'value') END
FROM pg_settings WHERE name = :'name' AND (source = 'cluster' OR source = 'default' AND setting <> :'value') \gexec
END
}

set_defaults() {
    local zone=${TZ:-UTC} time order ctype search=simple
    zone=${zone#:}
    set_default TimeZone "${zone#/usr/share/zoneinfo/}" TZ

    time=$(find_locale time)
    order=$(awk -v name="${time%%[.@]*}" '$1 == name { print $2 }' $DATE_ORDERS)
    set_default DateStyle "ISO, ${order:-MDY}" "the locale $time"

    ctype=$(find_locale ctype)
    if [[ " $LANGUAGES" =~ \ "${ctype%%[-_.@]*}":([a-z]+) ]]; then search=${BASH_REMATCH[1]}; fi
    search=${given[text-search-config]:-$search}
    set_default default_text_search_config "pg_catalog.${search#pg_catalog.}" 'the locale or --text-search-config'
}

# Sets `clauses` to the locale's options of CREATE DATABASE. It is empty for the default locale.
build_clauses() {
    local name quote=\'
    clauses=''
    given[lc-collate]=$(find_locale collate) given[lc-ctype]=$(find_locale ctype)
    if is_default_locale "${given[lc-collate]}" && is_default_locale "${given[lc-ctype]}" &&
        [ "${given[locale-provider]:-libc}${given[icu-locale]:-}${given[icu-rules]:-}${given[builtin-locale]:-}" = libc ]; then
        return
    fi
    [[ ${given[locale-provider]:-libc} =~ ^(libc|icu|builtin)$ ]] || refuse "the locale provider ${given[locale-provider]}."
    for name in locale lc-collate lc-ctype locale-provider icu-locale icu-rules builtin-locale; do
        [ -z "${given[$name]:-}" ] || clauses+=" ${name//-/_} '${given[$name]//$quote/$quote$quote}'"
    done
}

# replace_database NAME creates the database again with the locale, and keeps its owner and its comment.
replace_database() {
    local other=cairn
    [ "$1" != cairn ] || other=postgres
    run_sql -d $other -v name="$1" -v clauses="$clauses" <<'END' || fail "could not create the database $1 with$clauses"
SELECT coalesce(min(pg_get_userbyid(datdba)), 'cairn') AS owner, count(*) > 0 AS exists,
    coalesce(min(shobj_description(oid, 'pg_database')), '') AS comment, :'name' = 'template1' AS is_template
FROM pg_database WHERE datname = :'name' \gset
\if :exists
ALTER DATABASE :"name" IS_TEMPLATE false;
DROP DATABASE :"name" WITH (FORCE);
\endif
CREATE DATABASE :"name" TEMPLATE template0 OWNER :"owner" :clauses;
SELECT format('ALTER DATABASE %I IS_TEMPLATE true', :'name') WHERE :'is_template' \gexec
COMMENT ON DATABASE :"name" IS :'comment';
END
}

# With these settings, a statement that needs a format that Cairn lacks fails, and gives no English result.
set_formats() {
    local category locale
    for category in monetary numeric time; do
        locale=$(find_locale $category)
        [[ ! $locale =~ ^(C|POSIX|en_US)(\.|$) ]] || continue
        run_sql -v name="$1" -v setting="lc_$category" -v locale="$locale" \
            <<<"ALTER DATABASE :\"name\" SET :setting = :'locale'"
    done
}

# The PostgreSQL image also lets the shell split and unquote the variable.
eval "read_arguments ${POSTGRES_INITDB_ARGS:-}"
check_arguments
build_clauses
set_defaults

# An earlier start may have failed after it had replaced a database, beginning with template1.
is_original=$(psql -XwAt -U cairn -d cairn -c "SELECT EXISTS (SELECT FROM pg_database WHERE datname = 'template1' AND oid = 1)")
databases=(template1 postgres)
[[ $DATABASE =~ ^(template1|postgres)$ ]] || databases+=("$DATABASE")
for database in "${databases[@]}"; do
    [ -z "$clauses" ] && [ "$is_original" = t ] || replace_database "$database"
    set_formats "$database"
done
