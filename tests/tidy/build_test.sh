#!/bin/sh
# build_test.sh: checks how the build treats warnings and compilers, and what deploy/deps.sh installs.
# Ends with "N passed, N failed".
set -u
DIR=$(mktemp -d)
trap 'rm -rf "$DIR"' EXIT
unset MAKEFLAGS MFLAGS WERROR VARIANT
passed=0
failed=0

# expect NAME STATUS TEXT COMMAND...: the command exits with STATUS and prints TEXT.
expect() {
    name=$1 wanted=$2 text=$3
    shift 3
    "$@" >"$DIR/out" 2>&1
    status=$?
    if [ "$status" -eq "$wanted" ] && grep -qF -e "$text" "$DIR/out"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        echo "$name: expected status $wanted and '$text', got status $status and:"
        cat "$DIR/out"
    fi
}

# ---- warnings ----

compile() {
    LC_ALL=C make B="$DIR/build" OPT=-O1 CFLAGS="-include $DIR/extra.h" "$@" "$DIR/build/obj/base/os/mem_wrap.o"
}
echo '#warning planted' >"$DIR/extra.h"
expect "a user's build prints a warning and succeeds" 0 'planted' compile
expect "a user's build does not compile the file again" 0 'is up to date' compile
expect 'the test build fails on the earlier warning' 2 'error: ' compile WERROR=1
expect 'the test build fails a second time' 2 'error: ' compile WERROR=1
: >"$DIR/extra.h"
expect "a user's build compiles the corrected file" 0 'CC ' compile
expect 'the test build reuses an object without warnings' 0 'is up to date' compile WERROR=1

echo 12.2.0 >"$DIR/build/obj/compiler.txt"
expect "another compiler's object is compiled again" 0 'CC ' compile
expect 'the new object is kept' 0 'is up to date' compile

# ---- the rows of extensions ----

mkdir "$DIR/added"
check_rows() {
    printf '%s\n' "$@" >"$DIR/added/extension.def"
    tools/builtin_table.sh extension extensions/cube "$DIR/added"
}
own='EXTENSION(7900, 7999, "added", "1", "1", "", 14)'
expect 'an extension is added to the table' 0 '"added"' check_rows "$own" 'STRATEGY(7901, 3)'
expect 'ranges must not overlap' 1 'overlaps that of extensions/cube' check_rows 'EXTENSION(9199, 9200)'
expect "an extension's range is bounded" 1 'not within' check_rows 'EXTENSION(6999, 7000)'
expect 'an OID must be in its range' 1 'OID 8000 is outside' check_rows "$own" 'STRATEGY(8000, 3)'
expect 'an OID is used once' 1 'used twice' check_rows "$own" 'STRATEGY(7901, 3)' 'STRATEGY(7901, 1)'
expect 'an unknown row is not ignored' 1 'not a row of any table' check_rows "$own" 'OPERATOR(7901)'

# ---- progress ----

steps() { tools/build.sh B="$DIR/steps" OPT=-O0 "$@" "$DIR/steps/obj/base/os/mem_wrap.o" "$DIR/steps/obj/base/heap.o"; }
expect 'a failed build keeps its status' 2 'error: ' steps CFLAGS=--no-such-option
expect 'the steps are numbered' 0 '[2/2]  CC ' steps

# ---- a system without apt ----

mkdir "$DIR/bin"
for program in awk cat dirname grep printenv sed tr uname as ld make; do
    ln -s "$(command -v "$program")" "$DIR/bin/"
