package kubelet

import (
	"fmt"
	"net/netip"
	"sync"

	"k8s.io/apimachinery/pkg/types"
)

// addresses allocates a node's pod IPs. It reuses a released IP as late as possible, so that a client
// with a stale address is refused instead of reaching another pod.
type addresses struct {
	mu    sync.Mutex
	pods  netip.Prefix
	next  netip.Addr
	taken map[netip.Addr]types.UID
	of    map[types.UID]netip.Addr
}

func newAddresses(pods netip.Prefix) *addresses {
	return &addresses{
		pods:  pods,
		next:  first(pods),
		taken: map[netip.Addr]types.UID{},
		of:    map[types.UID]netip.Addr{},
	}
}

// first returns the first pod IP, skipping the network and bridge addresses.
func first(pods netip.Prefix) netip.Addr { return pods.Addr().Next().Next() }

// get returns a pod's address, allocating it on the first call.
func (a *addresses) get(uid types.UID) (netip.Addr, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if ip, ok := a.of[uid]; ok {
		return ip, nil
	}
	ip := a.next
	for {
		// Wrap around before the broadcast address.
		following := ip.Next()
		if !a.pods.Contains(following.Next()) {
			following = first(a.pods)
		}
		if _, ok := a.taken[ip]; !ok {
			a.next = following
			a.take(uid, ip)
			return ip, nil
		}
		if following == a.next {
			return netip.Addr{}, fmt.Errorf("no address left in %s", a.pods)
		}
		ip = following
	}
}

// reserve restores a pod's previous address, unless another pod has it.
func (a *addresses) reserve(uid types.UID, text string) {
	ip, err := netip.ParseAddr(text)
	if err != nil || !a.pods.Contains(ip) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, ok := a.taken[ip]; !ok {
		a.take(uid, ip)
	}
}

func (a *addresses) take(uid types.UID, ip netip.Addr) {
	a.taken[ip] = uid
	a.of[uid] = ip
}

func (a *addresses) release(uid types.UID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if ip, ok := a.of[uid]; ok {
		delete(a.taken, ip)
		delete(a.of, uid)
	}
}
