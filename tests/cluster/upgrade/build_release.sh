#!/bin/sh
# build_release.sh COMMIT DIRECTORY builds cairnd and cairnctl from a commit of this repository, for
# upgrade.sh. The programs are not optimized, because that would take several times as long.
set -eu
[ $# -eq 2 ] || { echo "usage: $0 COMMIT DIRECTORY" >&2; exit 2; }
if ! git cat-file -e "$1" && ! { git fetch -q --unshallow && git cat-file -e "$1"; }; then
    echo "$0: the history lacks commit $1; set PREVIOUS_BUILD to a directory with its programs" >&2
    exit 1
fi
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
trap 'exit 1' INT TERM
git archive "$1" | tar -x -C "$tree"
# The path of a compiler in build/gcc is relative.
mkdir "$tree/build" && ln -s "$PWD/build/gcc" "$tree/build/gcc"
unset MAKEFLAGS MFLAGS WERROR VARIANT
# The two lists name the objects that are optimized regardless of OPT.
# The older compilers of these releases cleared all bytes of an initialized union.
make -s -C "$tree" -j"$(nproc)" OPT=-O0 DEBUG_INFO= WARN=-w KERNEL_OBJ= SIMD_OBJ= \
    CC="$(deploy/compiler.sh find)" CFLAGS="${CFLAGS:-} -fzero-init-padding-bits=all" \
    build/cairnd build/cairnctl >/dev/null
mkdir -p "$2"
mv "$tree/build/cairnctl" "$tree/build/cairnd" "$2/"
