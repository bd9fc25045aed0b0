package ec2

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/autoscaler/provider"
)

const zoneA, zoneB = "us-west-2a", "us-west-2b"

func sold(name, capacityType, zone string, available int, price float64) string {
	labels := fmt.Sprintf("{instance_type=%q,capacity_type=%q,zone=%q}", name, capacityType, zone)
	return fmt.Sprintf("%[1]soffering_available%[2]s %[3]d\n%[1]soffering_price_estimate%[2]s %[4]g\n", metricPrefix, labels, available, price)
}

func sized(name string, cpus, memoryGi int) string {
	return fmt.Sprintf("%[1]scpu_cores{instance_type=%[2]q} %[3]d\n%[1]smemory_bytes{instance_type=%[2]q} %[4]d\n", metricPrefix, name, cpus, memoryGi*gi)
}

func onSale(names ...string) (metrics string) {
	for _, name := range names {
		metrics += sold(name, onDemand, zoneA, 1, 1)
	}
	return metrics
}

func marketOf(t *testing.T, metrics string) *Market {
	t.Helper()
	m, err := ReadMetrics(strings.NewReader(metrics))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func classOf(t *testing.T, spec, status string) *unstructured.Unstructured {
	t.Helper()
	class := &unstructured.Unstructured{}
	text := fmt.Sprintf("{metadata: {name: c}, spec: {amiSelectorTerms: [{alias: al2023@latest}], %s}, status: {%s}}", spec, status)
	if err := yaml.Unmarshal([]byte(text), &class.Object); err != nil {
		t.Fatal(err)
	}
	return Assume(class, []string{zoneA})
}

func offeringsOf(t *testing.T, spec, status, metrics string) ([]provider.Offering, string) {
	t.Helper()
	offerings, notes, err := Offerings(classOf(t, spec, status), marketOf(t, metrics), DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	return offerings, strings.Join(notes, "\n")
}

// expect checks pairs such as "cpu=2 gpu=". An empty value stands for none.
func expect(t *testing.T, got map[string]string, pairs string) {
	t.Helper()
	for _, pair := range strings.Fields(pairs) {
		if key, want, _ := strings.Cut(pair, "="); got[key] != want {
			t.Errorf("%s is %q, want %q", key, got[key], want)
		}
	}
}

const withEFA = "networkInterfaces: [{interfaceType: interface}, {deviceIndex: 1, interfaceType: efa-only}]"

func TestTheNodeClassDecidesTheAllocatableResources(t *testing.T) {
	const disks = "blockDeviceMappings: [{deviceName: /dev/xvda, ebs: {volumeSize: 100Gi}}, {deviceName: /dev/xvdb, ebs: {volumeSize: 200Gi}}]"
	for _, c := range []struct{ name, spec, want string }{
		{"m5.large", "", "cpu=1930m memory=6903Mi pods=29 ephemeral-storage=17Gi vpc.amazonaws.com/pod-eni=9 nvidia.com/gpu="},
		{"c6g.large", "", "memory=3055Mi"},
		{"p5.48xlarge", "", "cpu=191450m pods=100 nvidia.com/gpu=8 vpc.amazonaws.com/efa=32"},
		{"p5.48xlarge", withEFA, "pods=51 vpc.amazonaws.com/efa=1"},
		{"inf2.24xlarge", "", "aws.amazon.com/neuron=6 aws.amazon.com/neuroncore=12"},
		{"m5.large", "kubelet: {maxPods: 110}", "pods=110 memory=6903Mi"},
		{"m5.large", "kubelet: {podsPerCore: 4}", "pods=8"},
		{"m5.large", "amiFamily: Bottlerocket, kubelet: {maxPods: 110, podsPerCore: 4}", "pods=110 memory=6012Mi"},
		{"m5.large", "amiFamily: Windows2022", "pods=110 memory=6012Mi ephemeral-storage=44Gi vpc.amazonaws.com/PrivateIPv4Address=9"},
		{"m5.large", "kubelet: {kubeReserved: {cpu: '0', pid: '9'}, systemReserved: {memory: 3Mi}}", "cpu=2 memory=6900Mi pid="},
		{"m5.large", "kubelet: {evictionHard: {memory.available: 100%, nodefs.available: 4Gi}}", "memory=7003Mi ephemeral-storage=15Gi"},
		{"m5.2xlarge", "kubelet: {reservedSystemCPUs: '0-1,4', kubeReserved: {cpu: '1'}}", "cpu=5"},
		{"m5.2xlarge", "kubelet: {reservedSystemCPUs: '0', kubeReserved: {cpu: '2'}}", "cpu=6"},
		{"m5.large", disks, "ephemeral-storage=89Gi"},
		{"m5.large", "amiFamily: Bottlerocket, " + disks, "ephemeral-storage=179Gi"},
		{"m5.large", "amiFamily: Custom, " + disks, "ephemeral-storage=179Gi"},
		{"m5.large", "blockDeviceMappings: [{deviceName: /dev/x, rootVolume: true, ebs: {volumeSize: 50Gi}}]", "ephemeral-storage=44Gi"},
		{"m5.large", "instanceStorePolicy: RAID0", "ephemeral-storage=17Gi"},
		{"m5d.large", "instanceStorePolicy: RAID0", "ephemeral-storage=66426258176"},
	} {
		t.Run(c.name+" "+c.spec, func(t *testing.T) {
			got, _ := offeringsOf(t, c.spec, "", onSale(c.name))
			expect(t, got[0].Allocatable.Strings(), c.want)
		})
	}
}

func TestSettingsAndReportedSizesApply(t *testing.T) {
	got, _, err := Offerings(classOf(t, "", ""), marketOf(t, onSale("m5.large")+sized("m5.large", 4, 16)), Settings{0.25, 1})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, got[0].Capacity.Strings(), "cpu=4 memory=12Gi pods=20")
}

func TestNodesAreNotAwaitedForWhatTheyMayNeverReport(t *testing.T) {
	for spec, want := range map[string]string{"": "[vpc.amazonaws.com/efa vpc.amazonaws.com/pod-eni]", withEFA: "[vpc.amazonaws.com/pod-eni]"} {
		if got, _ := offeringsOf(t, spec, "", onSale("p5.48xlarge")); fmt.Sprint(got[0].OnRequest) != want {
			t.Errorf("%q: on request are %v, want %s", spec, got[0].OnRequest, want)
		} else if also := got[0].AlsoUnrequested; len(also) != 1 || also[0] != resourcePodENI {
			t.Errorf("%q: %v need no request, want pod ENIs", spec, also)
		}
	}
}

func TestLabelsHaveTheirAliases(t *testing.T) {
	got, _ := offeringsOf(t, "", "subnets: [{zone: us-west-2-lax-1a, zoneID: lax1}, {zone: us-west-2a}]", onSale("g5g.xlarge"))
	expect(t, got[0].Labels, `beta.kubernetes.io/arch=arm64 beta.kubernetes.io/os=linux beta.kubernetes.io/instance-type=g5g.xlarge
		failure-domain.beta.kubernetes.io/region=us-west-2 karpenter.k8s.aws/instance-gpu-name=t4g karpenter.k8s.aws/instance-generation=5`)
	expect(t, got[0].Domains[0].Labels, "topology.k8s.aws/zone-id=lax1 topology.ebs.csi.aws.com/zone=us-west-2-lax-1a")
}

func TestOnlyTypesThatTheClassCanLaunchAreOffered(t *testing.T) {
	for _, c := range []struct{ spec, status, want string }{
		{"", "", "c6g.large m4.large p5.48xlarge"},
		{"amiFamily: AL2", "amis: [{requirements: [{key: kubernetes.io/arch, operator: In, values: [arm64]}]}]", "a1.large c6g.large"},
		{"", "amis: [{requirements: [{key: karpenter.k8s.aws/instance-gpu-count, operator: DoesNotExist}]}]", "c6g.large m4.large"},
		{"amiFamily: Windows2019", "", "m4.large p5.48xlarge"},
		{"connectionTracking: {udpTimeout: 30}", "", "c6g.large p5.48xlarge"},
		{"kubelet: {reservedSystemCPUs: '2'}", "", "p5.48xlarge"},
		{withEFA, "", "p5.48xlarge"},
		{"networkInterfaces: [{networkCardIndex: 1}]", "", "p5.48xlarge"},
		{"networkInterfaces: [{deviceIndex: 2}]", "", "c6g.large"},
		{"kubelet: {systemReserved: {memory: 4Gi}}", "", "m4.large p5.48xlarge"},
	} {
		offerings, _ := offeringsOf(t, c.spec, c.status, onSale("a1.large", "c6g.large", "m4.large", "p5.48xlarge"))
		var got []string
		for _, o := range offerings {
			got = append(got, o.InstanceType)
		}
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s %s: got %v, want %s", c.spec, c.status, got, c.want)
		}
	}
}

