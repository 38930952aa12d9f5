package outages

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// Each trouble is played twice at the same time: on a shop that Weir releases, and on
// one that is a plain Deployment. Weir may fail no more requests than the other.
const (
	// besideReplicas of every shop: few, since several troubles are played at once.
	besideReplicas = 2
	// Rates of the loads of each shop, in requests a second.
	throughGateway, throughService = 10, 5
	// settling is how long users are watched after the last event.
	settling = 20 * time.Second
	// reached bounds each wait of a trouble for the point at which it goes on.
	reached = 90 * time.Second
	// slack is for what an outage costs that both have. How long that lasts depends on
	// how fast pods start, which on a busy machine differs between the two.
	slack = 8 * time.Second
)

// trouble is what happens to a shop, with Weir and without.
type trouble struct {
	// before makes what the first version needs.
	before func(context.Context, *side) error
	// template changes the first version.
	template func(*side, *corev1.PodTemplateSpec)
	// steps of the Rollout, and whether errors of more than 1 % end a release.
	steps    []v1alpha1.Step
	analysis bool
	// beside sends requests to the Service as well, and not only through the gateway.
	beside bool
	// gap says that both shops are cut off for a moment, which may fall between two requests.
	gap bool
	// play lets things happen, on both sides by both, push and reach.
	play func(context.Context, *pair) error
}

// side is one of the two shops.
type side struct {
	*framework.Shop
	weir  bool
	loads map[string]*framework.Load
	// gone is a version that nobody may meet from since on; its answers count as failures.
	gone  string
	since time.Time
}

// pair are the two shops that have the same trouble.
type pair struct {
	weir, plain *side
}

