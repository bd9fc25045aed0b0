package podsets

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

const gpu corev1.ResourceName = "nvidia.com/gpu"

func podSet(name string, count int32, request *kueue.PodSetTopologyRequest, annotations map[string]string) kueue.PodSet {
	return kueue.PodSet{
		Name: kueue.PodSetReference(name), Count: count, TopologyRequest: request,
		Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Annotations: annotations},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{
				Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{gpu: resource.MustParse("8")}},
			}}},
		},
	}
}

func workload(name string, sets ...kueue.PodSet) *kueue.Workload {
	return &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}, Spec: kueue.WorkloadSpec{PodSets: sets}}
}

func in(flavor kueue.ResourceFlavorReference, wl *kueue.Workload) (assignments []kueue.PodSetAssignment) {
	for _, set := range wl.Spec.PodSets {
		assignments = append(assignments, kueue.PodSetAssignment{Name: set.Name, Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{gpu: flavor}})
	}
	return assignments
}

func TestAWorkloadWithoutAdmissionIsReadInAnyFlavor(t *testing.T) {
	wl := workload("w", podSet("main", 4, nil, nil))
	flavors := map[string]*kueue.ResourceFlavor{"spot": {Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"market": "spot"}}}}
	want := []nodefit.PodSet{{Name: "main", Count: 4, Profile: podneeds.Profile{
		Resources:    capacity.Resources{gpu: 8},
		Requirements: []capacity.Requirement{{Key: "market", Operator: capacity.OperatorIn, Values: []string{"spot"}}},
	}}}
	if diff := cmp.Diff(want, ForRoom(Read(wl, in("spot", wl), flavors, demand.Devices{}))); diff != "" {
		t.Errorf("(-expected +read):\n%s", diff)
	}
}

func TestTopologyComesFromTheRequestOrElseFromAnnotations(t *testing.T) {
	type read struct {
		Group  podneeds.Group
		Slices []nodefit.Slice
	}
	together := &kueue.PodSetTopologyRequest{Required: new("rack"), PodSetGroupName: new("g")}
	annotated := map[string]string{kueue.PodSetRequiredTopologyAnnotation: "rack", kueue.PodSetGroupName: "g"}
	one := read{Group: podneeds.Group{Name: "ns/workload/w/group-g", TopologyKey: "rack", MinCount: 4}}
	sliced := read{podneeds.Group{Name: "ns/workload/w/a", MinCount: 8}, []nodefit.Slice{{Key: "rack", Size: 4}}}
	for name, c := range map[string]struct {
		sets []kueue.PodSet
		want []read
	}{
		"leader and workers":            {[]kueue.PodSet{podSet("a", 1, together, nil), podSet("b", 3, together, nil)}, []read{one, one}},
		"leader and workers, annotated": {[]kueue.PodSet{podSet("a", 1, nil, annotated), podSet("b", 3, nil, annotated)}, []read{one, one}},
		"a group that is only preferred": {
			[]kueue.PodSet{podSet("a", 1, &kueue.PodSetTopologyRequest{Preferred: new("rack"), PodSetGroupName: new("g")}, nil)}, []read{{}},
		},
		"slices": {
			[]kueue.PodSet{podSet("a", 8, &kueue.PodSetTopologyRequest{PodSetSliceRequiredTopology: new("rack"), PodSetSliceSize: new(int32(4))}, nil)},
			[]read{sliced},
		},
		"slices, annotated": {
			[]kueue.PodSet{podSet("a", 8, nil, map[string]string{kueue.PodSetSliceRequiredTopologyAnnotation: "rack", kueue.PodSetSliceSizeAnnotation: "4"})},
			[]read{sliced},
		},
		"slices without a size": {
			[]kueue.PodSet{podSet("a", 8, &kueue.PodSetTopologyRequest{PodSetSliceRequiredTopology: new("rack")}, nil)}, []read{{}},
		},
		"layers of slices in one domain": {
			[]kueue.PodSet{podSet("a", 8, &kueue.PodSetTopologyRequest{
				Required:                               new("zone"),
				PodsetSliceRequiredTopologyConstraints: []kueue.PodsetSliceRequiredTopologyConstraint{{Topology: "block", Size: 4}, {Topology: "rack", Size: 2}},
			}, nil)},
			[]read{{podneeds.Group{Name: "ns/workload/w/a", TopologyKey: "zone", MinCount: 8}, []nodefit.Slice{{Key: "block", Size: 4}, {Key: "rack", Size: 2}}}},
		},
	} {
		wl := workload("w", c.sets...)
		var got []read
		for _, set := range ForRoom(Read(wl, in("any", wl), nil, demand.Devices{})) {
			r := read{Slices: set.Slices}
			if set.Profile.Group != nil {
				r.Group = *set.Profile.Group
			}
			got = append(got, r)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-expected +read):\n%s", name, diff)
		}
	}
}
