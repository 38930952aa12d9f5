#!/usr/bin/env bash
# Records one status for each situation in the transcripts of the simulations.
set -euo pipefail
cd "$(dirname "$0")/../.."
samples=$(mktemp)
trap 'rm "$samples"' EXIT
WEIR_RECORD_SAMPLES=$samples go test -vet=off -count=1 -run '^TestTranscripts$' \
  ./rollout/sim ./rollout/internal/statefulset/sim ./rollout/cassandra/sim
sort "$samples" | gzip -9n >rollout/statustest/samples.json.gz
