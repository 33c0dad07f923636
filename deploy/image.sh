#!/bin/sh
# image.sh: builds the container image (IMAGE, default localhost/cairn:latest) from what git tracks, so that a
# build tree or a local file never ends in it.
#
#   image.sh [--programs DIR] [--save FILE]
#
# --programs takes the programs from DIR and their libraries from this machine instead of compiling them.
# --save writes an archive for `docker load`.
# Without --programs, the compiler comes from build/gcc, which compiler.sh installs with micromamba.
# The image's pg_dump, pg_dumpall and pg_restore come from build/postgresql-18, which deps.sh installs with micromamba.
set -eu
. "$(dirname "$0")/container.sh"
programs='' archive=''
while [ $# -gt 0 ]; do
    case $1 in
    --programs) programs=${2:?--programs needs a directory} ;;
    --save) archive=${2:?--save needs a file name} ;;
    *) echo "usage: image.sh [--programs DIR] [--save FILE]" >&2 && exit 2 ;;
    esac
    shift 2
done
choose_engine
[ -n "${CONTAINER_OFFLINE:-}" ] || [ "$(uname -s)" != Linux ] || "$ROOT/deploy/deps.sh" pg-dump
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
if [ -n "$programs" ]; then
    "$ROOT/deploy/image/rootfs.sh" "$programs" "$context/image"
    sed -n 's/--from=build //; /^FROM scratch/,$p' "$ROOT/deploy/Dockerfile" >"$context/Dockerfile"
    set -- --network=none
else
    fetch_base
    (cd "$ROOT" && git ls-files -z | xargs -0 sh -c 'for f; do [ -f "$f" ] && printf "%s\0" "$f"; done' sh |
        tar --null -T - -cf -) | tar -xf - -C "$context"
    if [ -z "${CONTAINER_OFFLINE:-}" ]; then
        "$ROOT/deploy/compiler.sh" install
    elif [ ! -x "$ROOT/build/gcc/gcc" ]; then
        echo 'image.sh: an offline build needs build/gcc. Run "deploy/compiler.sh install" while you are online.' >&2
        exit 1
    fi
    mkdir "$context/build" && cp -a "$ROOT/build/gcc" "$context/build"
    if [ -d "$ROOT/build/postgresql-18" ]; then
        (cd "$ROOT" && cp --parents build/postgresql-18/bin/pg_dump build/postgresql-18/bin/pg_dumpall \
            build/postgresql-18/bin/pg_restore build/postgresql-18/conda-meta/postgresql-*.json "$context")
    fi
    set -- -f "$context/deploy/Dockerfile" --build-arg "BASE=$BASE" \
        --build-arg "COMMIT=$(git -C "$ROOT" rev-parse --short=12 HEAD)"
    if [ -n "${CONTAINER_OFFLINE:-}" ]; then
        set -- "$@" --network=none
    elif [ "$ENGINE" = podman ]; then
        set -- "$@" --network=host
    fi
fi
note "building $IMAGE with $ENGINE"
[ "$ENGINE" = docker ] || set -- "$@" --pull-never --format docker # Only this format keeps health checks.
engine build "$@" -t "$IMAGE" "$context"
engine image inspect --format '{{.Id}} {{.Size}} bytes, user {{.Config.User}}' "$IMAGE"
[ -d "$ROOT/build/postgresql-18" ] ||
    note "warning: the image has only Debian's pg_dump. To import from PostgreSQL 18, install micromamba and build it again."
if [ -n "$archive" ]; then
    engine save "$IMAGE" >"$archive"
fi