func TestPricesAndAvailabilityAreThoseOfTheZones(t *testing.T) {
	const m5 = "m5.large"
	offerings, notes := offeringsOf(t, "", `subnets: [{zone: us-west-2b}, {zone: us-west-2a}, {zone: us-west-2a}], capacityReservations: [
  {id: cr-open, instanceType: m5.large, availabilityZone: us-west-2a},
  {id: cr-ends, instanceType: m5.large, availabilityZone: us-west-2a, state: expiring},
  {id: cr-full, instanceType: m5.large, availabilityZone: us-west-2b},
  {id: cr-away, instanceType: m5.large, availabilityZone: us-west-2c}]`,
		sold(m5, onDemand, zoneA, 1, 1)+sold(m5, onDemand, zoneB, 0, 1)+sold(m5, spot, zoneA, 1, 0.3)+sold(m5, spot, zoneB, 1, 0.4)+
			sold(m5, spot, "us-west-2c", 1, 0.9)+sold(m5, reserved, zoneA, 1, 1e-7)+sold(m5, reserved, zoneB, 0, 1e-7))
	var got []string
	for _, o := range offerings {
		line := fmt.Sprint(o.Name, " ", o.Cost)
		for _, d := range o.Domains {
			line += fmt.Sprintf(", %s %v %d", d.Name, d.Cost, d.Available)
		}
		got = append(got, line)
		if as := o.Labels[labelCapacityType]; o.Spot != (as == spot) || o.Prepaid != (as == reserved) {
			t.Errorf("%s is %s, with Spot %t and Prepaid %t", o.Name, as, o.Spot, o.Prepaid)
		}
	}
	if diff := cmp.Diff([]string{
		"m5-large-cr-ends 1e-07, us-west-2a 1e-07 0",
		"m5-large-cr-full 1e-07, us-west-2b 1e-07 0",
		"m5-large-cr-open 1e-07, us-west-2a 1e-07 1000000",
		"m5-large-on-demand 1, us-west-2a 1 1000000, us-west-2b 1 0",
		"m5-large-spot 0.4, us-west-2a 0.3 1000000, us-west-2b 0.4 1000000",
	}, got); diff != "" {
		t.Fatalf("offerings (-want +got):\n%s", diff)
	}
	expect(t, offerings[0].Labels, "karpenter.k8s.aws/capacity-reservation-id=cr-ends karpenter.k8s.aws/capacity-reservation-type=default")
	if !strings.HasPrefix(notes, `EC2NodeClass c: status.capacityReservations[3]: "cr-away" is not used`) {
		t.Errorf("the notes are %q, want one about cr-away", notes)
	}
}

