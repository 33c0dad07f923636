#!/bin/sh
# Type-checks and lints the Python and JavaScript programs of the benchmarks.
set -eu
cd "$(dirname "$0")"
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
. ../support/node.sh

pyflakes3 .
# The programs in this folder import those in plans/. Each other folder stands alone.
mypy --config-file plans/mypy.ini --cache-dir="$OUT/.mypy" plans/*.py ./*.py
for folder in $(find . -mindepth 2 -name '*.py' ! -path './plans/*' -printf '%h\n' | sort -u); do
    mypy --config-file plans/mypy.ini --cache-dir="$OUT/.mypy" "$folder"/*.py
done

tsc --allowJs --checkJs --strict --skipLibCheck --typeRoots "$OUT" --target es2018 --module es2022 \
    --lib es2022,webworker --outDir "$OUT" node.d.ts analytics.mjs
# Debian's ESLint reads only the syntax of 2018, so it gets the compiler's output.
cat >"$OUT/eslint.json" <<'END'
{
  "extends": "eslint:recommended",
  "env": { "node": true, "es6": true },
  "globals": { "fetch": "readonly", "performance": "readonly" },
  "parserOptions": { "ecmaVersion": 2018, "sourceType": "module" },
  "rules": { "array-callback-return": "error", "eqeqeq": "error", "prefer-const": "error" }
}
END
(cd "$OUT" && eslint --no-eslintrc --config eslint.json --format unix --max-warnings 0 analytics.mjs)
