package playground

import (
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/localconfig"
	"github.com/drover-sh/drover/internal/harness/process"
)

// object is a part of a configuration file.
type object = map[string]any

// clusterPrograms returns the programs that each cluster has: the manager and the schedulers.
func (p *Playground) clusterPrograms() ([]*program, error) {
	manager, managerErr := p.manager()
	scheduler, schedulerErr := p.scheduler()
	if err := errors.Join(managerErr, schedulerErr); err != nil {
		return nil, err
	}
	p.metrics = manager.Metrics
	programs := []*program{localProgram("drover-manager", manager), localProgram("drover-scheduler", scheduler)}
	if !p.KubeScheduler {
		return programs, nil
	}
	config, err := localconfig.KubeScheduler(p.kubeSchedulerKubeconfig)
	if err != nil {
		return nil, err
	}
	kubeScheduler := localProgram("kube-scheduler", config)
	kubeScheduler.Path, err = controlplane.Binary("kube-scheduler")
	return append(programs, kubeScheduler), err
}

func localProgram(name string, local *localconfig.Program) *program {
	return &program{Spec: process.Spec{Name: name, Path: name, Args: local.Flags}, config: local.Config, ready: local.Ready}
}

// manager returns the chart's manager, with the values that the options stand for.
func (p *Playground) manager() (*localconfig.Program, error) {
	const secret = "drover-manager-tls"
	manager, err := localconfig.Manager(p.managerKubeconfig, localconfig.Connection{
		ClusterID: p.cluster, Address: p.service.address,
		TLS: configv1alpha1.ClientTLS{
			CAFile: p.certificate(secret, "ca.crt"), CertFile: p.certificate(secret, "tls.crt"), KeyFile: p.certificate(secret, "tls.key"),
		},
	})
	if err != nil {
		return nil, err
	}
	switch {
	case p.OwnPodsOnly:
		err = manager.Set("nominations.schedulerNames", []string{})
	case !p.KubeScheduler || p.nodePools:
		err = manager.Set("backstop.schedulerNames", []string{}) // all schedulers
	}
	return manager, errors.Join(err, manager.Set("kueue.enabled", p.Kueue))
}

// scheduler returns the chart's scheduler. Without a kube-scheduler it has a second profile, so that a user's manifests run unchanged.
func (p *Playground) scheduler() (*localconfig.Program, error) {
	scheduler, err := localconfig.SchedulerWithWebhook(p.Kubeconfig, p.certificate("drover-scheduler-tls", ""))
	if err != nil || p.KubeScheduler {
		return scheduler, err
	}
	profiles, _ := scheduler.Config["profiles"].([]any)
	if len(profiles) == 0 {
		return nil, fmt.Errorf("the chart's scheduler.yaml: profiles %v: must be a list with a profile", scheduler.Config["profiles"])
	}
	// UntriedFirst only matters after a change of the leader. Without it, the file can have a profile with kube-scheduler's defaults.
	first, _ := profiles[0].(object)
	unstructured.RemoveNestedField(first, "plugins", "queueSort")
	// The manager's back-stop writes the requests for these pods, as in a real cluster.
	second, _ := withoutPlugin(runtime.DeepCopyJSONValue(first), "CapacityRequest").(object)
	second["schedulerName"] = corev1.DefaultSchedulerName
	return scheduler, scheduler.Set("profiles", append(profiles, second))
}

// withoutPlugin removes a plugin from all lists in a part of a profile: from the extension points, and from pluginConfig.
func withoutPlugin(part any, plugin string) any {
	switch part := part.(type) {
	case object:
		for field, value := range part {
			part[field] = withoutPlugin(value, plugin)
		}
	case []any:
		return slices.DeleteFunc(part, func(item any) bool {
			entry, _ := item.(object)
			return entry["name"] == plugin
		})
	}
	return part
}
