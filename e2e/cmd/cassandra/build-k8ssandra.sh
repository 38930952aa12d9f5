#!/usr/bin/env bash
# build-k8ssandra.sh VERSION DIR builds k8ssandra-operator from its Go module, and puts the program and
# its CRDs into DIR.
set -euo pipefail
out=$2
. "$(dirname "$0")/copy-module.sh" "github.com/k8ssandra/k8ssandra-operator@$1"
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
