#!/bin/sh
# package_test.sh VERSION builds the packages and archives, and uses each as a new user would, in a
# fresh Debian container with systemd and without a network. `make package-test` runs it as root.
#
# package_scenarios.sh has the steps inside the container. The upgrade starts from the package that
# OLD_DEB names, or else from this build under an earlier version number. ARTIFACTS names a directory with
# packages and archives that are already built.
set -eu
export CONTAINER_ENGINE=podman CONTAINER_DIR="${CONTAINER_DIR:-$PWD/build/containers}"
. deploy/container.sh
choose_engine
work=$(mktemp -d)
container=cairn-package-$$
trap 'podman rm --force --ignore --time 0 "$container" >/dev/null; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
files=$work/files
install -d "$files/old"

# The dependencies are in apt's cache but not installed, so the package has to declare them.
cached="procps $(awk '$1 == "run" { print $2 }' deploy/packages.txt | xargs)"
image=localhost/cairn-package-test:$(echo "$cached" | cksum | cut -d ' ' -f 1)
if ! podman image exists "$image"; then
    note "building a Debian system with systemd"
    mmdebstrap --quiet --variant=minbase --mode=root --include=systemd,systemd-sysv,dbus --skip=cleanup/apt \
        --customize-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get install -qq --download-only $cached" \
        bookworm "$work/debian.tar"
    podman import --quiet "$work/debian.tar" "$image"
fi

export DPKG_DEB_COMPRESSOR_LEVEL=1
if [ -n "${OLD_DEB:-}" ]; then
    cp "$OLD_DEB" "$files/old/cairn_old.deb"
else
    make -s deb DIST_DIR="$files/old" PACKAGE_VERSION="$1~earlier"
fi
if [ -n "${ARTIFACTS:-}" ]; then
    cp "$ARTIFACTS"/cairn_*.deb "$ARTIFACTS"/cairn-[0-9]*.tar.gz "$files"
else
    make -s deb dist DIST_DIR="$files"
fi
lintian --allow-root --fail-on error,warning "$files"/cairn_*.deb

git clone --quiet "file://$PWD" "$work/clone"
mkdir "$work/clone/build" && ln -s "$PWD/build/gcc" "$work/clone/build/gcc"
make -s -C "$work/clone" -j"$(nproc)" PROGRAMS= install DESTDIR="$files/from-source"
rm -rf "$work/clone"
git show 6ea44e6d:deploy/cairnd.service >"$files/released.service"
git rev-parse HEAD | cut -c 1-12 >"$files/commit"
cp deploy/package/package_scenarios.sh deploy/package/answers.* deploy/packages.txt "$files"

for scenario in package cluster archive source; do
    # systemd needs SYS_ADMIN to set up the unit's sandbox.
    podman run --detach --name "$container" --network none --systemd always --cap-add SYS_ADMIN \
        --volume "$files:/files:ro" "$image" /sbin/init >/dev/null
    timeout 600 podman exec "$container" /files/package_scenarios.sh "$scenario" ||
        echo "FAILED: the scenario $scenario"
    podman rm --force --time 0 "$container" >/dev/null
done | tee "$work/results"
echo "$(grep -c '^ok' "$work/results") passed, $(grep -c '^FAILED' "$work/results") failed"
grep -q '^ok: source' "$work/results" && ! grep -q '^FAILED' "$work/results"
