# shellcheck shell=sh
# cache.sh lets analyse.sh and lint.sh reuse the result for a file that has not changed. The results
# are in BUILD_DIR/checked. CI does not create that directory, because a fresh machine would only pay
# for the keys. The caller exports B, and OUT, which is a temporary directory.

# open_cache TEXT exports CC and FLAGS, with which the build reads the sources, and CACHE. TEXT describes
# the tools and their configuration, and another text selects another cache.
open_cache() {
    CC=$(deploy/compiler.sh find)
    FLAGS=$(MAKEFLAGS='' make -s --no-print-directory B="$B" source-flags) || exit 1
    CACHE=$B/checked/$(printf '%s\n' "$1" "$FLAGS" | sha256sum | cut -c 1-16)
    [ "${CI:-}" != true ] || [ -d "$B/checked" ] || CACHE=$OUT/checked
    mkdir -p "$CACHE" || exit 1
    export CC FLAGS CACHE
}

# cache_entry FILE prints the path of the result for the file and everything that it includes.
# shellcheck disable=SC2086 # FLAGS has several words
cache_entry() {
    echo "$CACHE/$({
        echo "$1"
        cat "$1"
        case $1 in *.[ch]) [ "$CACHE" = "$OUT/checked" ] || $CC $FLAGS -xc -E "$1" 2>&1 ;; esac
    } | sha256sum | cut -c 1-32)"
}
