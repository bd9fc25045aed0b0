package demand

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	gpu  corev1.ResourceName = "nvidia.com/gpu"
	fpga corev1.ResourceName = "deviceclass.resource.kubernetes.io/fpga"
	// tainted is a resource that gives an offering a taint.
	tainted corev1.ResourceName = "tainted"
)

func selectors(expressions ...string) (out []resourcev1.DeviceSelector) {
	for _, e := range expressions {
		out = append(out, resourcev1.DeviceSelector{CEL: &resourcev1.CELDeviceSelector{Expression: e}})
	}
	return out
}

func exactly(class string, count int64, expressions ...string) resourcev1.DeviceRequest {
	return resourcev1.DeviceRequest{Name: "r", Exactly: &resourcev1.ExactDeviceRequest{
		DeviceClassName: class, Count: count, AllocationMode: resourcev1.DeviceAllocationModeExactCount,
		Selectors: selectors(expressions...),
	}}
}

func alternative(class string, count int64, expressions ...string) resourcev1.DeviceSubRequest {
	return resourcev1.DeviceSubRequest{Name: class, DeviceClassName: class, Count: count, Selectors: selectors(expressions...)}
}

func firstOf(alternatives ...resourcev1.DeviceSubRequest) resourcev1.DeviceRequest {
	return resourcev1.DeviceRequest{Name: "r", FirstAvailable: alternatives}
}

func deviceClaim(requests ...resourcev1.DeviceRequest) *resourcev1.ResourceClaim {
	c := &resourcev1.ResourceClaim{ObjectMeta: metav1.ObjectMeta{Name: "c", UID: "claim-uid"}}
	c.Spec.Devices.Requests = requests
	return c
}

// allocated sets the claim's allocation: devices on a node, for the requests.
func allocated(c *resourcev1.ResourceClaim, node string, requests ...string) *resourcev1.ResourceClaim {
	c.Status.Allocation = &resourcev1.AllocationResult{NodeSelector: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchFields: []corev1.NodeSelectorRequirement{{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{node}}},
	}}}}
	for _, r := range requests {
		c.Status.Allocation.Devices.Results = append(c.Status.Allocation.Devices.Results,
			resourcev1.DeviceRequestAllocationResult{Request: r})
	}
	return c
}

func usedBy(c *resourcev1.ResourceClaim, pods ...types.UID) *resourcev1.ResourceClaim {
	for _, uid := range pods {
		c.Status.ReservedFor = append(c.Status.ReservedFor, resourcev1.ResourceClaimConsumerReference{Resource: "pods", UID: uid})
	}
	return c
}

func naming(claim string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.ResourceClaims = append(p.Spec.ResourceClaims, corev1.PodResourceClaim{Name: "d", ResourceClaimName: &claim})
	}
}

// generating refers to a template. claim is the name of the generated claim, if it exists.
func generating(claim string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "d", ResourceClaimTemplateName: ptr.To("t")}}
		if claim != "" {
			p.Status.ResourceClaimStatuses = []corev1.PodResourceClaimStatus{{Name: "d", ResourceClaimName: &claim}}
		}
	}
}

func devicesOf(claim *resourcev1.ResourceClaim, others []*corev1.Pod, offerings ...capacity.Resources) Devices {
	classes := table[resourcev1.DeviceClass]{
		"gpu": {ObjectMeta: metav1.ObjectMeta{Name: "gpu"}, Spec: resourcev1.DeviceClassSpec{
			ExtendedResourceName: ptr.To(string(gpu)), Selectors: selectors("device.driver == 'gpu'"),
		}},
		"fpga": {ObjectMeta: metav1.ObjectMeta{Name: "fpga"}, Spec: resourcev1.DeviceClassSpec{Selectors: selectors("device.driver == 'fpga'")}},
	}
	claims := table[resourcev1.ResourceClaim]{"c": claim}
	return Devices{
		Claim: func(_, name string) (*resourcev1.ResourceClaim, error) { return claims.get(name) },
		Class: classes.get,
		Pods:  func(string) ([]*corev1.Pod, error) { return others, nil },
		Offerings: func() (out []podneeds.Template) {
			for _, o := range offerings {
				t := podneeds.Template{Allocatable: o}
				if o[tainted] > 0 {
					t.Taints = []corev1.Taint{{Key: "team", Effect: corev1.TaintEffectNoSchedule}}
				}
				out = append(out, t)
			}
			return out
		},
	}
}

