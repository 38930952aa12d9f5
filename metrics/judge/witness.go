package judge

// Witness says what each canary pod did where callers count for all pods together, as in a mesh.
// The pods' own proxies say which pod had a bad event. Bad events that only the callers saw, such
// as refused connections, are spread over all pods, so that leaving one out cannot hide them.
// The zero value is ready for the first window.
type Witness struct{ accounts []account }

// account matches the bad events of one question. Callers and pods are scraped at different
// moments, so either may report an event one window before the other.
type account struct {
	// callers and pods are what each reported in the last window, and the other has not.
	callers, pods float64
}

// settle a window, and return the callers' bad events of the one before that no pod has reported.
func (a *account) settle(callers, pods float64) (unexplained float64) {
	unexplained = max(0, a.callers-pods)
	open := max(0, callers-a.pods) - max(0, pods-a.callers)
	a.callers, a.pods = max(0, open), max(0, -open)
	return unexplained
}

// Reconcile rewrites the pods' own counts of a window, so that they cover the callers' counts.
func (w *Witness) Reconcile(callers []Counts, pods [][]Counts) {
	if w.accounts == nil {
		w.accounts = make([]account, len(callers))
	}
	for q, all := range callers {
		own, running := Counts{}, 0.0
		for _, pod := range pods {
			if pod != nil {
				own, running = own.Plus(pod[q]), running+1
			}
		}
		unexplained := w.accounts[q].settle(all.Bad, own.Bad)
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
