#!/bin/bash
# rootfs.sh BUILD_DIR OUT assembles the files of the image from the programs in BUILD_DIR and from the
# Debian system on which it runs. OUT/root is the root directory. OUT/volumes has the directories of
# /var/lib that the user cairn owns.
set -euo pipefail
umask 022
HERE=$(dirname "$(realpath "$0")")
BUILD=${1:?usage: rootfs.sh BUILD_DIR OUT} OUT=${2:?usage: rootfs.sh BUILD_DIR OUT}
ROOT=$(realpath -m "$OUT/root")
CLIENTS=$(dirname "$(printf '%s\n' /usr/lib/postgresql/*/bin/psql | sort -V | tail -n 1)")
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT

make_directories() {
    install -d "$ROOT"/{etc,run,var/lib,docker-entrypoint-initdb.d,usr/{bin,lib,lib64,libexec,local/bin}}
    install -d -m 1777 "$ROOT/tmp"
    install -d -m 700 "$OUT/volumes/cairn"
    install -d "$OUT/volumes/cairn-secrets" "$OUT/volumes/cairn-backups"
    # A named volume gets the owner and the mode of the directory at which it is mounted.
    install -d -m 1777 "$OUT"/volumes/postgresql/{,data,18,18/docker}
    ln -s usr/bin usr/lib usr/lib64 "$ROOT"
    ln -s ../run "$ROOT/var/run"
    # The second name of the user is for "docker exec -u postgres".
    printf '%s\n' root:x:0:0::/:/bin/bash {cairn,postgres}:x:7432:7432::/var/lib/cairn:/bin/bash >"$ROOT/etc/passwd"
    printf '%s\n' root:x:0: {cairn,postgres}:x:7432: >"$ROOT/etc/group"
    echo 'hosts: files dns' >"$ROOT/etc/nsswitch.conf"
}

# "cairnctl import" needs a pg_dump and a pg_restore that are as new as its source. Those that "deps.sh pg-dump"
# installs use the system's libraries here, because their own would add 10 MB.
copy_dump_programs() {
    local name from=$CLIENTS newer=$HERE/../../build/postgresql-18
    if [ -x "$newer/bin/pg_dump" ]; then
        from=$newer/bin
        install -D -m 644 -t "$ROOT/usr/share/doc/conda-meta" "$newer"/conda-meta/postgresql-*.json
    fi
    for name in pg_dump pg_dumpall pg_restore; do
        install -s -t "$ROOT/usr/libexec" "$from/$name"
        LD_BIND_NOW=1 "$ROOT/usr/libexec/$name" --version
    done
}

# Each client program is called through client.sh, also by scripts that name its usual path.
copy_clients() {
    local program
    copy_dump_programs
    install -s -t "$ROOT/usr/libexec" "$BUILD/cairnsql" \
        "$CLIENTS"/{psql,pg_isready,createdb,createuser,dropdb,dropuser,reindexdb,vacuumdb}
    install "$HERE/client.sh" "$ROOT/usr/local/bin/cairn-client"
    for program in "$ROOT"/usr/libexec/*; do
        ln -s cairn-client "$ROOT/usr/local/bin/${program##*/}"
        ln -s ../local/bin/cairn-client "$ROOT/usr/bin/${program##*/}"
    done
}

copy_programs() {
    local name
    install -s -t "$ROOT/usr/local/bin" "$BUILD/cairnctl"
    # The stack trace of a crash takes its names from the symbol table.
    install -t "$ROOT/usr/local/bin" "$BUILD/cairnd"
    strip --strip-debug "$ROOT/usr/local/bin/cairnd"
    install -t "$ROOT/usr/bin" /bin/bash /bin/busybox /usr/bin/curl /usr/bin/zstd
    copy_clients
    # cairnd loads GEOS and PROJ at first use, so ldd does not list them.
    local spatial=(/usr/lib/*/libgeos_c.so.1 /usr/lib/*/libproj.so.25)
    # The image gets Debian's libraries, even if this machine prefers others, such as a newer compiler's.
    {
        LD_LIBRARY_PATH=${spatial[0]%/*} \
            ldd "$ROOT"/usr/{local/bin/cairn{d,ctl},bin/{bash,busybox,curl,zstd},libexec/*} "${spatial[@]}" |
            awk '/^\t/' | grep -o '/[^ ]*'
        printf '%s\n' "${spatial[@]}"
    } | sort -u >"$WORK/libraries"
    while read -r name; do install -D "$name" "$ROOT/usr${name#/usr}"; done <"$WORK/libraries"
    for name in $(/bin/busybox --list); do
        [ -e "$ROOT/usr/bin/$name" ] || ln -s busybox "$ROOT/usr/bin/$name"
    done
    for name in entrypoint store init defaults kubernetes; do
        install "$HERE/$name.sh" "$ROOT/usr/local/bin/cairn-$name"
    done
    install "$HERE/../health.sh" "$ROOT/usr/local/bin/cairn-health"
    ln -s cairn-entrypoint "$ROOT/usr/local/bin/docker-entrypoint.sh"
}

copy_data() {
    tar -C / --exclude=zoneinfo/right -cf - usr/share/zoneinfo usr/lib/locale/C.utf8 usr/lib/terminfo |
        tar -C "$ROOT" -xf -
    install -D -m 644 -t "$ROOT/etc/ssl/certs" /etc/ssl/certs/ca-certificates.crt
    # Without a grid, PROJ chooses another transformation. The image therefore has the same files as the
    # Debian package, and not those that were added to this machine.
    dpkg-query -L proj-data | grep '^/usr/share/proj/.' | xargs install -D -m 644 -t "$ROOT/usr/share/proj"
    install -d "$ROOT"/usr/share/{cairn,postgresql}
    localedef --no-archive --prefix "$ROOT" -i en_US -f UTF-8 en_US.utf8
    awk -f "$HERE/date_orders.awk" /usr/share/i18n/locales/*_* | sort >"$ROOT/usr/share/cairn/date-orders"
    grep -v ^include_dir "$HERE/../cairnd.conf" >"$ROOT/usr/share/postgresql/postgresql.conf.sample"
    # cairnd loads OpenLDAP's library at first use. It is in the image because libpq needs it too.
    grep -q /libldap "$WORK/libraries"
    install -d "$ROOT/etc/ldap"
    echo 'TLS_CACERT /etc/ssl/certs/ca-certificates.crt' >"$ROOT/etc/ldap/ldap.conf"
    install -m 644 -t "$ROOT/etc" /etc/os-release /etc/debian_version
    install -D -m 644 -t "$ROOT/usr/share/doc/cairn" "$HERE/../../LICENSE"
}

# Cairn uses ICU for collation and case mapping, and libxml2 and imports use its character sets. The
# translated names of currencies, languages, regions, time zones and units are a third of its data and are not used.
trim_icu_data() {
    local library version
    library=$(find "$ROOT/usr" -name 'libicudata.so.*')
    version=${library##*.}
    objcopy -O binary -j .rodata "$library" "$WORK/icudt${version}l.dat"
    printf '%s/*\n' curr lang region translit unit zone >"$WORK/unused.txt"
    /usr/sbin/icupkg -r "$WORK/unused.txt" "$WORK/icudt${version}l.dat"
    (cd "$WORK" && /usr/sbin/genccode -a gcc -e "icudt$version" -f data "icudt${version}l.dat" >/dev/null)
    gcc -shared -s -nostdlib -Wl,-soname,"${library##*/}" -o "$library" "$WORK/data.S"
}

# Records the license and version of each package, in the place where vulnerability scanners look.
record_packages() {
    local package
    install -d "$ROOT/var/lib/dpkg/status.d" "$ROOT/usr/share/common-licenses"
    cp -a /usr/share/common-licenses/. "$ROOT/usr/share/common-licenses"
    (cd "$HERE/../.." && deploy/package/licenses.sh "$ROOT/usr/share/doc/cairn/licenses")
    for package in bash busybox curl zstd ca-certificates tzdata ncurses-base proj-data $(
        { xargs realpath <"$WORK/libraries" && echo "$CLIENTS/psql"; } | sed 's|^/usr|*|' |
            xargs dpkg-query -S | grep -v '^diversion' | cut -d : -f 1 | sort -u
    ); do
        dpkg-query -s "$package" >"$ROOT/var/lib/dpkg/status.d/$package"
        install -d "$ROOT/usr/share/doc/$package"
        gzip -9n <"/usr/share/doc/$package/copyright" >"$ROOT/usr/share/doc/$package/copyright.gz"
    done
}

make_directories
copy_programs
copy_data
trim_icu_data
record_packages
