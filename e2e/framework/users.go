package framework

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// UsersOfHost sends requests for a host to the gateway, rotating through users who keep their cookies.
// The name must be unique among the shop's loads.
func (s *Shop) UsersOfHost(ctx context.Context, name, host string, users, rate int) (*Load, error) {
	return s.startLoad(ctx, name, rate, append(proxyFlags(gatewayURL, host, load.HTTP, nil), "--sessions", strconv.Itoa(users))...)
}

// UsersThroughProxy is like UsersOfHost, but sends the requests through a proxy.
func (s *Shop) UsersThroughProxy(ctx context.Context, name, proxy, host string, users, rate int) (*Load, error) {
	return s.startLoad(ctx, name, rate, append(proxyFlags("http://"+proxy, host, load.HTTP, nil), "--sessions", strconv.Itoa(users))...)
}

// Users counts the users of a load by the versions that served them.
type Users struct {
	// Of is the total. With counts the users who reached the given version, and Both counts those who
	// also reached another version.
	Of, With, Both int
}

// Users counts the users who reached a version with requests due between from and to.
func (l *Load) Users(ctx context.Context, version string, from, to time.Time) (Users, error) {
	log, err := l.Log(ctx)
	if err != nil {
		return Users{}, err
	}
	var out Users
	for _, counts := range log.UsersBetween(from, to) {
		met := counts.Of(version).Total()
		out.Of++
		if met > 0 {
			out.With++
		}
		if met > 0 && met < counts.Total() {
			out.Both++
		}
	}
	return out, nil
}

// Returned returns the users who reached the given version and later a different one, with requests due
// before until.
func (l *Load) Returned(ctx context.Context, version string, until time.Time) ([]int, error) {
	log, err := l.Log(ctx)
	if err != nil {
		return nil, err
	}
	responses := slices.SortedFunc(slices.Values(log.Responses()), func(a, b load.Response) int { return a.DueAt().Compare(b.DueAt()) })
	met, back := map[int]bool{}, map[int]bool{}
	for _, r := range responses {
		switch {
		case !r.DueAt().Before(until):
		case r.Version == version:
			met[r.Session] = true
		case met[r.Session]:
			back[r.Session] = true
		}
	}
	return slices.Sorted(maps.Keys(back)), nil
}