func TestDevicesAreResourcesOfThePod(t *testing.T) {
	all := exactly("gpu", 0)
	all.Exactly.AllocationMode = resourcev1.DeviceAllocationModeAll
	either := firstOf(alternative("gpu", 8), alternative("fpga", 1))
	for _, c := range []struct {
		name      string
		claim     *resourcev1.ResourceClaim
		offerings []capacity.Resources
		exist     []string // drivers of the nodes' devices
		want      capacity.Resources
	}{
		{name: "under the class's extended resource name", claim: deviceClaim(exactly("gpu", 2)), want: capacity.Resources{gpu: 2}},
		{name: "or under Kubernetes' own name for the class", claim: deviceClaim(exactly("fpga", 1)), want: capacity.Resources{fpga: 1}},
		{
			name: "of all requests", claim: deviceClaim(exactly("gpu", 2), exactly("gpu", 1), exactly("fpga", 1)),
			want: capacity.Resources{gpu: 3, fpga: 1},
		},
		{
			name: "with the selector of the class", claim: deviceClaim(exactly("gpu", 1, "device.driver == 'gpu'")),
			want: capacity.Resources{gpu: 1},
		},
		{
			name: "all of the smallest node that has any", claim: deviceClaim(all), want: capacity.Resources{gpu: 4},
			offerings: []capacity.Resources{{"cpu": 1}, {gpu: 8}, {gpu: 4}},
		},
		{name: "one, while nothing is known of nodes", claim: deviceClaim(all), want: capacity.Resources{gpu: 1}},
		{
			name: "the first alternative that a node has", claim: deviceClaim(either), want: capacity.Resources{fpga: 1},
			offerings: []capacity.Resources{{gpu: 4}, {fpga: 2}},
		},
		{
			name: "the first alternative of an offering that the pod tolerates", claim: deviceClaim(either), want: capacity.Resources{fpga: 1},
			offerings: []capacity.Resources{{gpu: 8, tainted: 1}, {fpga: 2}},
		},
		{
			name: "the first alternative of an existing node, if no offering has any", claim: deviceClaim(either), want: capacity.Resources{fpga: 1},
			exist: []string{"fpga"}, offerings: []capacity.Resources{{"cpu": 1}},
		},
		{
			name: "an alternative of an offering before one of an existing node", claim: deviceClaim(either), want: capacity.Resources{fpga: 1},
			exist: []string{"gpu"}, offerings: []capacity.Resources{{fpga: 2}},
		},
		{
			name: "the first alternative, if no node has any", claim: deviceClaim(either), want: capacity.Resources{gpu: 8},
			offerings: []capacity.Resources{{"cpu": 1}},
		},
		{
			name:  "not an alternative that cannot be judged",
			claim: deviceClaim(firstOf(alternative("gpu", 1, "device.attributes['gpu'].new"), alternative("fpga", 1))),
			want:  capacity.Resources{fpga: 1}, offerings: []capacity.Resources{{gpu: 4}, {fpga: 2}},
		},
		{
			name: "those that were allocated", claim: usedBy(allocated(deviceClaim(either), "n", "r/fpga"), "uid-p"),
			want: capacity.Resources{fpga: 1}, offerings: []capacity.Resources{{gpu: 8}},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			for kind, refer := range map[string]func(*corev1.Pod){"named": naming("c"), "generated": generating("c")} {
				pod := pod("p", refer)
				devices := devicesOf(c.claim, nil, c.offerings...)
				devices.Slices = func() (out []*resourcev1.ResourceSlice, _ error) {
					for _, driver := range c.exist {
						spec := resourcev1.ResourceSliceSpec{Driver: driver, Devices: make([]resourcev1.Device, 1)}
						out = append(out, &resourcev1.ResourceSlice{Spec: spec})
					}
					return out, nil
				}
				got := (&Judge{Devices: devices}).Profile(pod)
				if diff := cmp.Diff(c.want.Add(podneeds.ProfileOfPod(pod).Resources), got.Resources); diff != "" {
					t.Errorf("%s claim (-want +got):\n%s", kind, diff)
				}
				if got.Group != nil || len(got.Requirements) > 0 {
					t.Errorf("%s claim: the pod can run anywhere, got %+v", kind, got)
				}
			}
		})
	}
}

// A cache may return the same slice each time.
func TestOfferingsAreNotModified(t *testing.T) {
	d := devicesOf(deviceClaim(firstOf(alternative("gpu", 8), alternative("fpga", 1))), nil,
		capacity.Resources{gpu: 8, tainted: 1}, capacity.Resources{fpga: 1})
	offerings := d.Offerings()
	d.Offerings = func() []podneeds.Template { return offerings }
	d.WithDevices(pod("p", naming("c")))
	tolerant := pod("q", naming("c"))
	tolerant.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	if got := podneeds.RequestsOf(&d.WithDevices(tolerant).Spec)[gpu]; got != 8 {
		t.Errorf("%d GPUs after another pod could not use that offering, want 8", got)
	}
}

