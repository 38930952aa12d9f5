package sidecar

import "testing"

func TestFromContainers(t *testing.T) {
	for container, label := range map[string]string{"istio-proxy": "destination_service_name", "linkerd-proxy": "dst_service"} {
		if got := FromContainers([]string{"app", container}); got == nil || got.By[0] != label {
			t.Errorf("%s: got %+v, want neighbors by %s", container, got, label)
		}
	}
	if got := FromContainers([]string{"app", "cloud-sql-proxy"}); got != nil {
		t.Errorf("without a mesh: got %+v", got)
	}
}
