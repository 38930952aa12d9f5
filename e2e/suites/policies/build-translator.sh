#!/usr/bin/env bash
# build-translator.sh VERSION DIR builds Envoy Gateway's translator from its Go module, and puts the
# program and the CRDs into DIR. The translator's package is internal, so the program is built in that module.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd) out=$2
. "$here/../../cmd/cassandra/copy-module.sh" "github.com/envoyproxy/gateway@$1"
mkdir cmd/translate && cp "$here/testdata/translate.go" cmd/translate/
go build -mod=mod -o built/translate ./cmd/translate
cp -r charts/gateway-helm/charts/crds/crds/generated built/crds
rm -rf "$out" && mv built "$out"
