package main

import (
	"reflect"
	"strings"

	schedulerv1 "k8s.io/kube-scheduler/config/v1"
	pluginsv1 "sigs.k8s.io/scheduler-plugins/apis/config/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// pluginArgs are the args of the plugins in drover-scheduler. Each type is named after its plugin.
var pluginArgs = []reflect.Type{
	reflect.TypeFor[configv1alpha1.CapacityRequestArgs](),
	reflect.TypeFor[configv1alpha1.PlannedNodesArgs](),
	reflect.TypeFor[configv1alpha1.VNAffinityArgs](),
	reflect.TypeFor[pluginsv1.CoschedulingArgs](),
	reflect.TypeFor[schedulerv1.DefaultPreemptionArgs](),
	reflect.TypeFor[schedulerv1.DynamicResourcesArgs](),
	reflect.TypeFor[schedulerv1.InterPodAffinityArgs](),
	reflect.TypeFor[schedulerv1.NodeAffinityArgs](),
	reflect.TypeFor[schedulerv1.NodeResourcesBalancedAllocationArgs](),
	reflect.TypeFor[schedulerv1.NodeResourcesFitArgs](),
	reflect.TypeFor[schedulerv1.PodTopologySpreadArgs](),
	reflect.TypeFor[schedulerv1.VolumeBindingArgs](),
}

// argsByPlugin returns the rules for an entry of pluginConfig. Other plugins may have any args, as users can build their own scheduler.
func (d definitions) argsByPlugin() (rules []schema) {
	for _, t := range pluginArgs {
		args := d.schemaOf(t)
		if isConfiguration(t) {
			args = schema{"required": []string{"apiVersion", "kind"}, "allOf": []schema{args}}
		}
		plugin := strings.TrimSuffix(t.Name(), "Args")
		rules = append(rules, schema{
			"if":   schema{"required": []string{"name"}, "properties": schema{"name": schema{"const": plugin}}},
			"then": schema{"properties": schema{"args": args}},
		})
	}
	return rules
}
