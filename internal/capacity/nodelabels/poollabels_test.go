package nodelabels

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/capacity"
)

func TestACompactOfferingHasTheSameLabels(t *testing.T) {
	ofType := labels.Set{"size": "large", "tenancy": "default", "hypervisor": ""}
	ofPool := labels.Set{"karpenter.sh/nodepool": "p", "fleet.lucy.sh/provisioned": "true"}
	zone := labels.Set{corev1.LabelTopologyZone: "a", "topology.k8s.aws/zone-id": "az1"}
	var compactor Compactor
	for name, c := range map[string]struct {
		added, domain labels.Set
		compact       bool
	}{
		"own labels":               {labels.Merge(ofPool, labels.Set{"team": "a", "empty": ""}), zone, true},
		"another value":            {labels.Merge(ofPool, labels.Set{"tenancy": "dedicated"}), zone, true},
		"an own label of the zone": {labels.Merge(ofPool, labels.Set{"topology.gke.io/zone": "a"}), zone, false},
		"a rack":                   {ofPool, labels.Set{"rack": "1"}, false},
		"no NodePool":              {labels.Set{"team": "a"}, zone, false},
	} {
		want := capacity.Offering{Labels: labels.Merge(ofType, c.added), Domains: []capacity.Domain{{Labels: c.domain}}}
		o := capacity.Offering{Labels: want.Labels, Domains: slices.Clone(want.Domains)}
		compactor.Compact(&o, ofType)
		if maps.Equal(o.Labels, ofType) != c.compact {
			t.Errorf("%s: the offering has %v", name, o.Labels)
		}
		if got := Expand(o); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: expanded to %v, want %v", name, got, want)
		}
		node := labels.Merge(o.Labels, o.Domains[0].Labels)
		if !maps.Equal(node, labels.Merge(want.Labels, c.domain)) {
			t.Errorf("%s: a node has %v", name, node)
		}
		for key := range node {
			if got := Source(&o, key)[key]; got != want.Labels[key] {
				t.Errorf("%s: %s is %q", name, key, got)
			}
		}
	}
}
