#!/usr/bin/env bash
# Pushes the images of `make release` under one tag, and then its chart. It signs both, attaches the SBOM
# to the image, and writes their digests to FOLDER/digests.txt in the format of sha256sum.
#
#   push.sh FOLDER VERSION IMAGE CHARTS
#
# CRANE, COSIGN and HELM are the paths of these programs. With REGISTRY_USER and REGISTRY_PASSWORD, it
# logs in first. Cosign signs with Sigstore's public services, and writes to their public log, unless
# COSIGN_KEY, COSIGN_SIGNING_CONFIG and COSIGN_TRUSTED_ROOT say otherwise.
set -euo pipefail
folder=$1 version=$2 image=$3 charts=$4
chart=$folder/weir-${version#v}.tgz
fail() {
	echo "push: $*" >&2
	exit 1
}

# A name without a host would go to a public registry.
[[ $image == */* && ${image%%/*} == *[.:]* ]] || fail "RELEASE_IMAGE is \"$image\": start it with a registry, as in registry.example.com/weir"
[[ $charts/ == "${image%%/*}"/* ]] || fail "RELEASE_CHARTS is \"$charts\": name a path in the image's registry, such as ${image%%/*}/charts"
if ! grep -qxF "  repository: $image" <("$HELM" show values "$chart" 2>/dev/null); then
	fail "$folder has no chart for $image:$version: run 'make release VERSION=$version RELEASE_IMAGE=$image'"
fi
if [ -n "${REGISTRY_USER:-}" ]; then
	"$CRANE" auth login "${image%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"${REGISTRY_PASSWORD:?}"
fi

manifests=()
for archive in "$folder/weir-image_${version}_"*.tar; do
	arch=${archive##*_}
	pushed=$("$CRANE" push "$archive" "$image:$version-${arch%.tar}")
	manifests+=(--manifest "$pushed")
done
# The index gets Docker's media type, as the images have.
index=$("$CRANE" index append --docker-empty-base "${manifests[@]}" --tag "$image:$version")
"$COSIGN" sign --yes --recursive "$index"
"$COSIGN" attest --yes --type cyclonedx --predicate "$folder/weir_$version.cdx.json" "$index"

# The chart comes last, because GitOps tools may install it at once.
plain=false
[[ $charts != localhost:* ]] || plain=true # Crane and Cosign assume this by themselves.
report=$("$HELM" push --plain-http=$plain "$chart" "oci://$charts" 2>&1) || fail "$report"
digest=$(sed -n 's/^Digest: //p' <<<"$report")
"$COSIGN" sign --yes "$charts/weir@$digest"

printf '%s  %s\n' "${index##*:}" "$image" "${digest##*:}" "$charts/weir" | tee "$folder/digests.txt"
