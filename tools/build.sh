#!/bin/sh
# build.sh MAKE_ARGUMENT... runs make on all processors, and numbers the steps that it prints.
# One more job than there are processors fills the gaps in which make starts the next compiler.
set -u
total=$(make -n "$@" 2>/dev/null | grep -c '^echo "  [A-Z]')
{
    make -s --no-print-directory -j$(($(nproc) + 1)) "$@"
    echo "make status $?"
} | {
    step=0
    while IFS= read -r line; do
        case $line in
        'make status '*) exit "${line##* }" ;;
        '  '[A-Z]*) step=$((step + 1)) && printf "[%${#total}d/%d]%s\n" "$step" "$total" "$line" ;;
        *) printf '%s\n' "$line" ;;
        esac
    done
    exit 1
}
