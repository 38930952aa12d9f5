package gatewayapi

import "testing"

func TestOpenShiftIsIstio(t *testing.T) {
	if got := implementationOf("openshift.io/gateway-controller/v1").name; got != "Istio" {
		t.Errorf("got the implementation %q, want Istio", got)
	}
}
