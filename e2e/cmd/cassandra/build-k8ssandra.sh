#!/usr/bin/env bash
# build-k8ssandra.sh VERSION DIR builds k8ssandra-operator from its Go module, and puts the program and
# its CRDs into DIR.
#
# It uses Weir's versions of all libraries, which are compiled already.
set -euo pipefail
module=github.com/k8ssandra/k8ssandra-operator@$1 out=$2
e2e=$(cd "$(dirname "$0")/../.." && pwd)
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cd "$copy"
go mod download "$module"
cp -r --no-preserve=mode "$(go env GOMODCACHE)/$module/." .
awk '$2 ~ /^v[0-9]/ && $2 != "v0.0.0" && $1 != "k8s.io/kubernetes" { print "-require=" $1 "@" $2 }' \
	"$e2e/go.mod" "$e2e/sandbox/controlplane/go.mod" | xargs go mod edit
library=$(awk '$1 == "github.com/k8ssandra/cass-operator" { print $1 "@" $2 }' go.mod)
go mod download "$library"
cp -r --no-preserve=mode "$(go env GOMODCACHE)/$library" cass-operator
go mod edit "-replace=$library=./cass-operator"
# The admission webhooks, which do not run here, and a test helper need an older controller-runtime.
sed -i '/return ctrl.NewWebhookManagedBy/,/Complete()/c return nil' apis/*/v1alpha1/*_webhook.go cass-operator/internal/webhooks/cassandra/v1beta1/*_webhook.go
rm cass-operator/pkg/reconciliation/testing.go
sed -i '/secretswebhook/d' main.go
go build -mod=mod -o built/operator .
cp -r config/crd/bases built/crds
rm -rf "$out" && mv built "$out"
