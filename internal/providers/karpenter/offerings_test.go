package karpenter

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/harness/machines"
)

const metrics = `
# TYPE karpenter_cloudprovider_instance_type_cpu_cores gauge
karpenter_cloudprovider_instance_type_cpu_cores{instance_type="m5.large"} 2
karpenter_cloudprovider_instance_type_cpu_cores{instance_type="m5.xlarge"} 4
# TYPE karpenter_cloudprovider_instance_type_memory_bytes gauge
karpenter_cloudprovider_instance_type_memory_bytes{instance_type="m5.large"} 8.589934592e+09
karpenter_cloudprovider_instance_type_memory_bytes{instance_type="m5.xlarge"} 1.7179869184e+10
# TYPE karpenter_cloudprovider_instance_type_offering_available gauge
karpenter_cloudprovider_instance_type_offering_available{capacity_type="on-demand",instance_type="m5.large",zone="a"} 1
karpenter_cloudprovider_instance_type_offering_available{capacity_type="on-demand",instance_type="m5.large",zone="b"} 0
karpenter_cloudprovider_instance_type_offering_available{capacity_type="spot",instance_type="m5.large",zone="a"} 1
karpenter_cloudprovider_instance_type_offering_available{capacity_type="spot",instance_type="m5.large",zone="b"} 1
karpenter_cloudprovider_instance_type_offering_available{capacity_type="reserved",instance_type="m5.large",zone="a"} 1
karpenter_cloudprovider_instance_type_offering_available{capacity_type="on-demand",instance_type="m5.xlarge",zone="a"} 1
# TYPE karpenter_cloudprovider_instance_type_offering_price_estimate gauge
karpenter_cloudprovider_instance_type_offering_price_estimate{capacity_type="on-demand",instance_type="m5.large",zone="a"} 0.096
karpenter_cloudprovider_instance_type_offering_price_estimate{capacity_type="on-demand",instance_type="m5.large",zone="b"} 0.096
karpenter_cloudprovider_instance_type_offering_price_estimate{capacity_type="spot",instance_type="m5.large",zone="a"} 0.03
karpenter_cloudprovider_instance_type_offering_price_estimate{capacity_type="spot",instance_type="m5.large",zone="b"} 0.04
karpenter_cloudprovider_instance_type_offering_price_estimate{capacity_type="reserved",instance_type="m5.large",zone="a"} 0
karpenter_cloudprovider_instance_type_offering_price_estimate{capacity_type="on-demand",instance_type="m5.xlarge",zone="a"} 0.192
`

func TestOfferingsFromMetrics(t *testing.T) {
	offer := func(capacityType string, cost float64, zones ...string) configv1alpha1.Offering {
		o := configv1alpha1.Offering{Name: "m5-large-" + capacityType, InstanceType: "m5.large", Cost: cost, StockUnknown: true, Atomic: true,
			Labels:      map[string]string{"karpenter.sh/capacity-type": capacityType},
			Allocatable: map[string]string{"cpu": "1930m", "memory": "6903Mi", "pods": "29", "ephemeral-storage": "17Gi", "vpc.amazonaws.com/pod-eni": "9"}}
		for _, zone := range zones {
			o.Domains = append(o.Domains, configv1alpha1.OfferingDomain{Name: zone, Stock: unknownStock})
		}
		return o
	}
	testedInEC2 := cmp.Options{cmpopts.IgnoreFields(configv1alpha1.Offering{}, "Availability", "ProvisioningTime"),
		cmpopts.IgnoreFields(configv1alpha1.OfferingDomain{}, "Labels"),
		cmpopts.IgnoreMapEntries(func(key, _ string) bool {
			return strings.Contains(key, "kubernetes.io/") || strings.Contains(key, "k8s.aws/")
		})}
	large := regexp.MustCompile(`^(?:m5\.large)$`)
	for _, test := range []struct {
		name      string
		metrics   string
		selection Selection
		want      []configv1alpha1.Offering
		err       string
	}{
		{"all capacity types", metrics, Selection{InstanceTypes: large}, []configv1alpha1.Offering{
			offer("on-demand", 0.096, "a", "b"), offer("spot", 0.04, "a", "b")}, ""},
		{"a zone that never has the type", strings.Replace(metrics, " 0.04", " 0", 1), Selection{InstanceTypes: large}, []configv1alpha1.Offering{
			offer("on-demand", 0.096, "a"), offer("spot", 0.03, "a")}, ""},
		{"a type that is available nowhere", strings.Replace(metrics, "} 1\n", "} 0\n", 4), Selection{InstanceTypes: large}, nil, "none of 2"},
		{"an invalid zone", strings.ReplaceAll(metrics, `"a"`, `"a a"`), Selection{}, nil, `Invalid value: "a a"`},
		{"one of each", metrics, Selection{InstanceTypes: large, CapacityTypes: []string{"spot"}, Zones: []string{"a"}},
			[]configv1alpha1.Offering{offer("spot", 0.03, "a")}, ""},
		{"nothing is left", metrics, Selection{Zones: []string{"z"}}, nil, "none of 2 instance types"},
		{"another program's metrics", "# TYPE up gauge\nup 1\n", Selection{}, nil, "no karpenter_cloudprovider_instance_type_cpu_cores"},
		{"no metrics", "<html>", Selection{}, nil, "reading Karpenter's metrics"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := FromMetrics(strings.NewReader(test.metrics), test.selection)
			if diff := cmp.Diff(test.want, got, testedInEC2); diff != "" {
				t.Errorf("offerings (-want +got):\n%s", diff)
			}
			if (test.err == "" && err != nil) || (test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err))) {
				t.Errorf("the error is %v, want %q", err, test.err)
			}
		})
	}
}

