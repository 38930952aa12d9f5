# The checks of .ci/run that need only Go and a C compiler, and the tests of consumers and of the commands in e2e.
# The stories on real components run at night, in test-all.
name: pull-request
on:
  pull_request:
  push:
    branches: [main] # This fills the cache that pull requests read.
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version-file: go.mod, cache-dependency-path: "**/go.sum"}
      - name: Follow the advice of make preflight
        if: runner.os == 'Linux'
        run: make preflight || sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: make -k test unit-sim unit-long unit-tools unit-commands KUBERNETES=source
      - if: runner.os == 'Linux'
        run: make test-stories STORY_SUITES="suite-basics suite-consumers"
  check:
    strategy:
      fail-fast: false
      matrix:
        targets: [verify lint, race]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version-file: go.mod, cache: false}
      - run: make -k ${{ matrix.targets }}
