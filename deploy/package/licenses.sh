#!/bin/sh
# licenses.sh DIR [LIBRARY...] copies copyright notices into DIR: Cairn's NOTICE, those of the packages that are
# compiled into the programs, and those of the packages that contain the given shared libraries.
set -eu
directory=$1
shift
install -D -m 644 NOTICE "$directory/NOTICE"
install -D -m 644 deploy/package/coordinate-systems.txt "$directory/coordinate-systems"
if ! command -v dpkg-query >/dev/null; then
    echo "warning: dpkg is missing, so add the licenses of the libraries before you distribute this build" >&2
    exit 0
fi
packages=$(awk '$1 == "build" && $2 ~ /^(libstemmer-|liblingua-|libjs-)/ { print $2 }' deploy/packages.txt)
packages="$packages proj-data"
for library; do
    packages="$packages $(dpkg-query --search "*/${library##*/}" | cut -d : -f 1)"
done
for package in $packages; do
    install -D -m 644 "/usr/share/doc/$package/copyright" "$directory/$package"
done
