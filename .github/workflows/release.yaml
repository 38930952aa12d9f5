# Publishes a tag once all tests have passed: the files of `make release`, and the image that
# install.yaml names. The repository needs the variable IMAGE, such as registry.example.com/weir,
# and the secrets REGISTRY_USER and REGISTRY_PASSWORD.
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
    runs-on: ubuntu-latest
    env:
      VERSION: ${{ github.ref_name }}
      IMAGE: ${{ vars.IMAGE }}
      RELEASE_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: make release VERSION="$VERSION" RELEASE_IMAGE="${IMAGE:?set the variable IMAGE of the repository}"
      - name: Push the image for both processors under one name
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          crane() { go run -C e2e github.com/google/go-containerregistry/cmd/crane "$@"; }
          crane auth login "${IMAGE%%/*}" -u "$REGISTRY_USER" -p "$REGISTRY_PASSWORD"
          for arch in amd64 arm64; do
            crane push "$PWD/.out/release/weir-image_${VERSION}_$arch.tar" "$IMAGE:$VERSION-$arch"
          done
          crane index append -m "$IMAGE:$VERSION-amd64" -m "$IMAGE:$VERSION-arm64" -t "$IMAGE:$VERSION"
      - run: gh release create "$VERSION" --generate-notes .out/release/*
