package nodepool

import (
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// unevenMarket returns the offerings of a spot NodePool with all types of EC2 in three zones. The discounts are made up. They differ by
// type and zone, and are deepest for bare metal and accelerators.
func unevenMarket(t *testing.T) (offerings []capacity.Offering) {
	t.Helper()
	zones := []string{"us-east-1a", "us-east-1b", "us-east-1c"}
	market, _ := ec2.ListPrices(zones)
	class := ec2.Assume(&unstructured.Unstructured{Object: map[string]any{}}, zones)
	types, _, err := ec2.Offerings(class, market, ec2.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	pool := mustParse(t, "requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [spot]}]", "")
	for _, o := range pool.Offerings(types) {
		percent := 25 + crc32.ChecksumIEEE([]byte(o.InstanceType))%40
		if isSpecial(o.Labels) {
			percent = 2
		}
		for i := range o.Domains {
			o.Domains[i].Cost *= float64(percent+crc32.ChecksumIEEE(fmt.Append(nil, o.Name, i))%4) / 100
		}
		offerings = append(offerings, o.Offering)
	}
	return offerings
}

func isSpecial(labels map[string]string) bool {
	const prefix = "karpenter.k8s.aws/instance-"
	isMetal := labels[prefix+"hypervisor"] == ""
	return isMetal || labels[prefix+"gpu-name"] != "" || labels[prefix+"accelerator-name"] != ""
}

func TestAtUnevenDiscountsPodsGetOnlyTheHardwareThatTheyAskFor(t *testing.T) {
	offerings := unevenMarket(t)
	labelsOf := map[string]map[string]string{}
	for _, o := range offerings {
		labelsOf[o.Name] = o.Labels
	}
	for name, c := range map[string]struct {
		pods, gpus int32
	}{"3 pods": {pods: 3}, "14 pods": {pods: 14}, "90 pods": {pods: 90}, "pods with GPUs": {pods: 4, gpus: 1}} {
		t.Run(name, func(t *testing.T) {
			requests := capacity.Resources{"cpu": 1000, "memory": 4 << 30, "nvidia.com/gpu": int64(c.gpus)}
			need := podneeds.Need{ID: "web", Count: c.pods, Pending: c.pods, Profile: podneeds.Profile{Resources: requests}}
			p := plan.Make(offerings, &plan.Cluster{Needs: []podneeds.Need{need}})
			if p.Verdicts[0].Short > 0 {
				t.Fatalf("the verdict is %+v", p.Verdicts[0])
			}
			for _, l := range p.Launches {
				offered := slices.Concat([]string{l.Offering}, l.Alternatives)
				if len(offered) < 15 || len(l.OtherDomains) != 2 {
					t.Errorf("a launch offers %v in %s and %v, want 15 types in three zones", offered, l.Domain, l.OtherDomains)
				}
				for _, offering := range offered {
					if isSpecial(labelsOf[offering]) != (c.gpus > 0) {
						t.Errorf("a launch of %s offers %s", l.Offering, offering)
					}
				}
			}
		})
	}
}
