package decide

import (
	"hash/fnv"
	"strconv"
)

// hashOf returns a short hash of data. The result is stored in the status, so it must not change between versions.
func hashOf(data []byte) string {
	h := fnv.New64a()
	_, _ = h.Write(data)
	return strconv.FormatUint(h.Sum64(), 36)
}
