#!/bin/bash
# workflows.sh checks the hosted workflows with actionlint, which also runs shellcheck on their commands.
set -u
. deploy/checks.sh
PATH=$PWD/build/conda/bin:$PATH
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT

if command -v actionlint >/dev/null; then
    for file in .github/workflows/*.yml; do check "$file" actionlint "$file"; done
else
    echo 'SKIPPED: actionlint is missing (deploy/deps.sh test-extra uses micromamba).'
fi
finish
