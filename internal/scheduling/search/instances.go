package search

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
)

// Instances has the plugins that the factories of a registry have created, by the name of their profile.
type Instances map[string][]fwk.Plugin

// RecordInstances changes the factories so that they add their plugins to the result. A framework does not show all of its plugins.
func RecordInstances(registry frameworkruntime.Registry) Instances {
	instances := Instances{}
	for name, factory := range registry {
		registry[name] = func(ctx context.Context, args runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
			plugin, err := factory(ctx, args, handle)
			if err == nil {
				instances[handle.ProfileName()] = append(instances[handle.ProfileName()], plugin)
			}
			return plugin, err
		}
	}
	return instances
}

// of returns the recorded plugins of a profile, and the plugins that register events. Each in-tree Filter plugin does.
func (i Instances) of(f framework.Framework) []fwk.Plugin {
	var plugins []fwk.Plugin
	for _, plugin := range f.EnqueueExtensions() {
		plugins = append(plugins, plugin)
	}
	return append(plugins, i[f.ProfileName()]...)
}

func find[T any](plugins []fwk.Plugin, name string) (instance T, found bool) {
	for _, plugin := range plugins {
		if instance, ok := plugin.(T); ok && plugin.Name() == name {
			return instance, true
		}
	}
	return instance, false
}
