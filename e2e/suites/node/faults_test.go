package node

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// A fault is a pod that fails in one way. It has no ReplicaSet, which would endlessly replace a pod that
// the kubelet rejects.
type fault struct {
	// container and pod are YAML with more fields for the container web and for the pod's spec.
	container, pod string
	// moments select the statuses to record, in order.
	moments []moment
}

// A moment is the next status for which reached is true.
type moment struct {
	name    string
	reached func(*corev1.Pod) bool
	// resizeTo, if set, is the memory limit that the pod gets then.
	resizeTo string
}

// Parts of the faults. They need only a shell, so the sandbox's kubelet can run them too.
const (
	healthy = `{name: web, image: "weir.dev/shop:v1", command: [sh, -c, 'trap "exit 0" TERM; sleep 3600 & wait'],
		resources: {requests: {cpu: 20m}, limits: {memory: 48Mi}}}`
	passes    = `readinessProbe: {exec: {command: ["true"]}, periodSeconds: 2, timeoutSeconds: 10}, `
	fails     = `readinessProbe: {exec: {command: ["false"]}, periodSeconds: 2, timeoutSeconds: 10}, `
	unhealthy = `livenessProbe: {exec: {command: ["false"]}, initialDelaySeconds: 12, periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 10}`
	exits     = `command: [sh, -c, "sleep 12; exit 3"]`
	leaks     = `command: [sh, -c, "sleep 12; exec tail /dev/zero"]`
)

var faults = map[string]fault{
	// containerd misses an OOM kill in a container's first moments.
	"oom-at-start":  {container: fails + `command: [sh, -c, "sleep 2; exec tail /dev/zero"]`, moments: []moment{exited, backOff}},
	"oom-later":     {container: passes + leaks, moments: crashLoop},
	"oom-no-probe":  {container: leaks, moments: crashLoop},
	"crash-later":   {container: passes + exits, moments: crashLoop},
	"liveness":      {container: passes + unhealthy, moments: []moment{serving, unready, restarted, restartedThrice}},
	"liveness-only": {container: unhealthy, moments: []moment{serving, restarted, restartedThrice}},
	"secret-volume": {
		container: `volumeMounts: [{name: keys, mountPath: /keys}]`,
		pod:       `volumes: [{name: keys, secret: {secretName: missing}}]`,
		moments:   []moment{waits("ContainerCreating")},
	},
	"secret-env": {container: `envFrom: [{secretRef: {name: missing}}]`, moments: []moment{waits("CreateContainerConfigError")}},
	"claim":      {pod: `volumes: [{name: data, persistentVolumeClaim: {claimName: missing}}]`, moments: []moment{unschedulable}},
	// Nothing listens on this port in the sandbox's network.
	"image":      {container: `image: "127.0.0.1:1/missing:v1", command: null`, moments: []moment{waits("ErrImagePull"), waits("ImagePullBackOff")}},
	"command":    {container: `command: [/missing]`, moments: []moment{waits("RunContainerError"), backOff}},
	"post-start": {container: `lifecycle: {postStart: {exec: {command: ["false"]}}}`, moments: []moment{waits("PostStartHookError"), backOff}},
	"init": {
		pod:     `initContainers: [{name: setup, image: "weir.dev/shop:v1", command: [sh, -c, "exit 3"], resources: {requests: {cpu: 20m}}}]`,
		moments: []moment{exited, backOff},
	},
	"sidecar": {
		pod:     `initContainers: [{name: proxy, image: "weir.dev/shop:v1", restartPolicy: Always, ` + exits + `}]`,
		moments: crashLoop,
	},
	"evicted-at-start": {
		container: fails + `volumeMounts: [{name: cache, mountPath: /cache}], command: [sh, -c, "head -c 2000000 /dev/zero >/cache/file; sleep 3600"]`,
		pod:       `volumes: [{name: cache, emptyDir: {sizeLimit: 1Mi}}], terminationGracePeriodSeconds: 1`,
		moments:   []moment{failed},
	},
	// This pod is healthy. Its restarts are not crashes.
	"resized": {
		container: passes + `resizePolicy: [{resourceName: memory, restartPolicy: RestartContainer}]`,
		moments:   []moment{serving.thenResize("56Mi"), restarted.thenResize("64Mi"), servingAfter("restarted twice", 2)},
	},
	"refused": {pod: `securityContext: {sysctls: [{name: net.core.somaxconn, value: "512"}]}`, moments: []moment{failed}},
}

var (
	serving         = servingAfter("serving", 0)
	restarted       = servingAfter("restarted", 1)
	restartedThrice = servingAfter("restarted three times", 3)
	unready         = moment{name: "unready", reached: func(p *corev1.Pod) bool { return !first(p).Ready && first(p).State.Running != nil }}
	// The first restart comes at once, and the second only after the back-off.
	exited        = moment{name: "exited", reached: func(p *corev1.Pod) bool { return first(p).State.Terminated != nil && first(p).RestartCount == 1 }}
	backOff       = waits("CrashLoopBackOff")
	crashLoop     = []moment{serving, restarted, exited, backOff}
	failed        = moment{name: "failed", reached: func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodFailed }}
	unschedulable = moment{name: "unschedulable", reached: func(p *corev1.Pod) bool { return has(p, corev1.PodScheduled, corev1.ConditionFalse) }}
)

func servingAfter(name string, restarts int32) moment {
	return moment{name: name, reached: func(p *corev1.Pod) bool {
		return has(p, corev1.PodReady, corev1.ConditionTrue) && !has(p, corev1.PodResizeInProgress, corev1.ConditionTrue) && first(p).RestartCount == restarts
	}}
}

func waits(reason string) moment {
	return moment{name: reason, reached: func(p *corev1.Pod) bool {
		waiting := first(p).State.Waiting
		return waiting != nil && waiting.Reason == reason
	}}
}

func (m moment) thenResize(memory string) moment {
	m.resizeTo = memory
	return m
}

// first returns the status of the container that starts first, which is the one that fails.
func first(p *corev1.Pod) corev1.ContainerStatus {
	return slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses, []corev1.ContainerStatus{{}})[0]
}

func has(p *corev1.Pod, condition corev1.PodConditionType, status corev1.ConditionStatus) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == condition && c.Status == status })
}

func (f fault) spec(t testing.TB) corev1.PodSpec {
	t.Helper()
	spec := corev1.PodSpec{Containers: make([]corev1.Container, 1)}
	framework.Must(t, yaml.UnmarshalStrict([]byte(healthy), &spec.Containers[0]))
	framework.Must(t, yaml.UnmarshalStrict([]byte("{"+f.container+"}"), &spec.Containers[0]))
	framework.Must(t, yaml.UnmarshalStrict([]byte("{"+f.pod+"}"), &spec))
	return spec
}
