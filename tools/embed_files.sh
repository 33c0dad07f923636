#!/bin/sh
# embed_files.sh DIR FILE... prints C source for the table in server/http/console_files.h. It serves
# index.html as / and the other files under /console/. Scripts and style sheets are compressed.
# The source belongs in DIR, where it finds the copies of the files that it embeds.
set -eu
dir=$1
shift

echo '#include "server/http/console_files.h"'
index=0 entries=
for file in "$@"; do
    path=/console/${file##*/} is_gzipped=false
    case $file in
    */index.html) type=text/html path=/ ;;
    *.js) type=text/javascript is_gzipped=true ;;
    *.css) type=text/css is_gzipped=true ;;
    *.svg) type=image/svg+xml ;;
    *.txt) type=text/plain ;;
    *) echo "embed_files.sh: the content type of $file is unknown" >&2 && exit 1 ;;
    esac
    index=$((index + 1))
    if $is_gzipped; then gzip -9n; else cat; fi <"$file" >"$dir/$index.bin"
    echo "static const unsigned char file_${index}[] = {"
    echo "#embed \"$index.bin\""
    echo '};'
    entries="$entries    {\"$path\", \"$type; charset=utf-8\", file_$index, sizeof file_$index, $is_gzipped},
"
done
printf 'const struct console_file console_files[] = {\n%s    {0},\n};\n' "$entries"
