#!/usr/bin/env bash
# Fails if the root module's exported Go API is incompatible with that of an earlier release.
# The packages under cmd are exempt, and so is e2e, which is a module of its own.
#
#   apidiff.sh APIDIFF SOURCES_OF_THE_RELEASE
set -euo pipefail
apidiff=$1 release=$2
module=github.com/weir-dev/weir
cd "$(dirname "$0")/.."

api=$release.$(go env GOVERSION).api
if [ ! -e "$api" ]; then
	(cd "$release" && "$apidiff" -m -w "$api.part" $module)
	mv "$api.part" "$api"
fi
report=$("$apidiff" -m -incompatible "$api" $module)
# A line about a promoted method names the type without its package. Drop it if only cmd has such a struct.
for type in $(sed -nE 's/.*, method set of [*]?(\w+):.*/\1/p' <<<"$report" | sort -u); do
	if ! grep -rqE --include='*.go' --exclude-dir=cmd --exclude-dir=e2e "^(type |\s+)$type(\[.*\])? struct " "$release"; then
		report=$(sed -E "/, method set of [*]?$type:/d" <<<"$report")
	fi
done
if grep -vE "^$|^- (package $module|[.])/cmd/" <<<"$report"; then
	echo "apidiff: these changes break users of $(basename "$release"). Keep the old names, as deprecated aliases if need be." >&2
	exit 1
fi
echo "apidiff: compatible with $(basename "$release")"