func TestANewTypeIsOfferedUnlessItHasAccelerators(t *testing.T) {
	got, notes := offeringsOf(t, "", "", onSale("m99g.large", "p99.large")+sized("m99g.large", 2, 8)+sized("p99.large", 2, 8))
	if len(got) != 1 || !strings.Contains(notes, "pods: m99g.large") || !strings.Contains(notes, "not launched: p99.large") {
		t.Fatalf("got %v and the notes %q, want m99g.large and a note for each type", got, notes)
	}
	expect(t, got[0].Labels, "kubernetes.io/arch=arm64 karpenter.k8s.aws/instance-generation=99")
	expect(t, got[0].Allocatable.Strings(), "cpu=1930m memory=6844Mi pods=29")
}

func TestTheRulesForNewNamesAgreeWithTheTable(t *testing.T) {
	names := map[string]bool{}
	for name, known := range table() {
		has := known.hardware[prefix+"instance-gpu-name"]+known.hardware[prefix+"instance-accelerator-name"] != ""
		if guess := estimate(name, known.cpus); guess.accelerated() != has || (guess.arch != known.arch && !strings.HasPrefix(name, "a1.")) {
			t.Errorf("%s: the name gives %s and accelerators %t, want %s and %t", name, guess.arch, guess.accelerated(), known.arch, has)
		}
		for _, as := range []string{spot, strings.Repeat("x", 63), strings.Repeat("x", 64)} {
			offering := Name(name, as)
			if names[offering] || len(validation.IsDNS1123Label(offering)) > 0 {
				t.Errorf("%s is no unique DNS label", offering)
			}
			names[offering] = true
		}
	}
}

