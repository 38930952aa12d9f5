package served

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/ingress"
)

const (
	// A controller is probed at fastInterval while a new number propagates, and otherwise at slowInterval.
	fastInterval, slowInterval = 100 * time.Millisecond, time.Second
	// inARow is how many probes must succeed before a number counts as known. One address may
	// hide several replicas.
	inARow = 20
	// apiTimeout bounds each use of the API server, during which nothing is probed.
	apiTimeout = 10 * time.Second
)

// Options configure a Checker. All are required.
type Options struct {
	// Classes maps each IngressClass to the addresses of its controllers, which must all pass.
	Classes map[string][]*url.URL
	// Namespace holds the Ingresses of the check.
	Namespace string
	// Client writes, and reads from a cache. Live reads from the API server.
	Client client.Client
	Live   client.Reader
	// Resolve and Dial reach the controllers. Resolve returns at least one address, or an error.
	Resolve func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	// Wake requests a reconcile of a Rollout. It must not block.
	Wake func(rollout types.NamespacedName)
}

// Checker implements ingress.Checker. It sends and writes nothing while all subjects are idle.
type Checker struct{ checks map[string]*check }

// New returns a Checker. Call Start to run it.
func New(options Options) *Checker {
	c := &Checker{checks: map[string]*check{}}
	for class := range options.Classes {
		c.checks[class] = &check{Options: options, class: class, prober: newProber(class, options), ledger: ledger{entries: map[subjectKey]*entry{}}}
	}
	return c
}

// Start checks until the context ends. Only the leader may run it.
func (c *Checker) Start(ctx context.Context) error {
	var group safe.Group
	for class, check := range c.checks {
		group.Go(func() error {
			ctx := log.IntoContext(ctx, log.FromContext(ctx).WithValues("ingressClass", class))
			wait.UntilWithContext(ctx, func(ctx context.Context) { safe.Do(func() { check.run(ctx) }) }, slowInterval)
			return nil
		})
	}
	return group.Wait()
}

// Knows implements ingress.Checker.
func (c *Checker) Knows(class string) bool { return c.checks[class] != nil }

// Follow implements ingress.Checker.
func (c *Checker) Follow(ctx context.Context, class string, subject ingress.Subject) (report ingress.Report) {
	for {
		var deadline time.Time
		c.checks[class].update(func(l *ledger) {
			report = l.follow(subject, time.Now())
			deadline = l.since.Add(2 * verdictTimeout)
		})
		// Without this wait every release would begin as Unsupported. A subject with a canary Ingress
		// never waits, since its reconcile may have to decrease the weight.
		if report.Verdict != ingress.Unchecked || subject.State != "" || !subject.Releasing || time.Now().After(deadline) || !pause(ctx) {
			return report
		}
	}
}

// pause waits for fastInterval. It returns false if the context ends first.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(fastInterval):
		return true
	}
}

// check probes the controller of one IngressClass.
type check struct {
	Options
	class  string
	prober *prober

	mutex  sync.Mutex
	ledger ledger
}

func (c *check) update(change func(*ledger)) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	change(&c.ledger)
}

// session is the state of a check from its first subject to its last.
type session struct {
	*check
	numbers
	// covered counts the Ingress changes that preceded the last write of the check's own Ingress. Once
	// the Ingress controller serves that write, it has applied those changes too.
	covered int64
	// outcome is the result of the last answered probe, and streak counts how often it occurred in a row.
	outcome outcome
	streak  int
	// probed is the time of the last probe, and tried is the ledger's change count at that time. read
	// and written are the last accesses to the check's Ingress.
	probed, read, written time.Time
	tried                 int64
}

// isKnown reports whether the controller has proven that it knows the newest number.
func (s *session) isKnown() bool { return s.outcome == current && s.streak >= inARow }

