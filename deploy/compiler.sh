#!/bin/sh
# compiler.sh finds or installs the C compiler, which must be GCC 16 or later.
#
#   compiler.sh find        prints CC if it is set, or else the first of gcc, gcc-16 and build/gcc/gcc that fits
#   compiler.sh check CC    succeeds if that compiler fits
#   compiler.sh tool NAME   prints the program that belongs to the compiler, such as gcov or gcov-dump
#   compiler.sh install     installs conda-forge's GCC for Linux into build/gcc, with micromamba
set -eu
VERSION=16
OWN=$(cd "$(dirname "$0")/.." && pwd)/build/gcc

# shellcheck disable=SC2086 # A compiler may come with options.
fits() {
    printf '#if __GNUC__ >= %d && !defined __clang__\nfits\n#endif\n' $VERSION |
        $1 -E -P -xc - 2>/dev/null | grep -q fits
}

# CC is split into words, so build/gcc gets a relative path, which leaves out spaces above the source tree.
OWN_GCC=${OWN#"$PWD"/}/gcc

find_compiler() {
    [ -z "${CC:-}" ] || { echo "$CC" && return; }
    for candidate in gcc "gcc-$VERSION" "$OWN_GCC"; do
        if fits "$candidate"; then echo "$candidate" && return; fi
    done
    echo gcc
}

# GCC reports the name of its driver, even behind a wrapper. Its tools have the same prefix and suffix.
find_tool() {
    $(find_compiler) -v 2>&1 | sed -En "s/^COLLECT_GCC=(.*\/)?([^/]*-)?g?cc(-[0-9.]+)?\$/\1\2$1\3/p" | grep .
}

# Other systems cannot run this compiler, and only copy it into the build of the image.
is_installed() {
    [ -x "$OWN/gcc" ] && { [ "$(uname -s)" != Linux ] || fits "$OWN_GCC"; }
}

install_compiler() {
    ! is_installed || return 0
    if ! command -v micromamba >/dev/null; then
        echo "compiler: GCC $VERSION cannot be installed, because micromamba is missing." >&2
        exit 1
    fi

    case $(uname -m) in
    aarch64 | arm64) machine=aarch64 platform=linux-aarch64 ;;
    *) machine=x86_64 platform=linux-64 ;;
    esac
    echo "compiler: installing GCC $VERSION from conda-forge into $OWN"
    rm -rf "$OWN"
    CONDA_OVERRIDE_GLIBC=2.36 micromamba create -q -y -p "$OWN" --platform $platform --always-copy \
        --override-channels -c conda-forge "gcc_impl_$platform=$VERSION"

    # Programs must use the system's headers and libraries. Only the sanitizers need those of the package.
    rm -rf "$OWN/$machine-conda-linux-gnu/sysroot" "$OWN"/lib/gcc/*/*/specs "$OWN"/lib/libz*.so
    cat >"$OWN/gcc" <<END
#!/bin/sh
case " \$* " in *' -fsanitize='*) set -- "-Wl,-rpath,\$(cd "\${0%/*}" && pwd)/lib" "\$@" ;; esac
exec "\${0%/*}/bin/$machine-conda-linux-gnu-gcc" --sysroot=/ "\$@"
END
    chmod +x "$OWN/gcc"
    is_installed || { echo "compiler: the GCC in $OWN does not run on this system." >&2 && exit 1; }
}

case ${1:-} in
find) find_compiler ;;
check) fits "${2:?check needs a compiler}" ;;
tool) find_tool "${2:?tool needs a name}" ;;
install) install_compiler ;;
*) echo 'usage: compiler.sh find | check CC | tool NAME | install' >&2 && exit 2 ;;
esac
