#!/bin/sh
# deps.sh KIND...: installs the packages of these kinds (run, build, test, monitoring, bench, image) from
# packages.txt. It asks no questions, and uses sudo when it does not run as root.
#
# On a system without apt it installs nothing. It checks for the headers, libraries and programs that
# packages.txt lists, using CC, CFLAGS and LDFLAGS, and names those that are missing.
#
# The kind build includes GCC 16, which compiler.sh installs if CC is not set and the system has an older one.
# Programs that Debian lacks are installed from conda-forge into build/conda, if micromamba exists.
# Libraries for Node.js are installed from npm into build/npm, if npm exists.
set -eu
HERE=$(cd "$(dirname "$0")" && pwd)
[ $# -gt 0 ] || set -- build test

# One word per package: the fields of its line after the kind, joined with commas.
entries= conda_entries= npm_entries= test_entries=
for kind in "$@"; do
    found=$(awk -v kind="$kind" -v OFS=, '$1 == kind { $1 = ""; print substr($0, 2) }' "$HERE/packages.txt")
    [ -n "$found" ] || { echo "deps.sh: no kind '$kind' in packages.txt" >&2; exit 2; }
    for entry in $found; do
        case $entry in
        conda-forge/*) conda_entries="$conda_entries ${entry#*/}" ;;
        npm/*) npm_entries="$npm_entries ${entry#*/}" ;;
        *) entries="$entries $entry" ;;
        esac
        [ "$kind" != test ] || test_entries="$test_entries $entry"
    done
done
names_of() { echo "$1" | tr , '\n' | grep -v :; }
checks_of() { echo "$1" | tr , '\n' | grep : || true; }

# ---- with apt ----

is_installed() {
    for name in $(names_of "$1"); do
        dpkg-query -W -f '${Status}' "$name" 2>/dev/null | grep -q 'ok installed' && return
    done
    return 1
}

# Prints the name that this release offers. If it offers none, prints the first, for apt to report.
# A tool of the tests is left out instead, because apt would then not install what the build needs either.
available_name() {
    for name in $(names_of "$1"); do
        if LC_ALL=C apt-cache policy "$name" | grep -q 'Candidate: [0-9]'; then
            echo "$name"
            return
        fi
    done
    case "$test_entries " in
    *" $1 "*) echo "deps: this system does not offer ${1%%,*}, so the checks that need it will fail." >&2 ;;
    *) echo "${1%%,*}" ;;
    esac
}

as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }

install_with_apt() {
    missing=
    for entry in $entries; do
        is_installed "$entry" || missing="$missing $entry"
    done
    [ -n "$missing" ] || { echo "deps: all dependencies are installed"; return; }
    as_root apt-get update -q
    # The tests start their own directory. The package would otherwise serve one on all interfaces.
    case $missing in *' slapd,'*) echo 'slapd slapd/no_configuration boolean true' | as_root debconf-set-selections ;; esac
    # shellcheck disable=SC2046
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
        $(for entry in $missing; do available_name "$entry"; done)
}

# ---- without apt ----

# Prints what is missing, or nothing if the check passes.
# shellcheck disable=SC2086
run_check() {
    what=${1#*:}
    case $1 in
    header:*)
        echo "#include <$what>" | $compiler ${CFLAGS:-} -I/usr/include/postgresql -E -xc - >/dev/null 2>&1 ||
            echo "the header $what"
        ;;
    library:*)
        echo 'int main(void) { return 0; }' | $compiler ${LDFLAGS:-} -o /dev/null -xc - "-l:$what" 2>/dev/null ||
            echo "the library $what"
        ;;
    program:*) command -v "$what" >/dev/null || echo "the program $what" ;;
    file:*) [ -e "$what" ] || echo "$what" ;;
    path:*)
        path=$(printenv "${what%%=*}") || path=${what#*=}
        [ -e "$path" ] || echo "$path, or set ${what%%=*} to its location"
        ;;
    *) echo "a valid check in packages.txt instead of '$1'" ;;
    esac
}

list_missing() {
    for entry in $entries; do
        checks=$(checks_of "$entry")
        [ -n "$checks" ] || echo "    ${entry%%,*}: cannot be checked without apt"
        for check in $checks; do
            run_check "$check" | sed "s/^/    ${entry%%,*}: /"
        done
    done
}

check_without_apt() {
    if ! command -v "${compiler%% *}" >/dev/null; then
        echo "deps: the C compiler '$compiler' is missing. Install gcc, or set CC to another compiler." >&2
        exit 1
    fi
    missing=$(list_missing)
    [ -n "$missing" ] || { echo "deps: all dependencies are installed"; return; }
    cat >&2 <<END
deps: this system has no apt, so nothing was installed. These packages (by their Debian names) are missing:
$missing
Install them with your package manager and try again. For libraries in other locations, set CFLAGS and LDFLAGS.
END
    exit 1
}

# ---- with micromamba ----

# The tests and scripts that need these programs report their absence, so it is not an error here.
install_into() { # PREFIX SPECIFICATION...
    into=$1 && shift
    if [ -d "$into/conda-meta" ]; then verb=install; else verb=create; fi
    command -v micromamba >/dev/null &&
        micromamba $verb -q -y -p "$into" --override-channels -c conda-forge "$@" ||
        echo "deps: micromamba is missing or failed, so these conda-forge packages are not installed: $*" >&2
}

install_with_micromamba() {
    build=${HERE%/*}/build missing=
    for entry in $conda_entries; do
        program=${entry#*,}
        case $program in
        */*) [ -x "$build/$program" ] || install_into "$build/${program%%/*}" "${entry%,*}" ;;
        *) (PATH=$PATH:$build/conda/bin && command -v "$program" >/dev/null) || missing="$missing ${entry%,*}" ;;
        esac
    done
    # shellcheck disable=SC2086
    [ -z "$missing" ] || install_into "$build/conda" $missing
}

# ---- with npm ----

# Each package gets a folder of its own, named after its version. The date pins the packages that it
# depends on. As with micromamba, the tests report a package that is absent.
install_with_npm() {
    for entry in $npm_entries; do
        package=${entry%,*}
        into=${HERE%/*}/build/npm/$package
        [ ! -e "$into/installed" ] || continue
        command -v npm >/dev/null &&
            npm install --prefix "$into" --before "${entry#*,}" --ignore-scripts --no-audit --no-fund \
                --no-update-notifier --no-save --no-package-lock --loglevel error "$package" &&
            : >"$into/installed" ||
            echo "deps: npm is missing or failed, so $package is not installed. Debian's package is named npm." >&2
    done
}

# ---- the compiler ----

provide_compiler() {
    "$HERE/compiler.sh" check "$compiler" && return
    if [ -z "${CC:-}" ] && "$HERE/compiler.sh" install; then
        compiler=$("$HERE/compiler.sh" find)
    else
        echo "deps: the C compiler '$compiler' is missing or is not GCC 16 or later." >&2
        echo 'Set CC to such a compiler, or install micromamba and try again without CC.' >&2
        exit 1
    fi
}

compiler=$("$HERE/compiler.sh" find)
case " $* " in *' build '*) provide_compiler ;; esac

if [ -z "$entries" ]; then
    :
elif command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; then
    install_with_apt
else
    check_without_apt
fi
install_with_micromamba
install_with_npm
