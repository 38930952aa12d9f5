package framework

import (
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/e2e/framework/rerun"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// Names of the usual loads of a fixture.
const (
	ViaGateway = "gateway"
	ViaService = "service"
)

// Rates of the usual loads, in requests per second. They give a verdict within seconds, and leave the
// machine room for several tests.
const (
	GatewayRate = 40
	ServiceRate = 10
)

// AddLoad registers a running load under a name, and stops it when the test ends. A test with a failed
// request is never rerun, unless the version was configured to return errors.
func (f *Fixture) AddLoad(name string, l *Load, err error) *Load {
	f.T.Helper()
	f.Must(err)
	f.Loads[name] = l
	f.T.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(f.T.Context()), logTimeout)
		defer cancel()
		log, err := l.Stop(ctx)
		if err != nil {
			f.T.Log(err)
		}
		if f.T.Failed() && (err != nil || failures(log.All(), *f.faulty).Total() > 0) {
			f.T.Attr(rerun.Attribute, rerun.Forbidden)
		}
	})
	return l
}

// LoadGateway starts the load ViaGateway, in requests per second.
func (f *Fixture) LoadGateway(rate int) *Load {
	f.T.Helper()
	l, err := f.LoadThroughGateway(f.T.Context(), rate)
	return f.AddLoad(ViaGateway, l, err)
}

// LoadService starts the load ViaService, in requests per second.
func (f *Fixture) LoadService(rate int) *Load {
	f.T.Helper()
	l, err := f.LoadUnrouted(f.T.Context(), rate)
	return f.AddLoad(ViaService, l, err)
}

// Log returns all responses to a load so far.
func (f *Fixture) Log(name string) *load.Log {
	f.T.Helper()
	log, err := f.Loads[name].Log(f.T.Context())
	f.Must(err)
	return log
}

// NoneFailed checks that every load has sent requests, and that none was lost or failed,
// except for the errors that the given versions returned themselves.
func (f *Fixture) NoneFailed(except ...string) {
	f.T.Helper()
	if len(f.Loads) == 0 {
		f.T.Error("the test has no load")
	}
	for name := range f.Loads {
		log := f.Log(name)
		all := log.All()
		if all.Total() == 0 {
			f.T.Errorf("load %s: no request was counted", name)
		}
		bad := failures(all, except)
		if bad.Total() > 0 {
			first, _ := log.First(time.Time{}, func(r load.Response) bool { return r.Bad() && !slices.Contains(except, r.Version) })
			Unsafe(f.T, "load %s: %d of %d requests failed, the first at %s: %+v", name, bad.Total(), all.Total(), first.At.UTC().Format(time.RFC3339Nano), bad)
		}
	}
}

// NoneFailedBetween checks that a load had requests that were due in a period, and that none of them
// was lost or failed.
func (f *Fixture) NoneFailedBetween(name string, from, to time.Time) {
	f.T.Helper()
	if due := f.Log(name).DueBetween(from, to); due.Total() == 0 {
		f.T.Errorf("load %s: no request was counted", name)
	} else if bad := due.Bad(); bad.Total() > 0 {
		Unsafe(f.T, "load %s: %d of %d requests failed: %+v", name, bad.Total(), due.Total(), bad)
	}
}

// NoneFailedSince calls NoneFailedBetween for every load, up to now.
func (f *Fixture) NoneFailedSince(from time.Time) {
	f.T.Helper()
	for name := range f.Loads {
		f.NoneFailedBetween(name, from, time.Now())
	}
}

// DeployUnderLoad deploys the shop, starts CheckWeights and the usual loads, and waits until the
// loads count their requests. A shop without a route has only the load ViaService.
func (f *Fixture) DeployUnderLoad(opts ShopOptions) {
	f.T.Helper()
	f.Deploy(opts)
	if !opts.Native {
		f.LoadGateway(GatewayRate)
		f.CheckWeights()
	}
	f.LoadService(ServiceRate)
	f.awaitLoads(time.Now())
}

// LoadHost starts a load of requests for a host at the gateway, with headers as NAME=VALUE.
func (f *Fixture) LoadHost(name, host string, protocol load.Protocol, rate int, headers ...string) *Load {
	f.T.Helper()
	l, err := f.LoadOfHost(f.T.Context(), name, host, protocol, rate, headers...)
	return f.AddLoad(name, l, err)
}

// failures returns the requests that were lost, or that failed in a version other than the given ones.
func failures(all load.Counts, except []string) load.Counts {
	return all.Bad().Where(func(k load.Key) bool { return k.Version == "" || !slices.Contains(except, k.Version) })
}

// AwaitTraffic is like Eventually, for a check of request routing. If it times out, the test is not rerun.
func (f *Fixture) AwaitTraffic(what string, check func(context.Context) error) {
	f.T.Helper()
	right := false
	defer func() {
		if !right {
			f.T.Attr(rerun.Attribute, rerun.Forbidden)
		}
	}()
	f.Eventually(what, check)
	right = true
}
