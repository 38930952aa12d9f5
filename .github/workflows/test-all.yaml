# Runs the parts of `make test-all` side by side: every night, and before a tag is published.
# For a tag, no test is left out, and `make sim` runs too.
# The real node needs cgroup v1, which GitHub's runners lack. Set the variable NODE_RUNNER of the
# repository to the label of a runner that has it.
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
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: make vulncheck
  parts:
    runs-on: ubuntu-latest
    outputs:
      list: ${{ steps.make.outputs.list }}
    steps:
      - uses: actions/checkout@v4
      - id: make
        env:
          NODE_RUNNER: ${{ vars.NODE_RUNNER }}
        run: |
          parts=$(make -s test-all-parts)
          if [ "$GITHUB_REF_TYPE" = tag ]; then parts+=" sim"; fi
          if [ -z "$NODE_RUNNER" ]; then
            echo "::warning::The real node is not tested, because the variable NODE_RUNNER is not set."
            parts=${parts/ test-node/}
          fi
          echo "list=$(jq -cR 'split(" ")' <<<"$parts")" >>"$GITHUB_OUTPUT"
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.list) }}
    runs-on: ${{ matrix.part == 'test-node' && vars.NODE_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # The upgrade starts from an earlier commit.
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod, cache: false}
      - uses: actions/setup-java@v4
        with: {distribution: temurin, java-version: "17"}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      - run: sudo .ci/install all
      - run: sudo --preserve-env env "PATH=$PATH" make "$PART"
        env:
          PART: ${{ matrix.part }}
          ROTATION: ${{ github.ref_type == 'tag' && 'all' || '' }}
      - name: Report flaky tests
        if: always()
        run: find .out/tests -name '*.flaky' -exec sed 's/^/::warning title=Flaky test::/' {} +
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: ${{ matrix.part }}
          path: .out/tests
          include-hidden-files: true
