//go:build !kubernetes1.37

package app

import (
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	pluginsconfig "sigs.k8s.io/scheduler-plugins/apis/config"
	pluginsconfigv1 "sigs.k8s.io/scheduler-plugins/apis/config/v1"
	"sigs.k8s.io/scheduler-plugins/pkg/coscheduling"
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
