#!/usr/bin/env bash
# Builds the programs of the real node that fetch.sh does not bring. Later runs only check that they are up to date.
#
#   build.sh FOLDER
set -euo pipefail
folder=$(realpath -m "${1:?usage: build.sh FOLDER}")
cd "$(dirname "$0")/../../.."

# build ESTIMATE MODULE PACKAGE
build() { .tools/build.sh "$folder/${3##*/}" "$1" "$2" "$3" go build -C "$2" -o "$folder/" "$3"; }

# In the control plane's module, netpol shares most of its compiled packages with it.
build "15 seconds" e2e/sandbox/controlplane ./netpol
build "5 seconds" e2e ./framework/node/nodeinit
