//go:build !kubernetes1.37

package app

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	pluginsconfig "sigs.k8s.io/scheduler-plugins/apis/config"
	pluginsconfigv1 "sigs.k8s.io/scheduler-plugins/apis/config/v1"
	podgroupv1alpha1 "sigs.k8s.io/scheduler-plugins/apis/scheduling/v1alpha1"
	"sigs.k8s.io/scheduler-plugins/pkg/coscheduling"

	"github.com/drover-sh/drover/internal/scheduling/gangindex"
)

// Gangs need Coscheduling in the same scheduler as CapacityRequest. It has no release for Kubernetes 1.37.
func init() {
	// The scheme decodes the args of Coscheduling. The package apis/config/scheme of scheduler-plugins makes the same two calls, but its
	// tests import the other plugins, so `go mod tidy` would need their modules.
	utilruntime.Must(pluginsconfig.AddToScheme(scheme.Scheme))
	utilruntime.Must(pluginsconfigv1.AddToScheme(scheme.Scheme))
	// Coscheduling reads PodGroups with controller-runtime. Without a logger, that drops its errors and prints a stack trace.
	ctrllog.SetLogger(klog.Background())
	versionedPlugins[coscheduling.Name] = coscheduling.New
}

// indexGangs gives Coscheduling an index of the members of each gang, in these profiles.
func indexGangs(registry frameworkruntime.Registry, profiles []config.KubeSchedulerProfile) {
	plain := registry[coscheduling.Name]
	registry[coscheduling.Name] = func(ctx context.Context, args runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		if !slices.ContainsFunc(profiles, func(p config.KubeSchedulerProfile) bool { return p.SchedulerName == handle.ProfileName() }) {
			return plain(ctx, args, handle)
		}
		indexed, err := gangindex.WithIndex(handle, podgroupv1alpha1.PodGroupLabel)
		if err != nil {
			return nil, err
		}
		return plain(ctx, args, indexed)
	}
}
