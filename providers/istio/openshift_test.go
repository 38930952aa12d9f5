package istio

import "testing"

func TestOpenShiftHasCounters(t *testing.T) {
	if _, ok := Part(nil, nil).Counters["openshift.io/gateway-controller/v1"]; !ok {
		t.Error("no series are known for OpenShift's gateway")
	}
}
