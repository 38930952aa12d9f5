#!/usr/bin/env bash
# build-operator.sh VERSION DIR builds cass-operator from its Go module, and puts the program, its
# CRDs and its list of images into DIR.
set -euo pipefail
out=$2
. "$(dirname "$0")/copy-module.sh" "github.com/k8ssandra/cass-operator@$1"
# Its admission webhook, which does not run here, and a test helper need an older controller-runtime.
sed -i '/return ctrl.NewWebhookManagedBy/,/Complete()/c return nil' internal/webhooks/cassandra/v1beta1/*_webhook.go
rm pkg/reconciliation/testing.go
# Outside a pod it cannot find out its own namespace.
sed -i 's/GetOperatorNamespace/GetWatchNamespace/' cmd/main.go
go build -mod=mod -o built/operator ./cmd
cp -r config/crd/bases built/crds
cp config/imageconfig/image_config.yaml built/
rm -rf "$out" && mv built "$out"