// both does the same to both shops at the same time.
func (p *pair) both(ctx context.Context, what func(context.Context, *side) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range []*side{p.weir, p.plain} {
		group.Go(func() error {
			if err := what(ctx, s); err != nil {
				return fmt.Errorf("%s: %w", s.Namespace, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// reach waits until Weir's release is where the next thing happens, and the plain
// Deployment has rolled out what it was given.
func (p *pair) reach(ctx context.Context, what string, ok framework.Condition) error {
	return p.both(ctx, func(ctx context.Context, s *side) error { return s.reach(ctx, what, ok) })
}

// reach is that wait for one of the shops.
func (s *side) reach(ctx context.Context, what string, ok framework.Condition) error {
	if s.weir {
		_, err := s.AwaitRollout(ctx, what, reached, ok)
		return err
	}
	return s.AwaitDeployment(ctx, "the plain roll", func(d *appsv1.Deployment) bool {
		return d.Status.ObservedGeneration == d.Generation && d.Status.UpdatedReplicas == besideReplicas &&
			d.Status.Replicas == besideReplicas && d.Status.AvailableReplicas == besideReplicas
	})
}

// leave says that from now on nobody may meet a version.
func (p *pair) leave(version string) {
	for _, s := range []*side{p.weir, p.plain} {
		s.gone, s.since = version, time.Now()
	}
}

// push writes a new version into both Deployments.
func (p *pair) push(ctx context.Context, change func(*side, *corev1.Container)) error {
	return p.both(ctx, func(ctx context.Context, s *side) error {
		return s.EditDeployment(ctx, func(d *appsv1.Deployment) { change(s, &d.Spec.Template.Spec.Containers[0]) })
	})
}

// version gives a container a version and what else its environment has.
func version(c *corev1.Container, name string, env ...corev1.EnvVar) {
	c.Image = "weir.dev/shop:" + name
	c.Env = append([]corev1.EnvVar{{Name: "VERSION", Value: name}}, env...)
}

// open opens one of the two shops, under load.
func (tr *trouble) open(ctx context.Context, namespace string, weir bool) (*side, error) {
	shop, err := environment.NewNamespace(ctx, namespace)
	if err != nil {
		return nil, err
	}
	s := &side{Shop: shop, weir: weir, loads: map[string]*framework.Load{}}
	if tr.before != nil {
		if err := tr.before(ctx, s); err != nil {
			return nil, err
		}
	}
	options := framework.ShopOptions{Replicas: besideReplicas, Template: func(t *corev1.PodTemplateSpec) {
		if tr.template != nil {
			tr.template(s, t)
		}
	}}
	if err := s.CreateShop(ctx, options); err != nil {
		return nil, err
	}
	if weir {
		if err := tr.manage(ctx, s); err != nil {
			return nil, err
		}
	}
	return s, tr.startLoads(ctx, s)
}

// manage gives a shop its Rollout, and waits until that is at rest.
func (tr *trouble) manage(ctx context.Context, s *side) (err error) {
	spec := v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: tr.steps}
	if tr.analysis {
		if spec.Analysis, err = s.ErrorsTemplate(ctx); err != nil {
			return err
		}
	}
	if err := s.CreateRollout(ctx, spec); err != nil {
		return err
	}
	return awaitRecorded(ctx, s.Shop)
}

// startLoads starts the loads of a shop, and waits until they count: a load logs nothing before
// its first good answer, and would miss an outage that begins earlier.
func (tr *trouble) startLoads(ctx context.Context, s *side) (err error) {
	if s.loads["through the gateway"], err = s.LoadThroughGateway(ctx, throughGateway); err != nil {
		return err
	}
	if tr.beside {
		if s.loads["to the Service"], err = s.LoadBesideRoute(ctx, throughService); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reached)
	defer cancel()
	for _, l := range s.loads {
		if err := l.Until(ctx, time.Now()); err != nil {
			return err
		}
	}
	return nil
}

// failed counts the requests that ended badly, by the way that they took.
func (s *side) failed(ctx context.Context) (map[string]load.Counts, error) {
	failed := map[string]load.Counts{}
	for via, l := range s.loads {
		log, err := l.Stop(ctx)
		if err != nil {
			return nil, err
		}
		bad := log.All().Bad()
		if s.gone != "" {
			for key, n := range log.DueBetween(s.since, log.Covered()).Of(s.gone) {
				bad[key] = n
			}
		}
		failed[via] = bad
	}
	return failed, nil
}

// run plays a trouble.
func (tr *trouble) run(t *testing.T, name string) {
	ctx, p := t.Context(), &pair{}
	must(t, tr.openBoth(ctx, name, p))
	// Until it got stuck, a trouble that does not get to its end has failed requests as well.
	played := tr.play(ctx, p)
	if played == nil {
		select {
		case <-ctx.Done():
		case <-time.After(settling):
		}
	}
	problems, err := p.compare(ctx, tr.gap, t.Logf)
	must(t, err)
	if played != nil {
		problems = append(problems, played.Error())
	}
	if len(problems) > 0 {
		t.Errorf("%s\n%s", strings.Join(problems, "\n"), p.weir.Situation(ctx))
	}
}

// openBoth opens the two shops of a trouble.
func (tr *trouble) openBoth(ctx context.Context, name string, p *pair) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) { p.weir, err = tr.open(ctx, name+"-weir", true); return err })
	group.Go(func() (err error) { p.plain, err = tr.open(ctx, name+"-plain", false); return err })
	return group.Wait()
}

// compare says where Weir has failed more requests than the plain Deployment.
func (p *pair) compare(ctx context.Context, gap bool, log func(string, ...any)) (problems []string, err error) {
	weir, err := p.weir.failed(ctx)
	if err != nil {
		return nil, err
	}
	plain, err := p.plain.failed(ctx)
	if err != nil {
		return nil, err
	}
	outage := gap // An outage that both have may meet the requests of one way only.
	for _, counts := range plain {
		outage = outage || counts.Total() > 0
	}
	for via, rate := range map[string]int{"through the gateway": throughGateway, "to the Service": throughService} {
		if p.weir.loads[via] == nil {
			continue
		}
		with, without := weir[via].Total(), plain[via].Total()
		log("requests %s that failed: %d with Weir, %d without", via, with, without)
		allowed := without
		if outage {
			allowed += int(slack.Seconds()) * rate
		}
		if with > allowed {
			problems = append(problems, fmt.Sprintf("%s Weir failed %d requests, and a plain Deployment %d: %v", via, with, without, weir[via]))
		}
	}
	return problems, nil
}
