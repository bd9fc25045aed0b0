package eviction_test

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func ownedBy(kind string) *builders.PodBuilder { return builders.Pod("ns", "p").Owner(kind, "owner") }

func TestWhichPodsKueueHoldsUntilADeadline(t *testing.T) {
	const weight = fleetv1alpha1.AnnotationEvictionWeight
	for name, test := range map[string]struct {
		pod *builders.PodBuilder
		// want is a part of the reason, or empty if the pod may move.
		want string
	}{
		"a replica":                        {ownedBy("ReplicaSet").AdmittedAlone(), ""},
		"a replica with a Topology":        {ownedBy("ReplicaSet").AdmittedAlone().PlacedByKueue("a"), ""},
		"a replica with a required domain": {ownedBy("ReplicaSet").AdmittedAlone().Annotation(eviction.AnnotationRequiredTopology, "rack"), ""},
		"a replica with its own volume":    {ownedBy("ReplicaSet").AdmittedAlone().Claim("data"), "would lose its quota in Kueue"},
		"a pod of an operator":             {ownedBy("Database").AdmittedAlone(), "its controller is a Database"},
		"the same with allow-downtime":     {ownedBy("Database").AdmittedAlone().Annotation(fleetv1alpha1.AnnotationAllowDowntime, "true"), "its quota"},
		"a StatefulSet":                    {ownedBy("StatefulSet").AdmittedInGroup(), ""},
		"a StatefulSet with a Topology":    {ownedBy("StatefulSet").AdmittedInGroup().PlacedByKueue("a"), "has its node from Kueue"},
		"a Job with a weight":              {ownedBy("Job").Annotation(weight, "1"), ""},
		"the same with a Topology":         {ownedBy("Job").Annotation(weight, "1").PlacedByKueue("a"), "Kueue may not run its replacement pod"},
		"the same, admitted pod by pod":    {ownedBy("Job").Annotation(weight, "1").AdmittedAlone(), "Kueue may not run its replacement pod"},
	} {
		t.Run(name, func(t *testing.T) {
			p := eviction.Of(test.pod.Obj())
			got := p.HeldByKueue(eviction.Cluster{}) + p.Stays(eviction.Cluster{}, false)
			if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
				t.Errorf("the reason is %q, want %q", got, test.want)
			}
		})
	}
}

func TestOnlyTheHostNameThatKueueHasAddedIsDropped(t *testing.T) {
	pinned := &appsv1.StatefulSet{}
	pinned.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "a"}
	cluster := eviction.Cluster{StatefulSet: func(_, _ string) *appsv1.StatefulSet { return pinned }}
	for name, test := range map[string]struct {
		pod  *builders.PodBuilder
		want string
	}{
		"a replica":                   {ownedBy("ReplicaSet").AdmittedAlone().PlacedByKueue("a"), ""},
		"a pending replica":           {ownedBy("ReplicaSet").AdmittedAlone().PlacedByKueue("a").Node(""), "a"},
		"a flavor without a Topology": {ownedBy("ReplicaSet").AdmittedAlone().NodeSelector(corev1.LabelHostname, "a").Node("a"), "a"},
		"a host name in the template": {ownedBy("StatefulSet").AdmittedInGroup().PlacedByKueue("a"), "a"},
		"a Job":                       {ownedBy("Job").PlacedByKueue("a"), ""},
		"a gang":                      {ownedBy("RayCluster").PlacedByKueue("a"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			pod := test.pod.NodeSelector("flavor", "spot").Obj()
			got := cluster.WithoutKueuePlacement(pod).Spec.NodeSelector
			if got[corev1.LabelHostname] != test.want || got["flavor"] != "spot" {
				t.Errorf("the selector is %v, want the flavor and the host name %q", got, test.want)
			}
			if len(pod.Spec.NodeSelector) != 2 {
				t.Errorf("the argument was changed to %v", pod.Spec.NodeSelector)
			}
		})
	}
}

func TestAGangKeepsTheDomainThatItRequires(t *testing.T) {
	pod := ownedBy("Job").PlacedByKueue("a").Annotation(eviction.AnnotationRequiredTopology, "rack").Obj()
	if got := eviction.WithoutKueuePlacement(pod).Annotations[eviction.AnnotationRequiredTopology]; got != "rack" {
		t.Errorf("the required topology is %q, want rack", got)
	}
}
