package podneeds

import (
	"testing"

	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
)

// Plugin names are copied in classify_rules.go and compared with the scheduler here. Plugins without a rule reject no pod.
func TestRulesNameTheSchedulersPlugins(t *testing.T) {
	intree := []string{
		names.DynamicResources, names.GangScheduling, names.InterPodAffinity, names.NodeAffinity,
		names.NodeDeclaredFeatures, names.NodeName, names.NodePorts, names.NodeResourcesFit, names.NodeUnschedulable,
		names.NodeVolumeLimits, names.PodTopologySpread, names.SchedulingGates, names.TaintToleration,
		names.VolumeBinding, names.VolumeRestrictions, names.VolumeZone,
	}
	known := map[string]bool{"": true, pluginCoscheduling: true, pluginCapacityScheduling: true}
	for _, name := range intree {
		known[name] = true
		if _, ok := rules[name]; !ok {
			t.Errorf("no rule for the scheduler's plugin %s", name)
		}
	}
	for name := range rules {
		if !known[name] {
			t.Errorf("a rule for %q, which is no plugin of the scheduler", name)
		}
	}
}
