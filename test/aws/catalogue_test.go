package aws

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

func TestOfferingsEqualKarpentersInstanceTypes(t *testing.T) {
	t.Parallel()
	families := map[string]string{"custom": "amiFamily: Custom, amiSelectorTerms: [{id: ami-01}, {id: ami-a1}]"}
	for _, alias := range []string{"al2023", "al2", "bottlerocket", "windows2022"} {
		families[alias] = "amiSelectorTerms: [{alias: " + alias + "@latest}]"
	}
	variants := map[string]string{
		"defaults":      "",
		"max pods":      "kubelet: {maxPods: 40}",
		"pods per core": "kubelet: {podsPerCore: 3}",
		"reserved":      "kubelet: {kubeReserved: {cpu: 200m, ephemeral-storage: 3Gi}, systemReserved: {cpu: 50m, memory: 100Mi, pid: '1000'}}",
		"eviction":      "kubelet: {evictionHard: {memory.available: 5%, nodefs.available: 1Gi}, evictionSoft: {memory.available: 1Gi}}",
		"volumes":       "blockDeviceMappings: [{deviceName: /dev/xvda, ebs: {volumeSize: 77Gi}}, {deviceName: /dev/xvdb, ebs: {volumeSize: 333G}}]",
		"root volume":   "blockDeviceMappings: [{deviceName: /dev/xvdc, rootVolume: true, ebs: {volumeSize: 1Ti}}, {deviceName: /dev/xvda, ebs: {volumeSize: 9Gi}}]",
		"RAID0":         "instanceStorePolicy: RAID0",
		"reservations":  withReservations,
		"interfaces": "networkInterfaces: [{networkCardIndex: 0, deviceIndex: 0, interfaceType: interface}, " +
			"{networkCardIndex: 0, deviceIndex: 1, interfaceType: efa-only}]",
	}
	for family, images := range families {
		for variant, fields := range variants {
			t.Run(family+"/"+variant, func(t *testing.T) { compareCatalogues(t, images+", "+fields, ec2.DefaultSettings()) })
		}
		t.Run(family+"/Karpenter's settings", func(t *testing.T) {
			compareCatalogues(t, images, ec2.Settings{VMMemoryOverheadPercent: 0.03, ReservedENIs: 1}, "--vm-memory-overhead-percent=0.03", "--reserved-enis=1")
		})
	}
}

// launchable is a node that can be launched. A label has several values if the launch chooses one.
type launchable struct {
	Labels                map[string][]string
	Capacity, Allocatable capacity.Resources
	Price                 float64
}

func (l launchable) key() string {
	return fmt.Sprint(l.Labels[corev1.LabelInstanceTypeStable], l.Labels[corev1.LabelTopologyZone], l.Labels[capacityTypeLabel],
		l.Labels["karpenter.k8s.aws/capacity-reservation-id"])
}

func compareCatalogues(t *testing.T, fields string, settings ec2.Settings, flags ...string) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := machines.ReadCatalogue(t.Context(), root, t.TempDir(), nodeClass("class", fields), machines.EC2{Reservations: []machines.Reservation{
		{ID: "cr-1", Type: "m5.large", Zone: zoneA, Count: 1}, {ID: "cr-2", Type: "m5.large", Zone: zoneA, Count: 5},
		{ID: "cr-3", Type: "g5.12xlarge", Zone: zoneB, Count: 1}, {ID: "cr-4", Type: "m5.xlarge", Zone: zoneC},
	}}, flags...)
	if err != nil {
		t.Fatal(err)
	}
	market, err := ec2.ReadMetrics(strings.NewReader(theirs.Metrics))
	if err != nil {
		t.Fatal(err)
	}
	ours, _, err := ec2.Offerings(theirs.NodeClass, market, settings)
	if err != nil {
		t.Fatal(err)
	}
	want := launchableByKarpenter(theirs)
	got := launchableByDrover(ours)
	if len(want) == 0 {
		t.Fatal("Karpenter can launch nothing")
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got))); diff != "" {
		t.Fatalf("offerings (-Karpenter +Drover):\n%s", diff)
	}
	for key := range want {
		if diff := cmp.Diff(want[key], got[key], cmpopts.EquateApprox(1e-9, 0)); diff != "" {
			t.Fatalf("%s (-Karpenter +Drover):\n%s", key, diff)
		}
	}
}

func launchableByKarpenter(c *machines.Catalogue) map[string]launchable {
	out := map[string]launchable{}
	for _, it := range c.InstanceTypes {
		for _, o := range it.Offerings {
			if !it.HasImage || !o.Available {
				continue
			}
			l := launchable{maps.Clone(it.Requirements), present(capacity.ResourcesOf(it.Capacity)), present(capacity.ResourcesOf(it.Allocatable)), o.Price}
			maps.Copy(l.Labels, o.Requirements)
			for alias, key := range c.Aliases {
				l.Labels[alias] = l.Labels[key]
			}
			for key, values := range l.Labels {
				slices.Sort(values)
				if len(values) == 0 {
					delete(l.Labels, key)
				}
			}
			out[l.key()] = l
		}
	}
	return out
}

func launchableByDrover(offerings []provider.Offering) map[string]launchable {
	out := map[string]launchable{}
	for _, o := range offerings {
		for _, d := range o.Domains {
			l := launchable{map[string][]string{}, present(o.Capacity), present(o.Allocatable), d.Cost}
			for key, value := range labels.Merge(o.Labels, d.Labels) {
				l.Labels[key] = []string{value}
			}
			for _, choice := range o.Choices {
				l.Labels[choice.Key] = slices.Sorted(slices.Values(choice.Values))
			}
			if d.Available > 0 {
				out[l.key()] = l
			}
		}
	}
	return out
}

// present omits the resources of which there is nothing.
func present(r capacity.Resources) capacity.Resources {
	r = r.Clone()
	maps.DeleteFunc(r, func(_ corev1.ResourceName, amount int64) bool { return amount == 0 })
	return r
}
