// Package scheduler is a user's scheduler with Drover's plugins.
package scheduler

import (
	"k8s.io/kubernetes/pkg/scheduler/framework/runtime"

	"github.com/drover-sh/drover/plugins/capacityrequest"
	"github.com/drover-sh/drover/plugins/plannednodes"
	"github.com/drover-sh/drover/plugins/untriedfirst"
	"github.com/drover-sh/drover/plugins/vnaffinity"
)

// Plugins has the arguments of kube-scheduler's app.WithPlugin.
func Plugins(configFile func() string) runtime.Registry {
	var planned plannednodes.Profiles
	return runtime.Registry{
		capacityrequest.Name: capacityrequest.Factory(configFile, planned.Requested),
		plannednodes.Name:    planned.New,
		untriedfirst.Name:    untriedfirst.New,
		vnaffinity.Name:      vnaffinity.Factory(configFile),
	}
}
