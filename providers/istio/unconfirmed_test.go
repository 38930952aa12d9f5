package istio

import (
	"testing"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

func TestUnconfirmed(t *testing.T) {
	const route = "[{route: [{destination: {host: web}}]}]"
	for name, tc := range map[string]struct {
		spec             string
		proxies          Proxies
		reconciled, want bool
	}{
		"Asked":       {spec: "{hosts: [web], http: " + route + "}", proxies: proxies{}},
		"NotAsked":    {spec: "{hosts: [web], http: " + route + "}", want: true},
		"Reconciled":  {spec: "{hosts: [web], http: " + route + "}", reconciled: true},
		"Gateway":     {spec: "{hosts: [web], gateways: [edge], http: " + route + "}", proxies: proxies{}, want: true},
		"External":    {spec: "{hosts: [www.example.com], http: " + route + "}", proxies: proxies{}, want: true},
		"Connections": {spec: "{hosts: [web], tcp: " + route + "}", proxies: proxies{}, want: true},
	} {
		object := virtualService(t, tc.spec)
		if tc.reconciled {
			object.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": reconciled}}}
		}
		var status split.Status
		Part(nil, tc.proxies).Amend(t.Context(), providers.Target{}, object, false, &status)
		if got := len(status.Unconfirmed) > 0; got != tc.want {
			t.Errorf("%s: unconfirmed is %v, want %t", name, status.Unconfirmed, tc.want)
		}
	}
}
