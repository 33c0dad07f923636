#!/bin/sh
# Type-checks and lints the Python and JavaScript programs of the benchmarks.
set -eu
cd "$(dirname "$0")"
OUT=$(mktemp -d)
trap 'rm -rf "$OUT"' EXIT
# A Node.js that is not the distribution's does not search these folders.
export NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs

pyflakes3 plans failovers.py region_targets.py regions.py scaling.py shares.py spatial_compare.py vectors.py vector_classes.py regress
mypy --config-file plans/mypy.ini --cache-dir=/dev/null plans/*.py failovers.py region_targets.py regions.py scaling.py shares.py spatial_compare.py vectors.py vector_classes.py
mypy --config-file plans/mypy.ini --cache-dir=/dev/null regress/*.py
pyflakes3 partial_faults
mypy --config-file plans/mypy.ini --cache-dir=/dev/null partial_faults/*.py
pyflakes3 memory
mypy --config-file plans/mypy.ini --cache-dir=/dev/null memory/*.py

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
