package uninstall

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/blobstore/kubeblob"
)

// findDependents goes on after an error, and returns all that it has found.
func (h *Hook) findDependents(ctx context.Context) (*dependents, error) {
	found := &dependents{}
	if h.KueueOnly {
		return found, h.findQueues(ctx, found)
	}
	err := errors.Join(h.findMachines(ctx, found), h.findPods(ctx, found), h.findWatchGroups(ctx, found), h.findQueues(ctx, found))
	return found, err
}

// readConfig reads the configuration of a component, and reports whether the release has that component. It does not validate the
// configuration, as a release that has never started has to be uninstalled, too.
func (h *Hook) readConfig(ctx context.Context, component string, config any) (installed bool, err error) {
	var files corev1.ConfigMap
	key := client.ObjectKey{Namespace: h.Namespace, Name: component + "-config"}
	if err := h.Client.Get(ctx, key, &files); err != nil {
		return false, client.IgnoreNotFound(fmt.Errorf("reading ConfigMap %s: %w", key, err))
	}
	file := strings.TrimPrefix(component, "drover-") + ".yaml"
	if err := yaml.Unmarshal([]byte(files.Data[file]), config); err != nil {
		return false, fmt.Errorf("reading %s in ConfigMap %s: %w", file, key, err)
	}
	return true, nil
}

func (h *Hook) findMachines(ctx context.Context, found *dependents) error {
	var nodes corev1.NodeList
	if err := h.Client.List(ctx, &nodes); err != nil {
		return fmt.Errorf("listing nodes: %w", err)
	}
	found.nodes = strandedNodes(nodes.Items)

	var config configv1alpha1.AutoscalerConfiguration
	if installed, err := h.readConfig(ctx, autoscalerName, &config); err != nil || !installed {
		return err
	}
	if config.Provider.KWOK != nil {
		return nil
	}
	state, err := url.Parse(config.State)
	if err != nil || state.Scheme != kubeblob.Scheme {
		found.unchecked = otherPlaces(&config.Provider) // the Job has neither the autoscaler's volume nor its cloud identity
		return nil
	}
	state.RawQuery = url.Values{"kubeconfig": {h.Kubeconfig}}.Encode()
	machines, err := readMachines(ctx, state.String())
	found.machines = strandedMachines(machines, &config.Provider, nodes.Items)
	return err
}

// readMachines writes nothing, so the autoscaler goes on.
func readMachines(ctx context.Context, address string) ([]store.Machine, error) {
	state, err := store.OpenMaintenance(ctx, address)
	if err != nil {
		return nil, err
	}
	defer state.Close()
	return state.Machines(ctx)
}

// findPods finds nothing unless the chart chooses the scheduler of pods. Otherwise their users have named it.
func (h *Hook) findPods(ctx context.Context, found *dependents) error {
	if !h.DefaultScheduler {
		return nil
	}
	var pods corev1.PodList
	unbound := client.MatchingFields{"spec.schedulerName": schedulerName, "spec.nodeName": "", "status.phase": string(corev1.PodPending)}
	if err := h.Client.List(ctx, &pods, unbound); err != nil {
		return fmt.Errorf("listing the pending pods of %s: %w", schedulerName, err)
	}
	for i := range pods.Items {
		if pod := &pods.Items[i]; pod.DeletionTimestamp == nil {
			found.pods = append(found.pods, pod.Namespace+"/"+pod.Name)
		}
	}
	return nil
}

func (h *Hook) findWatchGroups(ctx context.Context, found *dependents) error {
	if installed, err := h.readConfig(ctx, coordinatorName, &configv1alpha1.CoordinatorConfiguration{}); err != nil || !installed {
		return err
	}
	var groups lbv1alpha1.WatchGroupList
	if err := h.Client.List(ctx, &groups); ignoreAbsentKind(err) != nil {
		return fmt.Errorf("listing WatchGroups: %w", err)
	}
	found.watchGroups = usersGroups(groups.Items, h.Namespace)
	return nil
}

func (h *Hook) findQueues(ctx context.Context, found *dependents) error {
	var config configv1alpha1.ManagerConfiguration
	if installed, err := h.readConfig(ctx, managerName, &config); err != nil || !installed {
		return err
	}
	objects, err := h.listKueue(ctx)
	if err != nil && config.Kueue.Enabled { // otherwise a broken Kueue does not concern Drover
		return err
	}
	found.queues = objects.blockedQueues(config.Kueue.Dispatcher.Enabled)
	return nil
}
