package workload

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// injectedAt is when the tests read pods that were created at epoch.
const injectedAt = 2 * time.Minute

func runsFor(up time.Duration, ready bool) corev1.ContainerStatus {
	started := metav1.NewTime(epoch.Add(injectedAt - up))
	return corev1.ContainerStatus{Ready: ready, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}}}
}

func waitsFor(reason string) corev1.ContainerStatus {
	return corev1.ContainerStatus{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}
}

// afterCrash adds a run of one second that ended a minute after epoch.
func afterCrash(c corev1.ContainerStatus) corev1.ContainerStatus {
	c.RestartCount, c.LastTerminationState.Terminated = 3, &corev1.ContainerStateTerminated{
		Reason: "Error", ExitCode: 1, StartedAt: metav1.NewTime(epoch.Add(59 * time.Second)), FinishedAt: metav1.NewTime(epoch.Add(time.Minute)),
	}
	return c
}

// withProxy gives a pod the container web, and a container proxy that its template lacks.
func withProxy(web, proxy corev1.ContainerStatus, isInit bool) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		if served(p); web.Ready && (proxy.Ready || isInit) {
			readyIs(corev1.ConditionTrue, time.Minute)(p)
		}
		web.Name, proxy.Name = "web", "proxy"
		p.Spec.Containers, p.Status.ContainerStatuses = []corev1.Container{{Name: "web"}}, []corev1.ContainerStatus{web}
		if isInit {
			p.Spec.InitContainers, p.Status.InitContainerStatuses = []corev1.Container{{Name: "proxy"}}, []corev1.ContainerStatus{proxy}
		} else {
			p.Spec.Containers, p.Status.ContainerStatuses = append(p.Spec.Containers, corev1.Container{Name: "proxy"}), append(p.Status.ContainerStatuses, proxy)
		}
	}
}

// blamed returns who is blamed for a canary of one pod, or else the availability of that pod.
func blamed(facts *Facts, canary *decide.Set, isAvailable bool) string {
	own := canary.Crash != nil || canary.Faltering || canary.Stuck != ""
	for _, f := range facts.Failures {
		own = own || f.Counts
	}
	switch {
	case own:
		return "version"
	case isAvailable:
		return "available"
	case canary.Injected.Container == "proxy" && strings.Contains(canary.Obstacle, "container proxy"):
		return "cluster"
	default:
		return "waits"
	}
}