func TestErrorsAndNotesNameTheField(t *testing.T) {
	for _, c := range []struct{ spec, status, want string }{
		{"amiFamily: Plan9", "", `spec.amiFamily: "Plan9"`},
		{"kubelet: {maxPods: many}", "", "spec.kubelet.maxPods"},
		{"kubelet: {kubeReserved: {cpu: '-1'}}", "", `spec.kubelet.kubeReserved[cpu]: "-1"`},
		{"kubelet: {evictionHard: {memory.available: 101%}}", "", `spec.kubelet.evictionHard[memory.available]: "101%"`},
		{"blockDeviceMappings: [{rootVolume: true, ebs: {volumeSize: big}}]", "", `spec.blockDeviceMappings[0].ebs.volumeSize: "big"`},
		{"placementGroupSelector: {name: near}", "", `spec.placementGroupSelector: "near"`},
		{"", "subnets: []", "status.subnets"},
		{"", "amis: []", "status.amis"},
	} {
		_, notes, err := Offerings(classOf(t, c.spec, c.status), marketOf(t, onSale("m5.large")), DefaultSettings())
		if got := fmt.Sprint(notes, err); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestOnlyCompleteAndValidMetricsAreAMarket(t *testing.T) {
	withoutPrice, _, _ := strings.Cut(onSale("m5.xlarge"), "\n")
	for metrics, wantNoPrices := range map[string]bool{
		"up 1\n":                             true,
		sized("m5.large", 2, 8):              true,
		onSale("m5.large") + withoutPrice:    true,
		sold("m5.large", spot, zoneA, 1, -1): false,
		onSale("m5 large"):                   false,
		metricPrefix + "cpu_cores{":          false,
	} {
		if _, err := ReadMetrics(strings.NewReader(metrics)); err == nil || errors.Is(err, ErrNoPrices) != wantNoPrices {
			t.Errorf("%s: the error is %v; want one, and ErrNoPrices: %t", metrics, err, wantNoPrices)
		}
	}
	if !reflect.DeepEqual(marketOf(t, onSale("a", "b")), marketOf(t, "up 1\n"+onSale("b", "a"))) {
		t.Error("the order of the metrics, or an unrelated one, changes the market")
	}
}

func TestAFieldWithAnUnknownEffectIsNamed(t *testing.T) {
	for spec, want := range map[string]string{
		"role: r, enclaveOptions: {enabled: false}": "",
		"enclaveOptions: {enabled: true}":           "EC2NodeClass c: " + enclavesNote,
		"novel: {}":                                 `EC2NodeClass c: unknown field "spec.novel": Drover plans without it`,
	} {
		if _, notes := offeringsOf(t, spec, "", onSale("m5.large")); notes != want {
			t.Errorf("%s: the notes are %q, want %q", spec, notes, want)
		}
	}
}

func TestAnInvalidListOfCPUsIsAnError(t *testing.T) {
	for _, list := range []string{"all", "3-1", "0-99999"} {
		class := classOf(t, fmt.Sprintf("kubelet: {reservedSystemCPUs: %q}", list), "")
		_, _, err := Offerings(class, marketOf(t, onSale("m5.large")), DefaultSettings())
		if want := fmt.Sprintf("reservedSystemCPUs: %q", list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want one with %s", err, want)
		}
	}
}
