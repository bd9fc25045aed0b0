package flavors

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"
)

func decode[T any](t *testing.T, text string) (out T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return out
}

func testFlavors(t *testing.T) map[string]*kueue.ResourceFlavor {
	return decode[map[string]*kueue.ResourceFlavor](t, `
h100: {spec: {nodeLabels: {gpu: h100}}}
a100: {spec: {nodeLabels: {gpu: a100}}}
x86: {spec: {nodeLabels: {arch: x86}}}
arm: {spec: {nodeLabels: {arch: arm}}}
spot: {spec: {nodeTaints: [{key: spot, effect: NoSchedule}]}}
open: {spec: {nodeTaints: [{key: spot, effect: NoSchedule}], tolerations: [{key: spot, operator: Exists}]}}
racks: {spec: {topologyName: racks}}`)
}

const (
	gpus     = `containers: [{name: c, resources: {requests: {cpu: "4"}, limits: {gpu: "8"}}}]`
	cpus     = `containers: [{name: c, resources: {requests: {cpu: "4"}}}]`
	workers  = `{name: main, count: 2, template: {spec: {` + gpus + `}}}`
	oneGroup = `[{coveredResources: [cpu, gpu], flavors: [{name: h100}, {name: a100}]}]`
	twoGroup = `[{coveredResources: [cpu], flavors: [{name: x86}, {name: arm}]}, {coveredResources: [gpu], flavors: [{name: h100}, {name: a100}]}]`
	cpuFirst = `[{coveredResources: [cpu, gpu], flavors: [{name: x86, resources: [{name: gpu, nominalQuota: 0}]}, {name: h100}, {name: a100}]}]`
)

