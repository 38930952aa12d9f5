#!/usr/bin/env bash
# Runs a command and records its time. The outermost call prints the times of all calls at the end.
#
#   timed.sh NAME COMMAND...
set -uo pipefail
name=$1 began=$(date +%s%N) indent=${WEIR_TIMES_INDENT:-}
shift
if [ -z "$indent" ]; then
	WEIR_TIMES=$(mktemp) || exit
	export WEIR_TIMES
	trap 'echo "Times (parts of one level may overlap):"; LC_ALL=C sort "$WEIR_TIMES" | cut -f 2; rm "$WEIR_TIMES"' EXIT
fi
# The start times of all enclosing calls sort each line below its parent.
export WEIR_TIMES_KEY=${WEIR_TIMES_KEY:-}$began
WEIR_TIMES_INDENT="$indent  " "$@"
status=$?
((status == 0)) || name+=" (failed)"
printf '%s\t%4d:%02d  %s\n' "$WEIR_TIMES_KEY" $((SECONDS / 60)) $((SECONDS % 60)) "$indent$name" >>"$WEIR_TIMES"
exit $status
