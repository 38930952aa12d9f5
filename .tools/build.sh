#!/usr/bin/env bash
# Builds one binary and reports progress. A first build compiles thousands of packages and takes
# minutes. A cached build takes a second and prints nothing.
#
#   build.sh BINARY ESTIMATE FOLDER PACKAGE COMMAND...
#
# COMMAND builds PACKAGE of the module in FOLDER. PACKAGE is "" for an external tool. ESTIMATE is
# the build time on two cores with an empty cache. BUILD_TAGS are the tags that COMMAND uses.
# With FETCH_ONLY=1, the script only downloads the modules of a binary that is missing.
set -euo pipefail
binary=$1 estimate=$2 folder=$3 package=$4
shift 4
name=$(basename "$binary")
began=$SECONDS reported=$SECONDS

# report_due succeeds at most once every 15 seconds.
report_due() { ((SECONDS - reported >= 15)) && reported=$SECONDS; }

# fetching reports the number of downloaded modules and forwards all other lines.
fetching() {
	local line n=0
	while IFS= read -r line; do
		if [[ $line != "go: downloading "* ]]; then
			echo "$line" >&2
			continue
		fi
		n=$((n + 1))
		if report_due; then echo "  $name: fetched $n modules in $((SECONDS - began)) s"; fi
	done
}

# compiling reports the number of compiled packages and forwards all other lines. It also reports
# progress while the linker is silent.
compiling() {
	local line n=0 all="" status=0 options=(-r)
	# The bash 3.2 of macOS cannot tell a timeout from the end of input.
	if ((BASH_VERSINFO[0] >= 4)); then options+=(-t 15); fi
	if ((total)); then all=" of at most $total"; fi
	while true; do
		IFS= read "${options[@]}" line && status=0 || status=$?
		if ((status > 0 && status <= 128)); then break; fi # end of input, not a timeout
		if ((status == 0)); then
			case $line in
			"go: downloading "*) ;;
			*[!a-zA-Z0-9._~/-]*) echo "$line" >&2 ;;
			*) n=$((n + 1)) ;;
			esac
		fi
		if report_due; then
			if ((n)); then
				echo "  $name: compiled $n$all packages in $((SECONDS - began)) s"
			else # everything is already compiled
				echo "  $name: still linking after $((SECONDS - began)) s"
			fi
		fi
	done
}

packages() { go list -C "$folder" -tags "${BUILD_TAGS:-}" -deps "$package"; }

# The go command downloads GOMAXPROCS modules at a time.
fetch() { GOMAXPROCS=8 packages 2>&1 >/dev/null | fetching; }

mkdir -p "$(dirname "$binary")"
if [ -n "${FETCH_ONLY:-}" ]; then
	[ -x "$binary" ] || fetch
	exit
fi

total=0
if [ ! -x "$binary" ]; then
	echo "building $name: about $estimate on 2 cores when nothing is cached, much less when others have built before"
	if [ -n "$package" ]; then
		fetch
		total=$(packages | grep -c .)
	fi
fi
# Link on the binary's file system, so that the result is renamed into place. The go command would take
# an interrupted copy for up to date, because it reads only the start of the file.
GOTMPDIR=$(mktemp -d "$(dirname "$binary")/../building.XXXXXX")
export GOTMPDIR
find "$(dirname "$GOTMPDIR")" -maxdepth 1 -name 'building.*' -mtime +0 -exec rm -rf {} + 2>/dev/null || true # Killed builds leave theirs.
trap 'rm -rf "$GOTMPDIR"' EXIT
GOFLAGS="$(go env GOFLAGS) -v" "$@" 2>&1 | compiling
if ((SECONDS - began >= 5)); then echo "built $name in $((SECONDS - began)) s"; fi
