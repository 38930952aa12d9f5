package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

const previewName = "web-preview"

// observePreview adds the preview Service to the input if it exists, or if the status or the spec names it.
func (p *process) observePreview(in *decide.Input) {
	name := in.Rollout.Status.Traffic.PreviewService
	if name == "" && in.Rollout.Spec.Traffic != nil {
		name = in.Rollout.Spec.Traffic.PreviewServiceName
	}
	v, sl := p.env.services.at(p.View[kindServices]).preview, p.env.slices.at(p.View[kindSlices]).preview
	if name == "" && !v.exists {
		return
	}
	name = previewName
	p.preview = decide.Backend{Name: name, Exists: v.exists, Revision: pinName(v.pin), Seen: pinName(sl.seen), Stamp: v.token,
		ReadyCanary: sl.count(hashNamed(in.Rollout.Status.Canary.Revision))}
	in.Preview = &p.preview
}

// performPreview writes the preview Service.
func (env *environment) performPreview(p *process, e *decide.Effect) {
	v := &env.services.next().preview
	v.rv++
	if e.Kind == decide.EffectDeletePreview {
		*v = service{rv: v.rv}
		return
	}
	v.exists, v.token, v.pin = true, p.seq, hash{}
	v.ownerRollout = env.rollout.at(p.View[kindRollout]).UID
	if e.Revision != "" {
		v.pin = hashNamed(e.Revision)
	}
}

// collectPreview garbage-collects the preview Service of a deleted Rollout.
func (env *environment) collectPreview() bool {
	v, ro := env.services.live().preview, env.rollout.live()
	if !v.exists || ro.exists && ro.UID == v.ownerRollout {
		return false
	}
	env.services.next().preview = service{rv: v.rv + 1}
	env.touched = true
	env.log("garbage collector deletes the preview Service")
	return true
}

// togglePreview adds or removes the preview Service in the spec. Only schedules with renames do that during a release.
func (env *environment) togglePreview() {
	if !env.pinsService() || env.stage().UnderWay() && env.Apart && env.cfg.Rates.rename == 0 {
		return
	}
	env.userRollout(func(r *v1alpha1.Rollout) {
		traffic := *r.Spec.Traffic
		if traffic.PreviewServiceName == "" {
			traffic.PreviewServiceName = previewName
		} else {
			traffic.PreviewServiceName = ""
		}
		r.Spec.Traffic = &traffic
	})
}

// losePreview simulates a user who deletes the preview Service.
func (env *environment) losePreview() {
	if v := env.services.live().preview; v.exists {
		env.services.next().preview = service{rv: v.rv + 1}
		env.touched = true
		env.log("user: deletes the preview Service")
	}
}

// checkPreviewWrite checks H17. The preview must select the canary before its first pod exists, so that users
// never mistake stable for the new version. It must stop selecting the canary before the pods are deleted.
func (env *environment) checkPreviewWrite(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	v := env.services.live().preview
	if st.Traffic.PreviewService == "" || !v.exists {
		return
	}
	early := e.Kind == decide.EffectCreateCanary && pinName(v.pin) != e.Revision
	shown := e.Kind == decide.EffectDeleteCanary && e.Revision == st.Canary.Revision && pinName(v.pin) == e.Revision
	switch {
	case !early && !shown:
	case env.stale(p) && env.exempt(stalePreview):
	case early:
		env.violate("H17", "the canary %s is made while the preview selects %q", e.Revision, pinName(v.pin))
	default:
		env.violate("H17", "pods of %s go while the preview shows them", e.Revision)
	}
}

// checkPreview checks H17 and L4: at rest, the preview exists if the spec requests it, and selects all
// pods of the workload. While a failed canary is kept for debugging, it selects only the stable version.
func (env *environment) checkPreview(st *v1alpha1.RolloutStatus) {
	traffic, v := env.rollout.live().Spec.Traffic, env.services.live().preview
	wanted := traffic != nil && traffic.PreviewServiceName != ""
	want, kept := hash{}, env.canaryOfWeir() != nil
	if kept {
		want = hashNamed(st.Stable.Revision)
	}
	isInherited := kept && st.Release.Number == 1 && len(st.History) > 0 && st.History[0].Refused
	switch {
	case v.exists != wanted:
		env.violate("L4", "there is a preview Service: %t, and the spec asks for one: %t", v.exists, wanted)
	case v.exists && v.pin == hash{} && isInherited && !env.canTakeOver(want) && env.exempt(previewAfterForce):
	case v.exists && v.pin != want:
		env.violate("H17", "at rest the preview selects %q, not %q", pinName(v.pin), pinName(want))
	}
}