func TestChoicesAreWhatKueueCanBeLedToInTheQueuesOrder(t *testing.T) {
	for name, tc := range map[string]struct {
		groups, sets, status string
		allowed              []string
		borrows              bool
		// want has "name: annotation" for each choice, and "-flavor: why" for each excluded flavor.
		want []string
	}{
		"one group":  {groups: oneGroup, sets: workers, want: []string{"h100: h100", "a100: a100"}},
		"two groups": {groups: twoGroup, sets: workers, want: []string{"x86+h100: h100,x86", "x86+a100: a100,x86", "arm+h100: arm,h100", "arm+a100: a100,arm"}},
		"an unused group stays allowed": {groups: twoGroup, sets: `{name: main, count: 1, template: {spec: {` + cpus + `}}}`,
			want: []string{"x86: a100,h100,x86", "arm: a100,arm,h100"}},
		"a resource that only Kueue knows": {groups: twoGroup, sets: `{name: main, count: 1, template: {spec: {containers: []}}}`,
			status: `{resourceRequests: [{name: main, resources: {gpu: 1}}]}`, want: []string{"h100: arm,h100,x86", "a100: a100,arm,x86"}},
		"no resource of the queue": {groups: oneGroup, sets: `{name: main, count: 1, template: {spec: {containers: []}}}`},
		"a restriction": {groups: oneGroup, sets: workers, allowed: Parse(" a100, other"),
			want: []string{"a100: a100", "-h100: it is not among the workload's allowed flavors"}},
		"a node selector": {groups: oneGroup, sets: `{name: main, count: 2, template: {spec: {nodeSelector: {gpu: a100, zone: a}, ` + gpus + `}}}`,
			want: []string{"a100: a100", "-h100: the node selector or node affinity of pod set main excludes its nodes"}},
		"a node affinity": {groups: oneGroup, sets: `{name: main, count: 2, template: {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
  {nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: NotIn, values: [a100]}, {key: zone, operator: Exists}]}]}}}, ` + gpus + `}}}`,
			want: []string{"h100: h100", "-a100: the node selector or node affinity of pod set main excludes its nodes"}},
		"taints": {groups: `[{coveredResources: [gpu], flavors: [{name: spot}, {name: open}, {name: gone}]}]`, sets: workers,
			want: []string{"open: open", "-spot: pod set main does not tolerate its taint spot:NoSchedule", "-gone: there is no such ResourceFlavor"}},
		"pod sets that can use the same flavors get the same": {groups: oneGroup, sets: `{name: leader, count: 1, template: {spec: {` + cpus + `}}}, ` + workers,
			want: []string{"h100: h100", "a100: a100"}},
		"a leader in a flavor without GPUs": {groups: cpuFirst, sets: `{name: leader, count: 1, template: {spec: {` + cpus + `}}}, ` + workers,
			want: []string{"x86+h100: h100,x86", "x86+a100: a100,x86", "h100: h100", "a100: a100"}},
		"a group of pod sets has one flavor": {groups: cpuFirst, sets: `{name: leader, count: 1, topologyRequest: {podSetGroupName: g}, template: {spec: {` + cpus + `}}},
  {name: main, count: 2, topologyRequest: {podSetGroupName: g}, template: {spec: {` + gpus + `}}}`,
			want: []string{"h100: h100", "a100: a100", "-x86: needs 16 gpu, and the whole quota is 0"}},
		"borrowing": {borrows: true, sets: workers, groups: `[{coveredResources: [gpu], flavors: [
  {name: h100, resources: [{name: gpu, nominalQuota: 8, borrowingLimit: 4}]}, {name: a100, resources: [{name: gpu, nominalQuota: 0}]}]}]`,
			want: []string{"a100: a100", "-h100: needs 16 gpu, and the whole quota is 12"}},
		"partial admission": {groups: `[{coveredResources: [gpu], flavors: [{name: h100, resources: [{name: gpu, nominalQuota: 8}]}]}]`,
			sets: `{name: main, count: 2, minCount: 1, template: {spec: {` + gpus + `}}}`, want: []string{"h100: h100"}},
		"a topology is requested": {groups: `[{coveredResources: [gpu], flavors: [{name: h100}, {name: racks}]}]`,
			sets: `{name: main, count: 2, topologyRequest: {required: rack}, template: {spec: {` + gpus + `}}}`,
			want: []string{"racks: racks", "-h100: it has no topology, and pod set main requests one"}},
		"no topology is requested": {groups: `[{coveredResources: [gpu], flavors: [{name: h100}, {name: racks}]}]`, sets: workers,
			want: []string{"h100: h100", "-racks: it is only for pods that request a topology, and pod set main does not"}},
		"all flavors have a topology": {groups: `[{coveredResources: [gpu], flavors: [{name: racks}]}]`, sets: workers, want: []string{"racks: racks"}},
	} {
		t.Run(name, func(t *testing.T) {
			wl := &kueue.Workload{Status: decode[kueue.WorkloadStatus](t, tc.status)}
			wl.Spec.PodSets = decode[[]kueue.PodSet](t, "["+tc.sets+"]")
			q := Queue{Groups: decode[[]kueue.ResourceGroup](t, tc.groups), Flavors: testFlavors(t), Borrows: tc.borrows}
			choices, excluded := Choices(wl, q, tc.allowed)
			var got []string
			for _, c := range choices {
				got = append(got, c.Name()+": "+AnyOf(c))
				if again := Assigned(&kueue.Admission{PodSetAssignments: c.Assignments}, q); again.Name() != c.Name() {
					t.Errorf("the assignments of %s have the flavors %s", c.Name(), again.Name())
				}
			}
			for _, e := range excluded {
				got = append(got, "-"+e.Flavor+": "+e.Why)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestAssignmentsHaveTheQuotaOfThePodsThatAreLeft(t *testing.T) {
	for name, status := range map[string]string{
		"from the template":        `{reclaimablePods: [{name: main, count: 1}]}`,
		"from a partial admission": `{reclaimablePods: [{name: main, count: 1}], admission: {podSetAssignments: [{name: main, count: 2, resourceUsage: {cpu: 8, gpu: 16}}]}}`,
	} {
		wl := &kueue.Workload{Status: decode[kueue.WorkloadStatus](t, status)}
		wl.Spec.PodSets = decode[[]kueue.PodSet](t, "["+strings.Replace(workers, "count: 2", "count: 4", 1)+"]")
		choices, _ := Choices(wl, Queue{Groups: decode[[]kueue.ResourceGroup](t, twoGroup), Flavors: testFlavors(t)}, nil)
		want := decode[[]kueue.PodSetAssignment](t, `[{name: main, count: 3, flavors: {cpu: x86, gpu: a100}, resourceUsage: {cpu: 12, gpu: 24}}]`)
		if diff := cmp.Diff(want, choices[1].Assignments); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestChoicesAreBounded(t *testing.T) {
	q := Queue{Flavors: map[string]*kueue.ResourceFlavor{}}
	wl := &kueue.Workload{}
	for _, resource := range []corev1.ResourceName{"cpu", "gpu"} {
		g := kueue.ResourceGroup{CoveredResources: []corev1.ResourceName{resource}}
		for i := range 64 {
			name := fmt.Sprint(resource, i)
			q.Flavors[name] = &kueue.ResourceFlavor{}
			g.Flavors = append(g.Flavors, kueue.FlavorQuotas{Name: kueue.ResourceFlavorReference(name)})
		}
		q.Groups = append(q.Groups, g)
	}
	for i := range 8 {
		wl.Spec.PodSets = append(wl.Spec.PodSets, decode[kueue.PodSet](t, workers))
		wl.Spec.PodSets[i].Name = kueue.PodSetReference(fmt.Sprint("set", i))
		wl.Spec.PodSets[i].MinCount = ptr.To[int32](1)
	}
	if choices, _ := Choices(wl, q, nil); len(choices) != MaxChoices || choices[0].Name() != "cpu0+gpu0" {
		t.Errorf("%d choices, the first is %s", len(choices), choices[0].Name())
	}
}
