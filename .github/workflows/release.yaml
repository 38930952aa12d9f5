# Publishes a tag once all tests have passed. .github/CONTRIBUTING.md lists the variables and secrets.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test-all:
    uses: ./.github/workflows/test-all.yaml
  release:
    needs: test-all
    permissions:
      contents: write
      id-token: write # The workflow's identity signs, so there is no key.
      attestations: write
    runs-on: ubuntu-24.04
    env:
      VERSION: ${{ github.ref_name }}
      RELEASE_IMAGE: ${{ vars.IMAGE }}
      RELEASE_CHARTS: ${{ vars.CHARTS }}
      RELEASE_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.26", check-latest: true, cache: false} # Other runs can write to the cache.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none}
      - run: make release push-tools RELEASE_IMAGE="${RELEASE_IMAGE:?set the variable IMAGE of the repository}"
      - run: make push
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - name: Sign the provenance of the files
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with: {subject-checksums: .out/release/checksums.txt}
      - name: Sign the provenance of the image and the chart
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with: {subject-checksums: .out/release/digests.txt}
      - run: gh release create "$VERSION" --generate-notes --prerelease="$PRERELEASE" .out/release/*
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
