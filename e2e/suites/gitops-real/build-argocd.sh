#!/usr/bin/env bash
# build-argocd.sh VERSION DIR builds three of Argo CD's servers from its Go module, and puts the program and
# the manifests into DIR. The suite gitops must require the gitops-engine of the same commit.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd) out=$2
. "$here/../../cmd/cassandra/copy-module.sh" "github.com/argoproj/argo-cd/v3@$1"
awk '$1 ~ /^k8s.io/ && $2 == "=>" { print "-replace=" $1 "=" $3 "@" $4 }
	$1 ~ /gitops-engine$|^k8s.io\/kubernetes$/ { print "-replace=" $1 "=" $1 "@" $2 }' "$here/../gitops/go.mod" | xargs go mod edit
# With this version, much of Kubernetes would be compiled again.
go mod edit -exclude github.com/google/uuid@v1.6.1-0.20241114170450-2d3c2a9cc518
# Kubernetes 1.37 has dropped this type, which Argo CD only lists.
sed -i '/"core.v1.PodStatusResult"/,+2d' util/argo/normalizers/corev1_known_types.go
cp "$here/testdata/argocd.go" cmd/main.go
go build -mod=mod '-gcflags=./...=-dwarf=false -N -l' -o built/argocd ./cmd
cp manifests/install.yaml built/
install hack/git-verify-wrapper.sh hack/gpg-wrapper.sh built/
rm -rf "$out" && mv built "$out"
