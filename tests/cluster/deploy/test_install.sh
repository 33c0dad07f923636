#!/bin/sh
# Runs `make install` into a temporary directory and checks the files that a package would contain.
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)
if [ "$(realpath "$1")" != "$(realpath build)" ]; then
    skip 'the Makefile installs only the programs in build/'
fi
make -s install PROGRAMS=build DESTDIR="$DIR" PREFIX=/opt/cairn >"$DIR/out" 2>&1
round_is 'make install' "$?"
"$DIR/opt/cairn/bin/cairnd" version | grep -q '^cairnd '
round_is 'the program' "$?"
grep -q '^ExecStart=/opt/cairn/bin/cairnd start ' "$DIR/opt/cairn/lib/systemd/system/cairnd.service"
round_is 'the unit starts it' "$?"
unit=$DIR/opt/cairn/lib/systemd/system/cairnd.service
check 'a new one is secure' 0 "$(grep -c '^Environment=.*--insecure' "$unit")"
conf=$DIR/opt/cairn/etc/cairn/cairnd.conf
"$1/cairnd" config check "$conf" >"$DIR/out"
round_is 'the settings file is valid' "$?"
"$1/cairnctl" token first >"${conf%/*}/token"
sed -i 's/^#\([A-Za-z]\)/\1/' "$conf"
check 'so are its examples' '' "$("$1/cairnd" config check "$conf" 2>&1 >"$DIR/out")"
echo 'Environment="CAIRN_OPTIONS=--sql 127.0.0.1:7432 --rpc 127.0.0.1:7500 --http 127.0.0.1:7480 --insecure"' >"$unit"
make -s install PROGRAMS=build DESTDIR="$DIR" prefix=/opt/cairn >"$DIR/out" 2>&1
check 'an insecure one stays so' 1 "$(grep -c '^Environment="CAIRN_OPTIONS=--insecure"$' "$unit")"
test -s "$DIR/opt/cairn/share/doc/cairn/packages.txt" && test -s "$DIR/opt/cairn/lib/sysusers.d/cairn.conf"
round_is 'what a second machine needs' "$?"
cmp -s NOTICE "$DIR/opt/cairn/share/doc/cairn/NOTICE"
round_is 'the notices of other works' "$?"

share=$DIR/opt/cairn/share
for program in cairnd cairnctl cairnsql; do
    check "$program --version" 1 "$("$1/$program" --version | grep -cE ' [0-9]+\.[0-9].*commit ([0-9a-f]{12}|unknown)$')"
    tr -d '\\' <"$share/man/man1/$program.1" >"$DIR/page"
    check "the man page of $program has every flag" '' "$("$1/$program" --help | grep -o -e '--[a-z-]*' |
        while read -r flag; do grep -qF -e "$flag" "$DIR/page" || echo "$flag"; done)"
done
completed() { # WORD...: prints what bash offers for the last word
    bash -c '. "$0/$1"; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); "_$1" "$1" "${!#}"; echo "${COMPREPLY[*]}"' \
        "$share/bash-completion/completions" "$@"
}
check 'a subcommand after an option' decommission "$(completed cairnctl --url status node dec)"
check 'an option of a subcommand' --dry-run "$(completed cairnctl node drain 2 --dr)"
check 'a value' virtual "$(completed cairnctl backup create --addressing v)"
check 'shared options' '--zone --cores' "$(completed cairnd config check --zo) $(completed cairnd demo --cor)"
check 'an option of the shell' --csv "$(completed cairnsql --cs)"

make -s uninstall DESTDIR="$DIR" prefix=/opt/cairn >"$DIR/out" 2>&1
check 'make uninstall keeps only the changed configuration' "$conf ${conf%/*}/token" "$(find "$DIR/opt" -type f | sort | xargs)"
end_rounds
