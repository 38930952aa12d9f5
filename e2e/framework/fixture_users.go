package framework

import "github.com/weir-dev/weir/e2e/sandbox/load"

// LoadUsers starts the load ViaGateway for a path. Its requests arrive at random, as those of
// independent users do, so they can queue at a pod that is not fully used.
func (f *Fixture) LoadUsers(protocol load.Protocol, path string, rate int) *Load {
	f.T.Helper()
	l, err := f.startLoad(f.T.Context(), ViaGateway, rate,
		"--target", gatewayURL+path, "--host", f.Host(), "--protocol", string(protocol), "--arrivals", string(load.Poisson))
	return f.AddLoad(ViaGateway, l, err)
}
