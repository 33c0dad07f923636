#!/bin/sh
# Runs `make install` into a temporary directory and checks the files that a package would contain.
. "$(dirname "$0")/common.sh"
DIR=$(mktemp -d)
if [ "$(realpath "$1")" != "$(realpath build)" ]; then # the Makefile installs the plain build
    echo "0 passed, 0 failed"
    exit 0
fi
make -s install DESTDIR="$DIR" PREFIX=/opt/cairn >"$DIR/out" 2>&1
round_is 'make install' "$?"
"$DIR/opt/cairn/bin/cairnd" version | grep -q '^cairnd '
round_is 'the program' "$?"
grep -q '^ExecStart=/opt/cairn/bin/cairnd start ' "$DIR/opt/cairn/lib/systemd/system/cairnd.service"
round_is 'the unit starts it' "$?"
unit=$DIR/opt/cairn/lib/systemd/system/cairnd.service
check 'a new one is secure' 0 "$(grep -c '^Environment=.*--insecure' "$unit")"
sed -i '/^Environment=/s/"$/ --insecure"/' "$unit"
make -s install DESTDIR="$DIR" PREFIX=/opt/cairn >"$DIR/out" 2>&1
check 'an insecure one stays so' 1 "$(grep -c '^Environment=.*7480 --insecure"$' "$unit")"
test -s "$DIR/opt/cairn/share/doc/cairn/packages.txt" && test -s "$DIR/opt/cairn/lib/sysusers.d/cairn.conf"
round_is 'what a second machine needs' "$?"
end_rounds
