#!/usr/bin/env bash
# build-operator.sh VERSION DIR builds cass-operator from its Go module, and puts the program, its
# CRDs and its list of images into DIR.
#
# It uses Weir's versions of all libraries, which are compiled already.
set -euo pipefail
module=github.com/k8ssandra/cass-operator@$1 out=$2
e2e=$(cd "$(dirname "$0")/../.." && pwd)
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cd "$copy"
go mod download "$module"
cp -r --no-preserve=mode "$(go env GOMODCACHE)/$module/." .
awk '$2 ~ /^v[0-9]/ && $2 != "v0.0.0" && $1 != "k8s.io/kubernetes" { print "-require=" $1 "@" $2 }' \
	"$e2e/go.mod" "$e2e/sandbox/controlplane/go.mod" | xargs go mod edit
# Its admission webhook, which does not run here, and a test helper need an older controller-runtime.
sed -i '/return ctrl.NewWebhookManagedBy/,/Complete()/c return nil' internal/webhooks/cassandra/v1beta1/*_webhook.go
rm pkg/reconciliation/testing.go
# Outside a pod it cannot find out its own namespace.
sed -i 's/GetOperatorNamespace/GetWatchNamespace/' cmd/main.go
go build -mod=mod -o built/operator ./cmd
cp -r config/crd/bases built/crds
cp config/imageconfig/image_config.yaml built/
rm -rf "$out" && mv built "$out"
