package playground

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func kueueFallback(s *StoryRun) {
	s.SetRacks(0, 0, 0)
	s.Apply(stories + "kueue-fallback.yaml")
	s.Await("the workload waits, as both flavors are sold out", func(w *Snapshot) bool {
		if len(w.Workloads) != 1 {
			return false
		}
		chosen := apimeta.FindStatusCondition(w.Workloads[0].Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
		return chosen != nil && strings.Count(chosen.Message, "no machine is left to launch") == 2
	})
	s.Step("Kueue has assigned the flavor h100, which is sold out, like a100")
	s.Drover("why", "job/train")
	s.try(func() error { return s.p.provider.sellOnly("gpu-a100", 4) })
	s.Step("4 nodes of the flavor a100 are in stock")
	s.Await("an admitted workload", func(w *Snapshot) bool { return w.Admitted() == 1 })
	s.Step("the workload has moved, and is admitted")
	s.AwaitRunning(4)
	nodes := s.AwaitNodes(4).NodesBy(corev1.LabelInstanceTypeStable)
	if s.err == nil && (nodes != "4 in a2-ultragpu-8g" || s.nodes != 4) {
		s.err = fmt.Errorf("expected: 4 nodes of a2-ultragpu-8g, and no other launch; seen: %s, %d launched", nodes, s.nodes)
	}
	s.Step("4 pods running in the second flavor; nodes: %s", nodes)
	s.Delete(stories + "kueue-fallback.yaml")
}

// sellOnly writes the offerings of stories/offerings.yaml, with a stock only in the first domain of one of them.
func (p *provider) sellOnly(offering string, stock int32) error {
	list, err := p.readOfferings()
	if err != nil {
		return err
	}
	for _, o := range list.Offerings {
		for i := range o.Domains {
			o.Domains[i].Stock = 0
		}
	}
	i := slices.IndexFunc(list.Offerings, func(o configv1alpha1.Offering) bool { return o.Name == offering })
	if i < 0 {
		return fmt.Errorf("offering %q: is not in %sofferings.yaml", offering, stories)
	}
	list.Offerings[i].Domains[0].Stock = stock
	return p.writeOfferings(list)
}
