#!/usr/bin/env bash
# build-flux.sh NAME VERSION DIR builds a controller of Flux from its Go module, and puts the program and
# the CRDs into DIR.
set -euo pipefail
module=github.com/fluxcd/$1 out=$3
. "$(dirname "$0")/../../cmd/cassandra/copy-module.sh" "$module@$2"
go mod edit -dropreplace "$module/api"
# With these versions, client-go would be compiled again.
go mod edit -exclude github.com/fxamacker/cbor/v2@v2.9.2 -exclude github.com/json-iterator/go@v1.1.13-0.20220915233716-71ac16282d12
go build -mod=mod -o built/controller .
cp -r config/crd/bases built/crds
rm -rf "$out" && mv built "$out"
