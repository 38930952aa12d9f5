package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupVersion is the group and version of the kinds in this package.
var GroupVersion = schema.GroupVersion{Group: "weir.dev", Version: "v1alpha1"}

// AddToScheme adds the kinds of this package to a scheme.
func AddToScheme(s *runtime.Scheme) error {
	s.AddKnownTypes(GroupVersion,
		&Rollout{}, &RolloutList{},
		&RolloutClass{}, &RolloutClassList{},
		&Freeze{}, &FreezeList{},
		&AnalysisTemplate{}, &AnalysisTemplateList{},
		&ClusterAnalysisTemplate{}, &ClusterAnalysisTemplateList{},
		&MetricSource{}, &MetricSourceList{},
		&Approval{}, &ApprovalList{},
		&ConfigIndex{}, &ConfigIndexList{},
		&Channel{}, &ChannelList{},
		&CassandraRollout{}, &CassandraRolloutList{},
		&RemoteCluster{}, &RemoteClusterList{},
	)
	metav1.AddToGroupVersion(s, GroupVersion)
	return nil
}
