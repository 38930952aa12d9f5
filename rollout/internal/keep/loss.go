package keep

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Weir may not watch Secrets, so it looks for them at an interval, which is shorter while a push may still prune.
const (
	secretIntervalInPush = 3 * time.Second
	secretInterval       = 20 * time.Second
)

// loss lists, as "KIND NAME", what new stable pods do not get although their version had it.
type loss struct {
	// gone are deleted, and edited have another version's content. suspected are shared under a checksum that has changed.
	gone, edited, suspected []string
}

// text describes the loss with its remedy, or is empty.
func (l *loss) text() string {
	const most = 3

	switch {
	case len(l.gone) > 0:
		return fmt.Sprintf("the stable version needs %s, which is gone. Create it again, or revert the push", words.List(l.gone, most))
	case len(l.edited) > 0:
		return fmt.Sprintf("a push has replaced the stable version's content of %s. Revert the push, unless its version gets promoted", words.List(l.edited, most))
	case len(l.suspected) > 0:
		return fmt.Sprintf("a checksum has changed, so a push has probably replaced the stable version's content of %s. Revert the push, unless its version "+
			"gets promoted. If the content is for all versions, list the name in spec.sharedConfig", words.List(l.suspected, most))
	default:
		return ""
	}
}

// dropped returns the objects of a kind that the stable version needs, and the newest template does not use.
func (w *Workload) dropped(kind string) []string {
	stable := w.Versions[w.Stable]

	return slices.DeleteFunc(stable.Names(kind), func(name string) bool {
		return !stable.Needs(kind, name) || w.Versions[w.Target].Uses(kind, name)
	})
}

// changedChecksums reports whether the stable and the newest template differ in checksums of Secrets, and in others.
func (w *Workload) changedChecksums() (ofSecrets, others bool) {
	keys := w.Versions[w.Stable].ChangedChecksums(w.Versions[w.Target].Usage)
	rest := slices.DeleteFunc(slices.Clone(keys), template.IsSecretChecksum)

	return len(rest) < len(keys), len(rest) > 0
}

// lostConfigMaps adds the ConfigMaps to a loss. stable is what the index has for that revision.
func (p *planner) lostConfigMaps(l *loss, stable v1alpha1.KeptRevision) {
	v := p.Versions[p.Stable]
	_, hasNewChecksum := p.changedChecksums()

	for _, name := range v.Names(template.KindConfigMap) {
		kept, object := stable.ConfigMaps[name], template.KindConfigMap+" "+name
		isUnknown := kept.Hash == "" && slices.Contains(p.names(v), name) && !template.HasHashedName(name)

		switch {
		case kept.UseCopy:
		case p.sources[name].isMissing && v.Needs(template.KindConfigMap, name) && p.isGoneForGood(name):
			l.gone = append(l.gone, object)
		case p.sources[name].isMissing:
		case kept.Hash != "" && kept.ReplacedBy != "":
			l.edited = append(l.edited, object)
		case isUnknown && hasNewChecksum:
			l.suspected = append(l.suspected, object)
		}
	}
}

// isGoneForGood reports whether a missing source is not just being recreated.
func (p *planner) isGoneForGood(name string) bool {
	return !p.Versions[p.Target].Uses(template.KindConfigMap, name) || p.hasPassed(p.sources[name].since.Add(overtakeTime))
}

// editedSecrets returns the names of the Secrets that the checksums show to be edited in place.
func (p *planner) editedSecrets() []string {
	stable, target := p.Versions[p.Stable], p.Versions[p.Target]
	ofSecrets, others := p.changedChecksums()
	hasConfigMap := len(slices.DeleteFunc(stable.VersionConfigMaps(), template.HasHashedName)) > 0
	if !ofSecrets && (!others || hasConfigMap || p.hasVersioned) {
		return nil
	}

	names := slices.DeleteFunc(stable.Names(template.KindSecret), func(name string) bool {
		return template.HasHashedName(name) || !target.Uses(template.KindSecret, name)
	})

	// A chart has no checksum of what others provide, such as a pull secret.
	own := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !template.IsOfApp(p.Ref.Name, name) })
	if len(own) > 0 || !ofSecrets {
		names = own
	}

	return slices.DeleteFunc(names, func(name string) bool { return template.IsListed(p.shared, name) })
}

// checksumsCoverLabels reports whether a checksum of ConfigMaps has changed although their content has not. Many charts
// hash whole manifests, so that each version changes all checksums. stable is what the index has for that revision.
func (p *planner) checksumsCoverLabels(stable v1alpha1.KeptRevision) bool {
	for name, kept := range stable.ConfigMaps {
		if kept.Hash != p.sources[name].hash {
			return false
		}
	}

	_, hasNewChecksum := p.changedChecksums()

	return hasNewChecksum && len(stable.ConfigMaps) > 0
}

// lostSecrets adds the Secrets to a loss.
func (s *syncer) lostSecrets(ctx context.Context, l *loss, stable v1alpha1.KeptRevision) error {
	// Such weak evidence would make each good release Degraded.
	if s.IsRolledBack || !s.checksumsCoverLabels(stable) {
		for _, name := range s.editedSecrets() {
			l.suspected = append(l.suspected, template.KindSecret+" "+name)
		}
	}

	for _, name := range s.dropped(template.KindSecret) {
		if s.now.Sub(s.pushedAt) < pushTime {
			s.wake(s.now.Add(secretIntervalInPush))
		}
		s.wake(s.now.Add(secretInterval))

		exists, err := s.secretExists(ctx, name)
		if err != nil {
			return err
		}
		if !exists {
			l.gone = append(l.gone, template.KindSecret+" "+name)
		}
	}

	return nil
}

// secretExists asks for a dry run of the Secret's creation, because no permission to read one leaves out its content.
// The policy weir-config-secrets refuses any real creation.
func (s *syncer) secretExists(ctx context.Context, name string) (bool, error) {
	err := s.Fence.Writer.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.rollout.Namespace, Name: name}}, client.DryRunAll)
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return false, fmt.Errorf("cannot find out whether Secret %q exists: %w", name, err)
	}

	return err != nil, nil
}