done
cp deploy/deps.sh deploy/compiler.sh "$DIR/"
cat >"$DIR/packages.txt" <<END
present libc6-dev header:stdio.h library:libm.so program:make file:$DIR path:CAIRN_TEST_DIR=$DIR
absent libone-dev libone-t64 header:cairn_absent.h
absent libtwo-dev library:libcairn_absent.so
absent three program:cairn_absent
absent four path:CAIRN_TEST_DIR=$DIR/absent
build make program:make
END
COMPILER=$(realpath -s "$(command -v "$(deploy/compiler.sh find)")")
# compiler_at FILE [OPTION...] writes a script that runs the compiler. A link would break the one in build/gcc.
compiler_at() {
    file=$1 && shift
    printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$COMPILER" "$*" >"$file" && chmod +x "$file"
}
compiler_at "$DIR/bin/cc"
deps() { env PATH="$DIR/bin" CC=cc "$@"; }
expect 'nothing is missing' 0 'all dependencies are installed' deps "$DIR/deps.sh" present
expect 'a header' 1 'libone-dev: the header cairn_absent.h' deps "$DIR/deps.sh" absent
expect 'a library' 1 'libtwo-dev: the library libcairn_absent.so' deps "$DIR/deps.sh" absent
expect 'a program' 1 'three: the program cairn_absent' deps "$DIR/deps.sh" absent
expect 'a directory' 1 "four: $DIR/absent, or set CAIRN_TEST_DIR" deps "$DIR/deps.sh" absent
expect 'a directory that a variable names' 1 "libc6-dev: $DIR/other" \
    deps CAIRN_TEST_DIR="$DIR/other" "$DIR/deps.sh" present
expect 'the compiler' 1 "compiler 'cairn_cc' is missing" deps CC=cairn_cc "$DIR/deps.sh" present

# ---- the version of the compiler ----

compiler_at "$DIR/bin/gcc" -U__GNUC__ -D__GNUC__=15
expect 'make refuses an older compiler' 2 'needs GCC 16 or later' compile -B CC="$DIR/bin/gcc"
expect 'deps.sh refuses an older CC' 1 'not GCC 16 or later' deps CC=gcc "$DIR/deps.sh" build
expect 'deps.sh says how to get a newer one' 1 'install micromamba' deps CC= "$DIR/deps.sh" build

TREE="$DIR/a tree"
mkdir -p "$TREE/deploy" "$TREE/build/gcc"
cp "$DIR/deps.sh" "$DIR/compiler.sh" "$DIR/packages.txt" "$TREE/deploy"
deps_in_tree() { (cd "$TREE" && deps CC= deploy/deps.sh build); }
compiler_at "$TREE/build/gcc/gcc"
expect 'build/gcc works in a path with a space' 0 'all dependencies are installed' deps_in_tree
compiler_at "$TREE/build/gcc/gcc" --no-such-option
expect 'a broken build/gcc has to be installed again' 1 'micromamba is missing' deps_in_tree

compiler_at "$DIR/bin/gcc-16"
expect 'gcc-16 is found beside an older gcc' 0 'gcc-16' deps CC= "$DIR/compiler.sh" find
expect "the compiler's own gcov is found" 0 "$("$COMPILER" -dumpfullversion)" \
    "$(deploy/compiler.sh tool gcov)" --version

# Every package that `make test` needs has a check, and the check finds it.
cp deploy/packages.txt "$DIR/"
# shellcheck disable=SC2013
for program in $(grep -v '^#' deploy/packages.txt | grep -o 'program:[^ ]*'); do
    ln -sf "$(command -v "${program#*:}")" "$DIR/bin/"
done
expect 'the real list' 0 'all dependencies are installed' deps "$DIR/deps.sh" build test

# ---- a release that lacks a package ----

printf '#!/bin/sh\nexit 1\n' >"$DIR/bin/dpkg-query"
printf '#!/bin/sh\necho "apt-get $*;"\n' >"$DIR/bin/apt-get"
printf '#!/bin/sh\necho 0\n' >"$DIR/bin/id"
cat >"$DIR/bin/apt-cache" <<'END'
#!/bin/sh
[ "$2" != offered ] || echo 'Candidate: 1'
END
chmod +x "$DIR/bin/dpkg-query" "$DIR/bin/apt-get" "$DIR/bin/id" "$DIR/bin/apt-cache"
ln -s "$(command -v env)" "$DIR/bin/"
printf '%s\n' 'run offered' 'run library' 'test linter' >"$DIR/packages.txt"
expect 'only a tool of the tests is left out' 0 'recommends offered library;' deps "$DIR/deps.sh" run test
expect 'the tool is named' 0 'does not offer linter' deps "$DIR/deps.sh" run test

echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
