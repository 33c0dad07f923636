#!/bin/sh
# allocator.sh CAIRND checks that only the wrappers of base/os/mem_wrap.c call the allocator. A call
# that link-time optimization had bound directly would escape the memory accounts.
set -u
objdump --disassemble --section=.text --no-show-raw-insn "$1" | grep -E '>:$|<(malloc|calloc|realloc|free)[@>]' | awk '
    />:$/ { caller = $2; next }
    caller ~ /^<__wrap_/ { wrapped++; next }
    { print "FAILED: " caller " uses " $NF; direct++ }
    END {
        if (!wrapped)
            print "FAILED: the program has no wrappers"
        exit direct || !wrapped
    }'
