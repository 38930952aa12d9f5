package decide

import "time"

// Route is what the traffic provider found, over all routes and rules the worst.
// Routes that do not exist are left out, and a Problem names them.
type Route struct {
	// Split says that some rule carries the canary's backend. False: every rule
	// is as the user wrote it, which means stable.
	Split bool
	// Weight is the highest weight of the canary in any rule, LowestWeight the
	// lowest.
	Weight, LowestWeight int32
	// Extras are those that were asked about, by their ID, if any rule carries
	// anything of them, and Whole says that every rule carries all of them. Stray
	// says that a rule carries others.
	Extras       string
	Whole, Stray bool
	// Loose says that a rule does not keep the sessions of the users as it should at
	// the weight that is allowed.
	Loose bool
	// Sticky is true if the user's own configuration keeps clients with one version.
	Sticky bool
	// Accepted says that the data plane has accepted every route as it is now;
	// where not, Message says which and why.
	Accepted bool
	Message  string
	// Rejected says that the data plane has seen a route as it is now, and refuses all or part of it.
	Rejected bool
	// Unconfirmed says why Accepted and Processed are only assumed. It is empty if they are known.
	Unconfirmed string
	// Unannounced says that no event will tell when the data plane has accepted the
	// routes: it has to be asked again.
	Unannounced bool
	// Processed says that the data plane has taken note of every route as it is
	// now, whatever it thinks of it: enough for taking exposure away.
	Processed bool
	// Stamp is the lowest stamp of the routes, 0 where one has none;
	// HighestStamp is the highest.
	Stamp, HighestStamp int64
	// ForeignWriter is the field manager that undid the split, if it is undone.
	ForeignWriter string
	// Routes found, as Kind/name, for display.
	Routes []string
}

// Backend is a Service: one of the user's, the canary's twin of it, or the preview.
type Backend struct {
	// Name of the Service.
	Name string
	// Canary says that it is the twin that Weir makes.
	Canary bool
	// Exists is false for one of the user's that was there when the release began, and
	// for one that a cache does not have. A preview that is not Weir's does not exist.
	Exists bool
	// Beside says that it is not behind the routes, or without routes not in serviceRefs, so that no split rests on it.
	Beside bool
	// Orphan says of a twin that its Service was beside the routes, and is gone or has become
	// that of others, too.
	Orphan bool
	// Apart says that a Service of the user's fits only one of the two versions: what was
	// pushed with the new one has turned it to other ports or labels.
	Apart bool
	// MissesCanary says that a Service of the user's was turned to ports or labels that the
	// workload's template has and the canary lacks. It is known live.
	MissesCanary bool
	// Mixed says that a Service of the user's selects pods of others as well, which would
	// lose it if it were narrowed.
	Mixed bool
	// Ports of a Service of the user's, each with where it leads, such as 80/TCP=8080.
	Ports []string
	// Revision that its selector is narrowed to: for the user's Service the pin,
	// empty when it is wide, v1alpha1.PinBoth when Weir has it select both versions.
	Revision string
	// Seen is the Revision that the EndpointSlices of the Service show, that is
	// the last one that the endpoint controller has acted on. (It copies the
	// labels of the Service to the slices, weir.dev/pin among them.)
	Seen string
	// ReadyCanary are the ready endpoints of the canary.
	ReadyCanary int32
	// ReadyOthers are the other ready pods of a user's Service. They are counted only live, and
	// only if otherCallers is Shared.
	ReadyOthers int32
	// Stamp on the Service; 0 when it has none.
	Stamp int64
	// Outdated says that the twin has not taken over what the user's Service has now; of
	// one of the user's, that it is narrowed and does not fit that version, or that it is wide
	// and has the mark of a narrowed one.
	Outdated bool
}

// Measured is the share of the requests that the canary served.
type Measured struct {
	// Canary and Total are requests counted from Start to End.
	Canary, Total int64
	Start, End    time.Time
}