func (c *check) run(ctx context.Context) {
	s := session{check: c}
	for pause(ctx) {
		var wake []types.NamespacedName
		var subjects int
		var changes int64
		c.update(func(l *ledger) {
			wake = l.sweep(time.Now())
			subjects, changes = len(l.entries), l.changes
		})
		for _, rollout := range wake {
			c.Wake(rollout)
		}
		switch {
		case subjects == 0:
			s = session{check: c}
		case time.Since(s.probed) >= slowInterval, changes != s.tried, !s.isKnown() && time.Since(s.written) < verdictTimeout:
			s.probed, s.tried = time.Now(), changes
			if err := s.round(ctx); err != nil && ctx.Err() == nil {
				log.FromContext(ctx).Error(err, "Cannot act on the check of the Ingress controller")
			}
		}
	}
}

// round probes the controller and acts on the result.
func (s *session) round(ctx context.Context) error {
	// Repeat a successful probe immediately, until the streak is long enough.
	found := s.probe(ctx)
	for found == current && !s.isKnown() {
		found = s.probe(ctx)
	}
	var verdict ingress.Verdict
	var waiting bool
	var changes int64
	s.update(func(l *ledger) {
		verdict, changes, waiting = l.verdict, l.changes, found == current && l.confirm(s.covered, time.Now())
	})
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	if verdict == ingress.Ignores {
		return ingress.Withdraw(ctx, s.Client, s.class) //nolint:wrapcheck // It names the Ingresses.
	}
	if !waiting {
		return nil
	}
	err := s.writeNext(ctx, changes)
	if err != nil {
		s.update(func(l *ledger) { l.trouble = err.Error() })
	}
	return err
}

// probe probes once, and updates the streak and the verdict.
func (s *session) probe(ctx context.Context) outcome {
	var unread error
	if !s.isKnown() && time.Since(s.read) >= slowInterval { // Somebody may have changed or deleted the number.
		_, unread = s.readNumber(ctx)
	}
	f := s.prober.probe(ctx, s.numbers)
	switch {
	case unread != nil && (f.outcome == silent || f.outcome == alwaysStable):
		f = finding{outcome: silent, cause: unread} // That is not the controller's fault.
	case f.outcome == silent: // Keep the streak, or a busy controller would never complete one.
		f.cause = fmt.Errorf("the controller of IngressClass %s does not answer at %s, or does not watch namespace %s (%w)", s.class, f.address, s.Namespace, f.cause)
	case f.outcome == s.outcome:
		s.streak++
	default:
		s.outcome, s.streak = f.outcome, 1
	}
	s.update(func(l *ledger) { l.judge(f, s.streak >= inARow, time.Now()) })
	return f.outcome
}

// readNumber reads the check's canary Ingress, and adopts its number.
func (s *session) readNumber(ctx context.Context) (*networkingv1.Ingress, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	canary, key := &networkingv1.Ingress{}, client.ObjectKey{Namespace: s.Namespace, Name: "weir-check-" + s.class + "-canary"}
	if err := s.Live.Get(ctx, key, canary); err != nil {
		return nil, fmt.Errorf("cannot read Ingress %s, which Weir's chart creates: %w", key, err)
	}
	var number int64
	if text := canary.Annotations[ingress.HeaderValueAnnotation]; text != "" {
		var err error
		if number, err = strconv.ParseInt(text, 10, 64); err != nil {
			return nil, fmt.Errorf("remove the annotation %s from Ingress %s: %w", ingress.HeaderValueAnnotation, key, err)
		}
	}
	switch {
	case s.read.IsZero():
		s.numbers = numbers{newest: number, previous: number - 1}
	case number != s.newest:
		s.numbers, s.covered, s.streak = numbers{newest: number, previous: s.newest}, 0, 0
	}
	s.read = time.Now()
	return canary, nil
}

// writeNext writes the next number, which covers all changes through upTo.
func (s *session) writeNext(ctx context.Context, upTo int64) error {
	canary, err := s.readNumber(ctx)
	if err != nil || !s.isKnown() {
		return err
	}
	next := canary.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, ingress.HeaderValueAnnotation, headerValue(s.newest+1))
	if err := s.Client.Patch(ctx, next, client.MergeFromWithOptions(canary, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("cannot write the check's Ingress %s: %w", client.ObjectKeyFromObject(canary), err)
	}
	s.numbers, s.covered, s.streak, s.written = numbers{newest: s.newest + 1, previous: s.newest}, upTo, 0, time.Now()
	return nil
}
