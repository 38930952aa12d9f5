package judge

// PodAttribution attributes events to individual canary pods if callers count all pods together, as in a
// mesh. It uses the counts of the pods' own proxies. Bad events that only the callers saw, such as refused
// connections, are spread over all pods, so that excluding a pod cannot hide them. The zero value is ready
// to use.
type PodAttribution struct{ accounts []account }

// account matches the bad events of callers and pods at one threshold. They are scraped at different
// times, so either side may report an event one window before the other.
type account struct {
	// callers and pods hold each side's unmatched bad events from the last window.
	callers, pods float64
}

// settle processes a window. It returns the callers' bad events from the previous window that no pod reported.
func (a *account) settle(callers, pods float64) (unexplained float64) {
	unexplained = max(0, a.callers-pods)
	open := max(0, callers-a.pods) - max(0, pods-a.callers)
	a.callers, a.pods = max(0, open), max(0, -open)
	return unexplained
}

// Reconcile rewrites the pods' own counts of a window, so that they cover the callers' counts.
func (p *PodAttribution) Reconcile(callers []Counts, pods [][]Counts) {
	if p.accounts == nil {
		p.accounts = make([]account, len(callers))
	}
	for q, all := range callers {
		own, running := Counts{}, 0.0
		for _, pod := range pods {
			if pod != nil {
				own, running = own.Plus(pod[q]), running+1
			}
		}
		unexplained := p.accounts[q].settle(all.Bad, own.Bad)
		for _, pod := range pods {
			switch {
			case pod == nil:
			case all.Total == 0:
				pod[q] = Counts{}
			case own.Total == 0: // No request has reached a pod.
				pod[q] = Counts{Bad: unexplained / running, Total: all.Total / running}
			default:
				part := pod[q].Total / own.Total
				pod[q] = Counts{Bad: pod[q].Bad + part*unexplained, Total: part * all.Total}
			}
		}
	}
}
