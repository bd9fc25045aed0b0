package booking

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

const rackKey = "topology.kubernetes.io/rack"

// set returns a pod set of pods like pod. group and key may be empty.
func set(count int32, group, key string, pod *builders.PodBuilder) nodefit.PodSet {
	p := podneeds.ProfileOfPod(pod.Obj())
	if group != "" {
		p.Group = &podneeds.Group{Name: group, TopologyKey: key}
	}
	return nodefit.PodSet{Profile: p.Canonical(), Count: count}
}

func gpus(n string) *builders.PodBuilder {
	return builders.Pod("ns", "p").Requests("nvidia.com/gpu", n)
}

// request returns a ProvisioningRequest with pod sets of these sizes.
func request(name string, counts ...int32) *autoscalingv1.ProvisioningRequest {
	pr := &autoscalingv1.ProvisioningRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID("uid-" + name)},
	}
	for _, n := range counts {
		set := autoscalingv1.PodSet{Count: n, PodTemplateRef: autoscalingv1.Reference{Name: "t"}}
		pr.Spec.PodSets = append(pr.Spec.PodSets, set)
	}
	return pr
}

func template(b *builders.PodBuilder) corev1.PodTemplateSpec {
	pod := b.Obj()
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: pod.Labels, Annotations: pod.Annotations}, Spec: pod.Spec}
}

// book returns the booking of a request with one pod for each pod set.
func book(pr *autoscalingv1.ProvisioningRequest, pods ...*builders.PodBuilder) *Booking {
	var made []*corev1.Pod
	for _, b := range pods {
		t := template(b)
		made = append(made, demand.PodOf(pr.Namespace, &t, demand.Devices{}))
	}
	b := ForRequest(&Cluster{}, pr, nil)
	b.SetTemplates(made)
	return b.Booking
}

func TestPodSetsHaveGroups(t *testing.T) {
	rack := func() *builders.PodBuilder {
		return gpus("8").Annotation(eviction.AnnotationRequiredTopology, rackKey)
	}
	b := book(request("train", 1, 2, 4, 8, 16), gpus("1"), gpus("2"), rack(),
		rack().Annotation(annotationPodSetGroup, "both"), rack().Annotation(annotationPodSetGroup, "both"))
	type got struct {
		Group, Key string
		MinCount   int32
	}
	var groups []got
	for _, s := range b.PodSets {
		g := s.Profile.Group
		groups = append(groups, got{g.Name[strings.LastIndex(g.Name, "/")+1:], g.TopologyKey, g.MinCount})
		if !strings.HasPrefix(g.Name, "ns/provisioning/train-") {
			t.Errorf("group %s is not of the request's own", g.Name)
		}
	}
	want := []got{
		{"all", "", 3}, {"all", "", 3}, {"set-2", rackKey, 4}, {"group-both", rackKey, 24}, {"group-both", rackKey, 24},
	}
	if diff := cmp.Diff(want, groups); diff != "" {
		t.Errorf("groups (-want +got):\n%s", diff)
	}
}

func TestRequestsKeepWhatThePodsNeed(t *testing.T) {
	pr := request("train", 2)
	b := book(pr, gpus("8").NodeSelector("flavor", "h100").Tolerates("gpu", corev1.TaintEffectNoSchedule).Priority(100))
	for name := range b.names {
		cr := b.request(name)
		p := podneeds.ProfileOfRequest(&cr.Spec)
		if p.ID() != b.PodSets[0].Profile.ID() {
			t.Errorf("request %s asks for something else: %+v", name, p)
		}
		if p.Priority != 100 || len(p.Requirements) != 1 || len(p.Tolerations) != 1 {
			t.Errorf("request %s lost something: %+v", name, p)
		}
		if o := metav1.GetControllerOf(cr); o == nil || o.UID != pr.UID || o.Kind != "ProvisioningRequest" {
			t.Errorf("request %s is owned by %v", name, o)
		}
	}
}

func namesOf(pr *autoscalingv1.ProvisioningRequest) map[string]int {
	pods := make([]*builders.PodBuilder, len(pr.Spec.PodSets))
	for i := range pods {
		pods[i] = gpus("1")
	}
	return book(pr, pods...).names
}

func TestSlotNamesAreUnique(t *testing.T) {
	long := strings.Repeat("a", 200)
	seen := map[string]bool{}
	for _, pr := range []*autoscalingv1.ProvisioningRequest{
		request("train", 3, 2), request("eval", 1), request(long+"1", 1), request(long+"2", 1),
	} {
		names := namesOf(pr)
		if diff := cmp.Diff(names, namesOf(pr.DeepCopy())); diff != "" {
			t.Errorf("names differ from one time to the next:\n%s", diff)
		}
		for name := range names {
			if seen[name] || len(name) > 63 {
				t.Errorf("name %s (%d characters) is doubled or too long", name, len(name))
			}
			seen[name] = true
		}
	}
	if len(seen) != 8 {
		t.Errorf("got %d names, want 8", len(seen))
	}
	again := request("train", 3, 2)
	again.UID = "another"
	for name := range namesOf(again) {
		if seen[name] {
			t.Errorf("a request of the same name made later shares the name %s", name)
		}
	}
}

func TestRequestsHaveTheRulesOfThePodsButNoAffinityToOthers(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	pod := gpus("8").Label("app", "train").Spread(zone, 1, corev1.DoNotSchedule).PodAntiAffinity(zone, "app", "web").PodAffinity(zone, "app", "data")
	b := book(request("train", 1), pod)
	own := podneeds.ProfileOfPod(pod.Obj())
	for name := range b.names {
		spec := b.request(name).Spec
		if p := podneeds.ProfileOfRequest(&spec); !slices.Equal(p.Spread, own.Spread) || !slices.Equal(p.Avoids, own.Avoids) || len(p.Joins) > 0 {
			t.Errorf("request %+v for pods %+v", p, own)
		}
		// An earlier release or its CRD leaves these fields out. Without a client, Write can neither delete nor create a request.
		pruned := b.request(name)
		pruned.Spec.Avoids = nil
		pruned.Spec.TopologySpread[0].Set = ""
		b.requests = map[string]*fleetv1alpha1.CapacityRequest{name: pruned}
		if err := b.Write(t.Context(), nil); err != nil || b.requests[name] != pruned {
			t.Errorf("the request was replaced: %v", err)
		}
	}
}
