#!/bin/sh
# Type-checks and lints the console, and tests its logic. ESLint reads the compiler's output, because
# the distributions do not package its parser for TypeScript.
set -eu
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
. tests/support/node.sh

tsc --project client/console --outDir "$OUT/console"
cp client/console/eslint.json "$OUT"
(cd "$OUT" && eslint --no-eslintrc --config eslint.json --format unix --max-warnings 0 console)
esbuild tests/console/models.mjs --bundle --platform=node --format=esm --log-level=warning --outfile="$OUT/models.mjs"
node "$OUT/models.mjs"
