#!/bin/bash
# cairn-store prints the directory of the node's store, or fails with the reason. It changes nothing.
#
# An existing store is always preferred to a new one, so that a changed mount never gives an empty
# database. A new store is the directory "cairn" in PGDATA, or else in a volume at one of the paths of the
# PostgreSQL image, or else /var/lib/cairn. Any user who can write a volume can create that subdirectory
# with a private mode, and it does not depend on the path at which the volume is mounted.
set -euo pipefail
shopt -s nullglob
OWN=/var/lib/cairn POSTGRES=/var/lib/postgresql

note() { echo "cairn-store: $*" >&2; }
fail() { note "$*" && exit 2; }

is_mount() { cut -d ' ' -f 5 /proc/self/mountinfo | grep -xF -e "${1// /\\040}" >/dev/null; }

# Prints the nearest existing directory of a path, without symbolic links.
find_existing() {
    local path=$1
    until [ -e "$path" ]; do path=$(dirname "$path"); done
    realpath "$path"
}

is_on_volume() {
    local path
    path=$(find_existing "$1")
    until [ "$path" = / ] || is_mount "$path"; do path=$(dirname "$path"); done
    [ "$path" != / ]
}

# Sets `volumes` to the mounts at the paths of the PostgreSQL image, with the innermost ones first.
find_volumes() {
    local path
    volumes=()
    for path in $POSTGRES/data "$POSTGRES"/*/docker "$POSTGRES"/[0-9]* $POSTGRES; do
        if is_mount "$path"; then volumes+=("$path"); fi
    done
}

# Sets `data` to PGDATA. Without a volume, the PostgreSQL image keeps its own paths in an anonymous one,
# and the equivalent here is /var/lib/cairn.
read_pgdata() {
    data=${PGDATA:-}
    [ -n "$data" ] || return 0
    [[ $data == /* ]] || fail "PGDATA must be an absolute path, unlike \"$data\"."
    data=${data%/}
    if is_on_volume "$data"; then return; fi

    [ ${#volumes[@]} = 0 ] ||
        fail "PGDATA ($data) is outside the volume at ${volumes[0]}, so the data would be lost with the container."
    [[ $data/ != $POSTGRES/* ]] || data=''
}

# Sets `stores` to those of the given directories that are stores. A volume may be mounted twice.
find_stores() {
    local path known
    stores=()
    for path; do
        [ -e "$path/IDENTITY" ] || continue
        for known in "${stores[@]}"; do [ ! "$known" -ef "$path" ] || continue 2; done
        stores+=("$path")
    done
}

# Fails if one of the directories has, or may have, a database that a new store would hide.
refuse_other_data() {
    local path
    for path; do
        [[ -d $path && $path != */lost+found ]] || continue
        [[ -r $path && -x $path ]] ||
            fail "user $(id -u) cannot read $path, which may hold a database. If PostgreSQL wrote it, mount" \
                "an empty volume, and copy the data with \"cairnctl import\". Otherwise give it to this user."
        [ ! -e "$path/PG_VERSION" ] ||
            fail "$path holds the files of PostgreSQL, which Cairn cannot read. Mount an empty volume, and" \
                "copy the data with \"cairnctl import\"."
    done
}

# The image's own directory is private even while it is empty. Its number of links shows another user
# whether it has subdirectories, as a store does.
refuse_own_data() {
    [[ ! -d $OWN || $(stat -c %h $OWN) -le 2 ]] || refuse_other_data $OWN
}

# Prints the path of a new store in the directory.
place_store() {
    local existing name
    existing=$(find_existing "$1")
    [[ -d $existing && -w $existing ]] ||
        fail "user $(id -u) cannot write to $existing. Run \"chown $(id -u)\" on the directory that is mounted" \
            "there, or use a named volume at $POSTGRES/data."
    for name in postgresql.conf pg_hba.conf pg_ident.conf; do
        [ ! -e "$1/$name" ] ||
            fail "Cairn does not read $1/$name. Mount settings elsewhere and name them with \"-c config_file=FILE\"," \
                "and set login rules with ALTER SYSTEM."
    done
    echo "$1/cairn"
}

choose_in_pgdata() {
    local path places=("${volumes[@]}" "$POSTGRES/data" "$POSTGRES"/*/docker "$POSTGRES"/[0-9]*) subdirectories=()
    find_stores "$data/cairn" "$data"
    if [ ${#stores[@]} -gt 0 ]; then echo "${stores[0]}" && return; fi

    # Other subdirectories of a volume may belong to other containers.
    for path in "${places[@]}"; do subdirectories+=("$path/cairn"); done
    find_stores $OWN "${places[@]}" "${subdirectories[@]}"
    [ ${#stores[@]} = 0 ] || fail "PGDATA ($data) has no store, but ${stores[0]} has one. Remove PGDATA to use it."
    refuse_other_data "$data" "$data/cairn" "${subdirectories[@]}"
    refuse_own_data
    place_store "$data"
}

choose_in_volumes() {
    local volume directories=()
    for volume in "${volumes[@]}"; do directories+=("$volume" "$volume"/{*,*/*,*/*/cairn}); done
    find_stores "${directories[@]}" $OWN
    [ ${#stores[@]} -le 1 ] ||
        fail "both ${stores[0]} and ${stores[1]} are stores. Choose one with CAIRN_STORE, or remove the other."

    if [ ${#stores[@]} = 0 ]; then
        refuse_other_data "${directories[@]}"
        refuse_own_data
        place_store "${volumes[0]}"
        return
    fi
    [ "${stores[0]}" != $OWN ] ||
        fail "the data is in $OWN, and not in the volume at ${volumes[0]}, so it could be lost with the container." \
            "Copy $OWN to ${volumes[0]}/cairn. If $OWN is a named volume too, set CAIRN_STORE=$OWN instead."
    echo "${stores[0]}"
}

find_volumes
read_pgdata
if [ -n "$data" ]; then
    choose_in_pgdata
elif [ ${#volumes[@]} -gt 0 ]; then
    choose_in_volumes
else
    echo $OWN
fi
