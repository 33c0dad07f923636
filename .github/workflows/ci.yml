name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The recorded answers of the tests depend on Debian 12's ICU and time zone data.
    # Some cluster tests create network and mount namespaces.
    container:
      image: debian:12
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git make libatomic1
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The changed files are those since the previous release.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2 # deploy/deps.sh needs it for GCC 16 and other programs that Debian lacks.
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE" && .ci/run
