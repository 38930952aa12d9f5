#!/usr/bin/env bash
# Prints the decision core's direct imports and its transitive dependencies outside the standard
# library.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."
core=./rollout/decide
{
	go list -f '{{join .Imports "\n"}}' $core
	go list -deps -f '{{if not .Standard}}{{.ImportPath}}{{end}}' $core
} | sort -u
