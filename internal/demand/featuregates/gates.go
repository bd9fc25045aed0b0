// Package featuregates sets those feature gates of kube-scheduler that depend on an optional API.
//
// With such a gate on, kube-scheduler schedules nothing until it has listed the API, in the one version that it was built with. With the
// gate off, it ignores the API's objects. So a gate is on if the scheduler can list its API, unless a flag turns it off.
//
// Start reading at Follow.
package featuregates

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-base/featuregate"
	"k8s.io/component-base/version"
	"k8s.io/klog/v2"
)

// Not every version of Kubernetes has all of these.
const (
	podGroups   featuregate.Feature = "GenericWorkload"
	gangs       featuregate.Feature = "GangScheduling"
	topology    featuregate.Feature = "TopologyAwareWorkloadScheduling"
	composites  featuregate.Feature = "CompositePodGroup"
	taintRules  featuregate.Feature = "DRADeviceTaintRules"
	skipBackoff featuregate.Feature = "SchedulerPopFromBackoffQ"
)

// automatic are the gates that are on if nothing prevents it. Each affects only pods that use its fields or objects.
var automatic = []featuregate.Feature{podGroups, gangs, topology, composites, taintRules}

// apis has the API that a gate makes the scheduler watch, by the version of kube-scheduler.
var apis = map[string]map[featuregate.Feature]schema.GroupVersionResource{
	"1.36": {
		podGroups:  {Group: "scheduling.k8s.io", Version: "v1alpha2", Resource: "podgroups"},
		taintRules: {Group: "resource.k8s.io", Version: "v1beta2", Resource: "devicetaintrules"},
	},
	"1.37": {
		podGroups:  {Group: "scheduling.k8s.io", Version: "v1beta1", Resource: "podgroups"},
		composites: {Group: "scheduling.k8s.io", Version: "v1alpha3", Resource: "compositepodgroups"},
		taintRules: {Group: "resource.k8s.io", Version: "v1", Resource: "devicetaintrules"},
	},
	"1.38": {
		podGroups:  {Group: "scheduling.k8s.io", Version: "v1beta1", Resource: "podgroups"},
		composites: {Group: "scheduling.k8s.io", Version: "v1beta1", Resource: "compositepodgroups"},
	},
}

// Prepare lets flags turn on gates that depend on GenericWorkload without naming it. Call it before the flags are defined.
func Prepare(gate featuregate.MutableFeatureGate) error {
	return gate.OverrideDefault(podGroups, true)
}

// CanList reports whether the scheduler can list an API.
type CanList func(context.Context, schema.GroupVersionResource) (bool, error)

// Follow sets the gates to what the cluster has. Call it after the flags are applied.
func Follow(ctx context.Context, gate featuregate.MutableVersionedFeatureGate, canList CanList) error {
	logger := klog.FromContext(ctx)
	watched, known := apis[version.DefaultKubeBinaryVersion]
	if !known {
		return fmt.Errorf("the optional APIs of Kubernetes %s are not known", version.DefaultKubeBinaryVersion)
	}
	missing := sets.New[featuregate.Feature]()
	for name, api := range watched {
		found, err := canList(ctx, api)
		if err != nil {
			return err
		}
		if found {
			continue
		}
		missing.Insert(name)
		if gate.ExplicitlySet(name) && gate.Enabled(name) {
			logger.Error(nil, "Turning a feature gate off, as its API cannot be listed", "gate", name, "api", api.GroupVersion())
		}
	}
	values := valuesFor(gate, missing)
	if version.DefaultKubeBinaryVersion == "1.36" && values[string(podGroups)] && !gate.ExplicitlySet(skipBackoff) {
		// Only the back-off delays the next attempt of a gang. Without it, a gang that waits for nodes is tried hundreds of times a second.
		values[string(skipBackoff)] = false
	}
	logger.Info("Setting feature gates by the cluster's APIs", "gates", values)
	return gate.SetFromMap(values)
}

// WithoutCluster takes the place of Follow in a command that schedules nothing. Only the gates in the flags count as having their API.
func WithoutCluster(gate featuregate.MutableVersionedFeatureGate) error {
	unset := slices.DeleteFunc(slices.Clone(automatic), gate.ExplicitlySet)
	return gate.SetFromMap(valuesFor(gate, sets.New(unset...)))
}

// valuesFor returns the values of the automatic gates, and false for the gates that depend on one that is off.
func valuesFor(gate featuregate.MutableVersionedFeatureGate, missing sets.Set[featuregate.Feature]) map[string]bool {
	dependencies := gate.Dependencies()
	var isOff func(featuregate.Feature) bool
	isOff = func(name featuregate.Feature) bool {
		wanted := gate.Enabled(name) || (slices.Contains(automatic, name) && !gate.ExplicitlySet(name))
		return !wanted || missing.Has(name) || slices.ContainsFunc(dependencies[name], isOff)
	}
	values := map[string]bool{}
	for name, spec := range gate.GetAll() {
		on := !isOff(name)
		if !spec.LockToDefault && (slices.Contains(automatic, name) || on != gate.Enabled(name)) {
			values[string(name)] = on
		}
	}
	return values
}

// PodGroups says which parts of Kubernetes' own PodGroups a scheduler honours.
type PodGroups struct {
	// Together: the pods of a group are scheduled in one cycle. The others depend on it.
	Together bool
	MinCount bool
	Topology bool
}

// PodGroupsOf returns what a scheduler with these gates honours.
func PodGroupsOf(gate featuregate.MutableFeatureGate) PodGroups {
	together := gate.Enabled(podGroups)
	_, separate := gate.GetAll()[gangs] // only in 1.36
	return PodGroups{Together: together, MinCount: together && (!separate || gate.Enabled(gangs)), Topology: gate.Enabled(topology)}
}
