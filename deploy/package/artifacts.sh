#!/bin/sh
# artifacts.sh PROGRAMS DIR adds the image, the chart, the notices and the checksums to the packages and
# archives in DIR. `make artifacts` runs it.
set -eu
umask 022
programs=$1 output=$(realpath "$2")
PATH=$PWD/build/conda/bin:$PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
fail() { echo "artifacts: $*" >&2 && exit 1; }

image=$output/cairn-image-$RELEASE-$(uname -m).tar
[ -d build/postgresql-18 ] || fail 'the image needs pg_dump 18. Install micromamba, and try again.'
IMAGE=localhost/cairn:$RELEASE deploy/image.sh --programs "$programs" --save "$image"
[ -s "$image" ] || fail 'the image was not built.'
gzip -n "$image"

# The packaged chart names the image of its own release.
cp -R deploy/helm/cairn "$work/chart"
sed -i "s/^  tag: latest\$/  tag: \"$RELEASE\"/" "$work/chart/values.yaml"
cp LICENSE "$work/chart"
helm package "$work/chart" --destination "$output"

# Each artifact contains the licenses of the libraries that it ships.
cp LICENSE NOTICE "$output"
rm -f "$output/SHA256SUMS"
(cd "$output" && sha256sum -- * >"$work/SHA256SUMS")
mv "$work/SHA256SUMS" "$output"
