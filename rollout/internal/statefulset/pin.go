package statefulset

import (
	"fmt"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// pinAnnotation has the form REVISION/INDEX.
const pinAnnotation = "weir.dev/pinned-revision"

// Pin returns the revision that a Rollout has last made the current one for only some pods, and the index
// of the lowest of them. It returns "" and 0 if there is no valid record.
func Pin(set *appsv1.StatefulSet) (revision string, from int32) {
	revision, index, _ := strings.Cut(set.Annotations[pinAnnotation], "/")
	n, err := strconv.ParseInt(index, 10, 32)
	if err != nil || n <= 0 {
		return "", 0
	}
	return revision, int32(n)
}

// SetPin sets the result of [Pin] in memory. An index of 0 removes the record.
func SetPin(set *appsv1.StatefulSet, revision string, from int32) {
	if from == 0 {
		delete(set.Annotations, pinAnnotation)
		return
	}
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, pinAnnotation, fmt.Sprintf("%s/%d", revision, from))
}
