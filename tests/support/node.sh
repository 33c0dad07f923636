# shellcheck shell=sh
# node.sh stops the script that sources it unless Node.js is new enough.
if ! node -e 'process.exitCode = Number(parseInt(process.versions.node) < 26)'; then
    echo "The tests need Node.js 26 or later as \"node\", but found $(node --version 2>&1)." >&2
    exit 1
fi

# Debian's type checker and linter keep their modules in folders that only Debian's Node.js searches.
export NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs
