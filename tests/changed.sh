#!/bin/sh
# changed.sh prints the files that are new or have changed since the previous release, or since the
# commit SINCE. Without that commit, for example in a source archive, every file counts as changed.
set -eu
: "${SINCE:=$(sed -n 's/^PREVIOUS_RELEASE := //p' Makefile)}"
if git cat-file -e "$SINCE^{commit}" 2>/dev/null; then
    git diff --name-only --no-renames --diff-filter=d "$SINCE"
    git ls-files --others --exclude-standard
else
    echo "$0: the history lacks commit $SINCE, so every file counts as changed" >&2
    find . \( -path ./build -o -path ./.git \) -prune -o -type f -print | cut -c 3-
fi
