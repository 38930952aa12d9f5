package render

import (
	"maps"
	"slices"
	"strings"
)

// Merge returns each item of the named lists once. If only some lists have an item, label adds their names to it.
func Merge[T comparable](lists map[string][]T, label func(names string, item T) T) (merged []T) {
	owners := map[T][]string{}
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		for _, item := range lists[name] {
			if owners[item] == nil {
				merged = append(merged, item)
			}
			owners[item] = slices.Compact(append(owners[item], name))
		}
	}
	for i, item := range merged {
		if len(owners[item]) < len(lists) {
			merged[i] = label(strings.Join(owners[item], ", "), item)
		}
	}
	return merged
}
