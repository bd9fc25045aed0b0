package app

import (
	"fmt"
	"maps"

	kubescheduler "k8s.io/kubernetes/cmd/kube-scheduler/app"
	intree "k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/runtime"

	"github.com/drover-sh/drover/plugins/capacityrequest"
	"github.com/drover-sh/drover/plugins/plannednodes"
	"github.com/drover-sh/drover/plugins/sharednodes"
	"github.com/drover-sh/drover/plugins/untriedfirst"
	"github.com/drover-sh/drover/plugins/vnaffinity"
)

// Option adds plugins to the scheduler. It is kube-scheduler's type, so the options of an existing scheduler work, too.
type Option = kubescheduler.Option

// WithPlugin registers a plugin, which the profiles of the configuration can then enable. If another plugin has the same name, the
// scheduler does not start.
func WithPlugin(name string, factory runtime.PluginFactory) Option {
	return kubescheduler.WithPlugin(name, factory)
}

// versionedPlugins are the plugins that only some versions of Kubernetes have.
var versionedPlugins = runtime.Registry{}

// registerPlugins adds Drover's plugins, and then the plugins of the options.
func registerPlugins(registry runtime.Registry, configFile func() string, options []Option) error {
	var planned plannednodes.Profiles
	maps.Copy(registry, versionedPlugins)
	registry[capacityrequest.Name] = capacityrequest.Factory(configFile, planned.Requested)
	registry[plannednodes.Name] = planned.New
	registry[sharednodes.Name] = sharednodes.Factory()
	registry[untriedfirst.Name] = untriedfirst.New
	registry[vnaffinity.Name] = vnaffinity.Factory(configFile)
	for _, option := range options {
		if err := option(registry); err != nil {
			return fmt.Errorf("adding a plugin to the plugins of drover-scheduler: %w", err)
		}
	}
	// kube-scheduler makes the same check, but its error does not say what it was doing.
	if err := intree.NewInTreeRegistry().Merge(registry); err != nil {
		return fmt.Errorf("adding a plugin to the plugins of kube-scheduler: %w", err)
	}
	return nil
}