func TestOfferingsFromInstanceTypes(t *testing.T) {
	const zone = "topology.kubernetes.io/zone"
	want := configv1alpha1.Offering{Name: "m5-large-on-demand", InstanceType: "m5.large", Cost: 0.096, StockUnknown: true,
		Labels:      map[string]string{"karpenter.sh/capacity-type": "on-demand", "kubernetes.io/arch": "amd64"},
		Allocatable: map[string]string{"cpu": "1930m", "memory": "6012Mi"},
		Domains:     []configv1alpha1.OfferingDomain{{Name: "a", Stock: unknownStock, Labels: map[string]string{zone: "a"}}}}
	file := filepath.Join(t.TempDir(), "types.json")
	if err := machines.WriteInstanceTypes(file, []configv1alpha1.Offering{want}); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want.Domains[0].Labels = nil // the name says it
	got, err := FromInstanceTypes(data, Selection{})
	if diff := cmp.Diff([]configv1alpha1.Offering{want}, got); diff != "" || err != nil {
		t.Errorf("error %v, offerings (-want +got):\n%s", err, diff)
	}
	for file, want := range map[string]string{"{}": "reading instance types", `[{"name": "m5.large"}]`: `[0].resources: "m5.large" has none`} {
		if _, err := FromInstanceTypes([]byte(file), Selection{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want %q", file, err, want)
		}
	}
}

// A NodeClaim requires the architecture, so nothing can be launched with a wrong one.
func TestArchitectureOfAnInstanceType(t *testing.T) {
	for name, want := range map[string]string{
		"m7g.large": "arm64", "c7gn.xlarge": "arm64", "im4gn.large": "arm64", "g5g.xlarge": "arm64", "a1.large": "arm64", "p6e-gb200.36xlarge": "arm64",
		"m5.large": "amd64", "g5.xlarge": "amd64", "g4dn.xlarge": "amd64", "m7i-flex.large": "amd64", "gr6.4xlarge": "amd64", "m99i.large": "amd64",
	} {
		got, err := FromMetrics(strings.NewReader(strings.ReplaceAll(metrics, "m5.large", name)), Selection{InstanceTypes: regexp.MustCompile(regexp.QuoteMeta(name))})
		if err != nil {
			t.Fatal(err)
		}
		if arch := got[0].Labels["kubernetes.io/arch"]; arch != want {
			t.Errorf("%s: the architecture is %q, want %q", name, arch, want)
		}
	}
}

// With an incomplete template, all machines would be replaced after each restart.
func TestNoTemplateWithoutTheNodeClass(t *testing.T) {
	path := filepath.Join(t.TempDir(), "offerings.yaml")
	if err := os.WriteFile(path, []byte(`
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: small, instanceType: m5.large, allocatable: {cpu: "2"}, cost: 1, template: v1, domains: [{name: a, stock: 10}]}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	catalogue, err := provider.ReadCatalogue(path, clock.RealClock{}, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	k := &standalone{claims: &claims{file: catalogue, config: &configv1alpha1.KarpenterProvider{}}}
	class := object(t, "{metadata: {name: default}}")
	for _, want := range []string{"", "v1 " + digest(class)} {
		must(t, k.refresh())
		if offerings, _ := k.Offerings(t.Context()); len(offerings) != 1 || offerings[0].Template != want || !offerings[0].StockUnknown {
			t.Errorf("got offerings %v, want one with an unknown stock and template %q", offerings, want)
		}
		k.setClass(class)
	}
}
