// Package services reads and writes the Services in front of a workload of any kind.
//
// During a release, the user's Services are pinned: their selectors also require one revision. With
// routes, each of them gets a canary Service. A Service is routed if Weir splits its traffic, and
// unrouted if it only selects the workload's pods. An optional preview Service exposes the canary to tests.
package services

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/fence"
)

// Workload describes the pods behind the Services.
type Workload struct {
	Rollout       *v1alpha1.Rollout
	Owner         metav1.OwnerReference // the workload object, which owns the canary Services
	RevisionLabel string                // the pod label whose value is the revision
	Selector      labels.Selector       // selects the pods of all revisions
	MatchLabels   labels.Set            // the part of Selector that a Service can express
	// Template is the newest pod template, or nil if the workload does not exist or was not read.
	Template *corev1.PodTemplateSpec
	// Templates maps revisions to templates. The newest revision maps to the same pointer as Template.
	Templates map[string]*corev1.PodTemplateSpec
	Pods      []corev1.Pod // the canary's pods
	Live      bool         // false for cached reads, which have no Selector, no pods and empty templates
}

// Observer derives facts from a workload's Services.
type Observer struct {
	*Workload
	Reader   client.Reader // the API server if Live is true, otherwise the cache
	Cache    client.Reader
	Services map[string]*corev1.Service // the result of List
	// Sharer returns the name of another workload whose pods a selector matches, or "".
	Sharer func(context.Context, labels.Set) (string, error)
	// Missed stores, across reconciles, when each unrouted Service was first found missing.
	Missed *lru.Cache
	Now    func() time.Time
}

// Reads holds the live reads of an Observation, by Service name. The objects must not be modified.
type Reads map[string]Read

// Read is a Service, which is nil if it does not exist, and its EndpointSlices.
type Read struct {
	Service *corev1.Service
	slices  []discoveryv1.EndpointSlice
}

// Client checks and writes a workload's Services for one effect.
type Client struct {
	*Workload
	Reader           client.Reader // reads from the API server
	Reads            Reads         // answers instead of Reader; may be nil
	Fence            *fence.Client
	Confirm          fence.Confirmation
	Routed, Unrouted []string // the names of the user's Services
	// Routes reads the routes live. It is nil if the Rollout has none.
	Routes func(context.Context) (providers.Observation, error)
	// ReadWorkload returns the Workload with its templates, which only some effects need.
	ReadWorkload func(context.Context) (*Workload, error)
}

// templateOf returns the template of a revision, or nil. The empty revision means the newest template.
func (w *Workload) templateOf(revision string) *corev1.PodTemplateSpec {
	if revision == "" {
		return w.Template
	}
	return w.Templates[revision]
}

// title returns the workload's kind and name for messages.
func (w *Workload) title() string { return fmt.Sprintf("%s %q", w.Owner.Kind, w.Owner.Name) }

func (w *Workload) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: w.Rollout.Namespace, Name: name}
}
