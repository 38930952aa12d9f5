#!/usr/bin/env bash
# Checks that the linters enforce the architecture. It adds one file per violation to a copy of the
# sources, and fails unless exactly those files are reported. No file may create an import cycle,
# which would hide the other findings.
#
#   import-rule.sh GOLANGCI_LINT
set -euo pipefail
lint=$1
weir=github.com/weir-dev/weir
cd "$(dirname "$0")/.."
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' f; do
	if [ -f "$f" ]; then printf '%s\0' "$f"; fi
done | tar --null -T - -cf - | tar -C "$copy" -xf -
cd "$copy"

expected=()
# add FOLDER LINTER IMPORT [EXPRESSION] creates a file that LINTER must report. suffix ends its name.
add() {
	local name=zzForbidden${#expected[@]}
	local file=$1/$name${suffix:-}.go
	if [ $# = 3 ]; then
		printf 'package %s\n\nimport _ "%s"\n' "$(basename "$1")" "$3" >"$file"
	else
		printf 'package %s\n\nimport "%s"\n\nfunc %s() any { return %s }\n' "$(basename "$1")" "$3" "$name" "$4" >"$file"
	fi
	expected+=("$file $2")
}

add rollout/class depguard sigs.k8s.io/controller-runtime/pkg/client
add apis/v1alpha1 depguard sigs.k8s.io/controller-runtime/pkg/client
add apis/v1alpha1 depguard k8s.io/apiserver/pkg/apis/cel
for package in rollout/decide rollout/gate metrics/judge; do
	for import in context os os/exec net/http log/slog math/rand/v2 sync reflect \
		k8s.io/api/apps/v1 k8s.io/apimachinery/pkg/api/equality $weir/providers $weir/metrics; do
		add $package depguard $import
	done
done
add rollout/decide depguard $weir/metrics/judge
add providers depguard k8s.io/api/apps/v1
add providers/gatewayapi depguard $weir/providers/linkerd
add providers/gatewayapi depguard $weir/rollout/pods
add providers/gatewayapi depguard $weir/metrics
add providers/gatewayapi depguard $weir/providers/istio/served
add providers/ingress/served depguard $weir/providers/split
add providers/istio/served depguard $weir/providers/linkerd
add providers/istio/served depguard $weir/providers/split
add providers/linkerd/served depguard $weir/rollout/pods
add providers/conformance depguard $weir/cmd/weir/egress
add metrics depguard k8s.io/api/apps/v1
add metrics/prometheus depguard $weir/rollout/decide
add metrics/prometheus depguard $weir/rollout/words
suffix=_test add metrics/prometheus depguard $weir/rollout/gate
add metrics/prometheus depguard $weir/providers
add metrics/prometheus depguard $weir/metrics/judge
add metrics/evaluate depguard $weir/metrics/prometheus
add metrics/evaluate depguard context
add metrics/evaluate depguard sync
add metrics/internal/feed depguard $weir/metrics/prometheus
add metrics/tally depguard $weir/metrics/prometheus
add metrics/evaluate depguard $weir/cmd/weir/egress
add rollout depguard $weir/providers/gatewayapi
add rollout depguard $weir/metrics/prometheus
add rollout/workload depguard $weir/providers/linkerd
add rollout/workload depguard $weir/cmd/weir/egress
add rollout/analysis depguard $weir/rollout/sim
add rollout/analysis depguard $weir/rollout/faults
add cmd/weir/controller depguard $weir/rollout/sim
add cmd/weir/controller depguard $weir/rollout/faults
add cmd/weir/controller depguard $weir/providers/conformance
add cmd/weir/internal/render depguard k8s.io/client-go/rest
add cmd/weir/internal/render depguard sigs.k8s.io/controller-runtime/pkg/client
for package in rollout/explain cmd/weir/internal/render cmd/weir/dashboard; do
	add $package depguard regexp
done

# Import rules cannot catch the clock, context.Background or the default HTTP client.
add rollout/decide forbidigo time 'time.Now()'
add rollout/gate forbidigo time 'time.Now()'
add metrics/judge forbidigo time 'time.Since(time.Time{})'
add rollout/decide forbidigo k8s.io/apimachinery/pkg/apis/meta/v1 'v1.Now()'
add metrics/judge forbidigo k8s.io/apimachinery/pkg/apis/meta/v1 'v1.NowMicro()'
add metrics/evaluate forbidigo $weir/metrics 'metrics.Source(nil)'
add providers/gatewayapi forbidigo context 'context.Background()'
add providers/gatewayapi forbidigo net/http 'http.DefaultClient'

# run LINTER PACKAGES... prints each finding as "file linter".
run() {
	local linter=$1 status=0
	shift
	"$lint" run --enable-only "$linter" --max-issues-per-linter 0 --max-same-issues 0 --show-stats=false \
		--output.text.path found --output.text.print-issued-lines=false --output.text.colors=false "$@" >&2 || status=$?
	if ((status > 1)); then exit $status; fi # 1 means findings, which are expected
	sed -E 's/^([^:]+):.*\((\w+)\)$/\1 \2/' found
}

# depguard reads imports only; forbidigo needs types, so it gets few packages.
run depguard ./apis/... ./cmd/... ./metrics/... ./providers/... ./rollout/... >all
run forbidigo ./rollout/decide ./rollout/gate ./metrics/judge ./metrics/evaluate ./providers/gatewayapi >>all
if ! diff <(printf '%s\n' "${expected[@]}" | sort) <(sort all); then
	echo "the linters miss what is forbidden (<), or report what is not (>): see .golangci.yml" >&2
	exit 1
fi
echo "${#expected[@]} forbidden things, and all are found"
