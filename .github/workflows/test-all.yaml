# Runs the parts of `make test-all` side by side: every night, and before a tag is published.
# At night, the seed is fresh, and the summary reports the failures per 100,000 schedules of each kind.
# For a tag, the seed is fixed, no suite is left out, and the simulations have the length that every commit has passed.
# The real node needs cgroup v1, which GitHub's runners lack. Set the variable NODE_RUNNER of the
# repository to the label of a runner that has it.
# Like the release, it uses the latest patch of Go: the one in go.mod lacks later security fixes.
name: test-all
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.26", check-latest: true}
      - run: make vulncheck
  parts:
    runs-on: ubuntu-24.04
    outputs:
      list: ${{ steps.make.outputs.list }}
      seed: ${{ steps.make.outputs.seed }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - id: make
        env:
          NODE_RUNNER: ${{ vars.NODE_RUNNER }}
        run: |
          if [ "$GITHUB_REF_TYPE" = tag ]; then
            parts=$(make -s test-all-parts SIM_PARTS=) seed=1 rotation=all
          else
            parts=$(make -s test-all-parts) seed=$SRANDOM rotation=$((EPOCHSECONDS / 86400))
          fi
          echo "seed=$seed" >>"$GITHUB_OUTPUT"
          echo "To repeat a part: make PART SEED=$seed ROTATION=$rotation" >>"$GITHUB_STEP_SUMMARY"
          if [ -z "$NODE_RUNNER" ]; then
            echo "::warning::The real node is not tested, because the variable NODE_RUNNER is not set."
          else
            parts+=" test-node"
          fi
          echo "list=$(jq -cR 'split(" ")' <<<"$parts")" >>"$GITHUB_OUTPUT"
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.list) }}
    runs-on: ${{ matrix.part == 'test-node' && vars.NODE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 300 # Twice an hour of builds and 90 minutes of tests.
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false} # The upgrade starts from an earlier commit.
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - uses: actions/setup-java@be666c2fcd27ec809703dec50e508c2fdc7f6654 # v5.2.0
        with: {distribution: temurin, java-version: "17"}
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none}
      - run: sudo .ci/install all
      - name: Let the sandbox's tests give up root
        if: runner.environment == 'github-hosted'
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          chmod o+x "$HOME"
          echo GOCACHE=/tmp/go-build >>"$GITHUB_ENV"
      - run: sudo --preserve-env env "PATH=$PATH" make "$PART" # The sudo of Ubuntu 26.04 ignores this flag.
        env:
          PART: ${{ matrix.part }}
          SEED: ${{ needs.parts.outputs.seed }}
          NODE_TESTS: "no" # The real node has a job of its own.
          ROTATION: ${{ github.ref_type == 'tag' && 'all' || '' }}
      - name: Let the next checkout remove root's files
        if: always() && runner.environment == 'self-hosted'
        run: sudo chown -R "$(id -u)" .
      - name: Report the failures per 100,000 schedules
        if: always() && startsWith(matrix.part, 'test-all-sim')
        run: make -s sim-report >>"$GITHUB_STEP_SUMMARY"
      - name: Report flaky tests
        if: always()
        run: find .out/tests -name '*.flaky' -exec sed 's/^/::warning title=Flaky test::/' {} +
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        if: always()
        with:
          name: ${{ matrix.part }}
          path: .out/tests
          include-hidden-files: true