func TestInjectedContainers(t *testing.T) {
	up, crashes, blocked := runsFor(time.Minute, true), afterCrash(waitsFor("CrashLoopBackOff")), waitsFor("PodInitializing")
	done := corev1.ContainerStatus{State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed"}}}
	suspected := func(st *v1alpha1.RolloutStatus) { st.Record.InjectedContainer = "proxy" }
	late := func(st *v1alpha1.RolloutStatus) { st.Release.Deadline = new(metav1.NewMicroTime(epoch)) }
	for name, tc := range map[string]struct {
		web, proxy corev1.ContainerStatus
		isInit     bool
		metadata   metav1.ObjectMeta
		account    string
		status     func(*v1alpha1.RolloutStatus)
		want       string
	}{
		"Works":              {web: up, proxy: up, want: "available"},
		"Crashes":            {web: up, proxy: crashes, want: "cluster"},
		"ReadyAfterCrash":    {web: up, proxy: afterCrash(runsFor(time.Second, true)), want: "cluster"},
		"StaysUpAfterCrash":  {web: up, proxy: afterCrash(runsFor(30*time.Second, true)), want: "available"},
		"JustStarted":        {web: up, proxy: runsFor(time.Second, true), want: "waits"},
		"Unpullable":         {web: up, proxy: waitsFor("ImagePullBackOff"), want: "cluster"},
		"NeverReady":         {web: up, proxy: runsFor(time.Minute, false), want: "cluster"},
		"NotReadyYet":        {web: up, proxy: runsFor(time.Second, false), want: "waits"},
		"NotReadyAtDeadline": {web: up, proxy: runsFor(time.Second, false), status: late, want: "cluster"},
		"Replacement":        {web: up, proxy: runsFor(8*time.Second, true), status: suspected, want: "cluster"},
		"Repaired":           {web: up, proxy: runsFor(12*time.Second, true), status: suspected, want: "available"},
		"InitCrashes":        {web: blocked, proxy: crashes, isInit: true, want: "cluster"},
		"InitUnpullable":     {web: blocked, proxy: waitsFor("ErrImagePull"), isInit: true, want: "cluster"},
		"InitHangs":          {web: blocked, proxy: runsFor(time.Minute, false), isInit: true, want: "cluster"},
		"InitDoneAfterCrash": {web: up, proxy: afterCrash(done), isInit: true, want: "available"},
		"TakesTheAppDown":    {web: crashes, proxy: crashes, want: "cluster"},
		"OwnCrash":           {web: crashes, proxy: up, want: "version"},
		"OwnImageMissing":    {web: waitsFor("ErrImagePull"), proxy: runsFor(time.Minute, false), want: "version"},
		"Annotated":          {web: up, proxy: crashes, metadata: metav1.ObjectMeta{Annotations: map[string]string{"mesh/proxy-image": "x"}}, want: "version"},
		"Labeled":            {web: up, proxy: crashes, metadata: metav1.ObjectMeta{Labels: map[string]string{"mesh/revision": "x"}}, want: "version"},
		"OtherAccount":       {web: blocked, proxy: crashes, isInit: true, account: "other", want: "version"},
		"MarksOfTools": {web: up, proxy: crashes, want: "cluster", metadata: metav1.ObjectMeta{
			Labels:      map[string]string{"helm.sh/chart": "web-2", "app.kubernetes.io/version": "2"},
			Annotations: map[string]string{"kubectl.kubernetes.io/restartedAt": "now", "checksum/config": "2"},
		}},
	} {
		edit := func(template *corev1.PodTemplateSpec, st *v1alpha1.RolloutStatus) {
			template.Labels, template.Annotations = labels.Merge(template.Labels, tc.metadata.Labels), tc.metadata.Annotations
			template.Spec.ServiceAccountName = tc.account
			if tc.status != nil {
				tc.status(st)
			}
		}
		t.Run(name+"/Deployment", func(t *testing.T) {
			r, stable, canary := rollout(), owned(stableHash, "v1", 4), canarySet(1)
			edit(&canary.Spec.Template, &r.Status)
			objects := append(podsOf(canary, 1, withProxy(tc.web, tc.proxy, tc.isInit)), podsOf(stable, 4)...)
			c, _ := newTestClient(t, append(objects, r, deployment(), stable, canary)...)
			c.now = func() time.Time { return epoch.Add(injectedAt) }
			facts, err := c.Observe(t.Context(), r, []string{"web"}, true)
			if err != nil {
				t.Fatal(err)
			}
			set := &facts.Sets[1]
			if got := blamed(&facts, set, set.Available > 0); got != tc.want {
				t.Errorf("got %q, want %q: %+v", got, tc.want, set)
			}
		})
		t.Run(name+"/StatefulSet", func(t *testing.T) {
			d := newDatabase()
			edit(&d.set.Spec.Template, &d.rollout.Status)
			withProxy(tc.web, tc.proxy, tc.isInit)(d.pods[2])
			c, _ := d.start(t)
			facts := d.observe(t, c, injectedAt)
			if got := blamed(&facts, &facts.Sets[1], facts.StatefulSet.Pods[2].Available); got != tc.want {
				t.Errorf("got %q, want %q: %+v", got, tc.want, facts.Sets[1])
			}
		})
	}
}

func TestReplacementKeepsFaultOfInjector(t *testing.T) {
	d := newDatabase()
	d.rollout.Status.Record.InjectedContainer, d.pods = "proxy", d.pods[:2]
	if canary := d.facts(t).Sets[1]; canary.Injected.Container != "proxy" || canary.Obstacle == "" {
		t.Errorf("the fault is forgotten while the pod is missing: %+v", canary)
	}
}