func TestRequestIsUpdatedWithTheOfferedDevices(t *testing.T) {
	claim := deviceClaim(firstOf(alternative("gpu", 8), alternative("fpga", 1)))
	api := newFakeAPI()
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	var offerings []capacity.Resources
	judge := &Judge{Devices: devicesOf(claim, nil)}
	judge.Devices.Offerings = func() []podneeds.Template { return devicesOf(claim, nil, offerings...).Offerings() }
	w := newTestWriter(t, api, func(o *Options) {
		o.Clock = clock
		o.RewritePeriod = time.Minute
		o.Describe = judge.Profile
	})
	for _, step := range []struct {
		offered, want capacity.Resources
	}{
		{nil, capacity.Resources{"cpu": 1000, gpu: 8}},
		{capacity.Resources{fpga: 2}, capacity.Resources{"cpu": 1000, fpga: 1}},
	} {
		offerings = append(offerings, step.offered)
		w.Enqueue(pod("p", naming("c")), nil)
		work(t, w)
		got := podneeds.ProfileOfRequest(&api.objects[Name("p", "uid-p")].Spec).Resources
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("the request, while offerings have %v (-want +got):\n%s", step.offered, diff)
		}
		clock.Step(time.Minute)
	}
}

func TestSharedClaimCountsForOnePodAndAllStandOnOneNode(t *testing.T) {
	at := func(name string, age time.Duration) *corev1.Pod {
		p := pod(name, naming("c"))
		p.CreationTimestamp = metav1.NewTime(time.Unix(1000, 0).Add(-age))
		return p
	}
	oldest := at("b", 3*time.Second)
	second := at("a", 2*time.Second)
	third := at("c", 2*time.Second)
	ended := at("ended", 9*time.Second)
	ended.Status.Phase = corev1.PodSucceeded
	pods := []*corev1.Pod{ended, third, second, oldest, pod("stranger")}
	group := &podneeds.Group{Name: "ns/claim/claim-uid", TopologyKey: corev1.LabelHostname}
	there := []capacity.Requirement{{Key: "metadata.name", Operator: capacity.OperatorIn, Values: []string{"n"}}}
	waiting := deviceClaim(exactly("gpu", 1))
	running := usedBy(allocated(deviceClaim(exactly("gpu", 1)), "n", "r"), "uid-a", "uid-b")
	for _, c := range []struct {
		name  string
		claim *resourcev1.ResourceClaim
		pod   *corev1.Pod
		count int64
		group *podneeds.Group
		at    []capacity.Requirement
	}{
		{"it counts for the oldest pending pod", waiting, oldest, 1, group, nil},
		{"it does not count for the second pending pod", waiting, second, 0, group, nil},
		{"it does not count for the third pending pod", waiting, third, 0, group, nil},
		{"once allocated, it counts for the first pod that uses it", running, second, 1, nil, nil},
		{"once allocated, it does not count for others, which have to run there", running, oldest, 0, nil, there},
		{"once allocated, it does not count for pending pods", running, third, 0, nil, there},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := (&Judge{Devices: devicesOf(c.claim, pods)}).Profile(c.pod)
			if got.Resources[gpu] != c.count {
				t.Errorf("counts for %d devices, want %d", got.Resources[gpu], c.count)
			}
			if diff := cmp.Diff(c.group, got.Group); diff != "" {
				t.Errorf("group (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(c.at, got.Requirements); diff != "" {
				t.Errorf("requirements (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUnavailableDevices(t *testing.T) {
	for _, c := range []struct {
		name   string
		claim  *resourcev1.ResourceClaim
		refer  func(*corev1.Pod)
		want   string
		text   string
		silent bool
	}{
		{
			name: "a class that does not exist", claim: deviceClaim(exactly("tpu", 1)), want: podneeds.ReasonResourceClaimMissing,
			text: "the pod needs devices from DeviceClass tpu, which does not exist",
		},
		{
			name: "a claim that was not created yet", refer: generating(""), want: podneeds.ReasonClaimPending, silent: true,
			text: `the ResourceClaim for "d" is not created yet`,
		},
		{
			name: "a claim that is not in the cache yet", refer: generating("new"), want: podneeds.ReasonClaimPending, silent: true,
			text: `the ResourceClaim for "d" is not created yet`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.refer == nil {
				c.refer = naming("c")
			}
			want := podneeds.Decision{Reason: c.want, Message: c.text, Silent: c.silent}
			if diff := cmp.Diff(want, (&Judge{Devices: devicesOf(c.claim, nil)}).Decide(pod("p", c.refer), nil)); diff != "" {
				t.Errorf("decision (-want +got):\n%s", diff)
			}
		})
	}
}

// For pods that do not exist yet, Devices reads the templates of their claims.
func TestDevicesOfAPodTemplate(t *testing.T) {
	template := &resourcev1.ResourceClaimTemplate{}
	template.Spec.Spec = deviceClaim(exactly("gpu", 2)).Spec
	templates := table[resourcev1.ResourceClaimTemplate]{"t": template}
	d := devicesOf(nil, nil)
	announced := pod("p", generating(""))
	if got := podneeds.RequestsOf(&d.WithDevices(announced).Spec)[gpu]; got != 0 {
		t.Errorf("%d devices without the template, want none", got)
	}
	d.Template = func(_, name string) (*resourcev1.ResourceClaimTemplate, error) { return templates.get(name) }
	if got := podneeds.RequestsOf(&d.WithDevices(announced).Spec)[gpu]; got != 2 {
		t.Errorf("%d devices, want the 2 of the template", got)
	}
}
