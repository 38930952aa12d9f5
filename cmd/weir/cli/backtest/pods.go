package backtest

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/metrics/evaluate"
)

// sameVersionPods returns the pods that are in both first and last and belong to the version with the most such
// pods. Pods of one version share their name up to the last dash.
func sameVersionPods(first, last evaluate.Lives) []string {
	versions := map[string][]string{}
	var largest string
	for pod := range first {
		if _, ok := last[pod]; !ok {
			continue
		}
		version := pod[:max(strings.LastIndexByte(pod, '-'), 0)]
		versions[version] = append(versions[version], pod)
		if n, best := len(versions[version]), len(versions[largest]); n > best || n == best && version < largest {
			largest = version
		}
	}
	return slices.Sorted(slices.Values(versions[largest]))
}

// pickEvenly returns a limited number of evenly spaced elements of list, starting at offset turn.
func pickEvenly(list []string, limit, turn int) []string {
	if len(list) <= limit {
		return list
	}
	chosen := make([]string, limit)
	for i := range chosen {
		chosen[i] = list[(i*len(list)/limit+turn)%len(list)]
	}
	return chosen
}
