#!/usr/bin/env bash
# Checks generated files, module files and forbidden references.
# It changes nothing in the checkout.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."
failed=0
fail() {
	echo "verify: $*" >&2
	failed=1
}

# Regenerate in a copy of the sources, and compare.
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' f; do
	if [ -f "$f" ]; then printf '%s\0' "$f"; fi
done | tar --null -T - -cf - | tar -C "$copy" -xf -
(cd "$copy" && go generate ./...)
for tree in apis charts docs; do
	diff -r "$tree" "$copy/$tree" || fail "generated files in $tree are not up to date: run 'make generate'"
done

# Module files are tidy.
while IFS= read -r file; do
	go -C "$(dirname "$file")" mod tidy -diff >"$copy/tidy" 2>&1 || { head -n 30 "$copy/tidy" >&2; fail "$file is not tidy: run 'make tidy'"; }
done < <(git ls-files '*go.mod')

# All modules must require the same version of a shared dependency. A second version is compiled
# again with all its dependents, which can be most of Kubernetes. v0.0.0 is ignored because it marks
# replaced Kubernetes modules. The Linkerd module is exempt: it builds only the 2020 destination
# controller, which needs the Kubernetes libraries of that time. So is Thanos, which needs an older Prometheus.
git ls-files '*go.mod' ':!e2e/sandbox/linkerd/go.mod' ':!e2e/sandbox/thanos/go.mod' | xargs awk '
	/=>/ { next }
	/^exclude \(/ { excluded = 1 } # Skip excluded versions.
	/^\)/ { excluded = 0 }
	excluded { next }
	{ path = $1; version = $2 }
	$1 == "require" { path = $2; version = $3 }
	version ~ /^v[0-9]/ && version != "v0.0.0" && !seen[path " " version]++ { versions[path] = versions[path] " " version; n[path]++ }
	END { for (path in n) if (n[path] > 1) print path versions[path] }
' >"$copy/versions"
[ ! -s "$copy/versions" ] || { cat "$copy/versions" >&2; fail "module files name several versions of the above: raise the lower ones with 'go get'"; }

# Catch accidental changes to the decision core's dependencies.
diff .tools/core-deps.txt <(.tools/core-deps.sh) || fail "the decision core has other dependencies than .tools/core-deps.txt: if that is meant, run 'make tidy'"

# The sources must not mention local paths, issue trackers or registries, which change over time.
# Each pattern is written so that it does not match itself.
private=(
	'(^|[^[:alnum:]._-])/(work|home|root|Users)/[[:alnum:]]' # a local path
	'(proxy|sum)[.]golang[.]org' 'GOPROXY=[^ ]*http'         # a module proxy
	'(^|[^.[:alnum:]])(docker|ghcr|quay|gcr)[.]io/'          # an image registry
	'(^|[^[:alnum:]-])issues? +(#|no[.] ?)?[0-9]+'            # an issue's number
)
for pattern in "${private[@]}"; do
	# Skip third-party text.
	if git grep -nIiE "$pattern" -- . ':!*go.sum' ':!LICENSE' ':!e2e/sandbox/cluster/crds' ':!.tools/verify.sh'; then
		fail "the lines above mention what is not of the project ($pattern)"
	fi
done

exit $failed
