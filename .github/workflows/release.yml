name: Release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release:
    strategy:
      fail-fast: false
      matrix:
        command: [.ci/full, make artifacts]
    runs-on: ubuntu-latest
    timeout-minutes: 300
    # The artifacts contain Debian 12's libraries, and their tests start containers and Kubernetes.
    container:
      image: debian:12
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git make libatomic1
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2 # deploy/deps.sh needs it for GCC 16 and other programs that Debian lacks.
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE" && ${{ matrix.command }}
      - if: matrix.command == 'make artifacts'
        uses: actions/upload-artifact@v4
        with:
          name: cairn
          path: build/artifacts
          if-no-files-found: error
