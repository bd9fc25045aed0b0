package podindex

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	intree "k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"

	"github.com/drover-sh/drover/internal/scheduling"
)

// rules are by the name of their in-tree plugin.
var rules = map[string]func(args runtime.Object, handle fwk.Handle) rule{
	names.PodTopologySpread: newSpreadRule,
	names.InterPodAffinity:  newAffinityRule,
}

// registeredName returns the name that a profile has for the substitute of an in-tree plugin. A registry cannot replace an in-tree plugin.
func registeredName(inTree string) string { return "Indexed" + inTree }

// Registry returns the plugins that Enable adds to a profile.
func Registry() frameworkruntime.Registry {
	registry := frameworkruntime.Registry{}
	for name, newRule := range rules {
		registry[registeredName(name)] = func(ctx context.Context, args runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
			// The in-tree factory validates the args, and so runs before newRule.
			p, err := newPlugin(ctx, intree.NewInTreeRegistry()[name], args, handle)
			if err != nil {
				return nil, err
			}
			p.rule = newRule(args, handle)
			return p, nil
		}
	}
	return registry
}

// Enable changes a profile so that PodTopologySpread and InterPodAffinity use the index in PreFilter and PreScore. They keep their args,
// their place among the other plugins, and the extension points at which they are disabled.
func Enable(profile *config.KubeSchedulerProfile) {
	for name := range rules {
		args := scheduling.ArgsOf(profile, name)
		if args == nil {
			continue // each enabled plugin has got its default args
		}
		substitute := config.Plugin{Name: registeredName(name)}
		profile.PluginConfig = append(profile.PluginConfig, config.PluginConfig{Name: substitute.Name, Args: args})
		multiPoint := &profile.Plugins.MultiPoint
		if i := indexOf(multiPoint.Enabled, name); i >= 0 {
			multiPoint.Enabled = slices.Insert(multiPoint.Enabled, i+1, substitute)
		}
		replace(&profile.Plugins.PreFilter, name, substitute)
		replace(&profile.Plugins.PreScore, name, substitute)
	}
}

// replace gives the substitute the role that the plugin has at one extension point, and disables the plugin there.
func replace(set *config.PluginSet, name string, substitute config.Plugin) {
	if i := indexOf(set.Enabled, name); i >= 0 {
		set.Enabled[i] = substitute
	}
	if indexOf(set.Disabled, name) >= 0 {
		set.Disabled = append(set.Disabled, substitute)
	} else {
		set.Disabled = append(set.Disabled, config.Plugin{Name: name})
	}
}

func indexOf(plugins []config.Plugin, name string) int {
	return slices.IndexFunc(plugins, func(p config.Plugin) bool { return p.Name == name })
}
