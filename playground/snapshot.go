package playground

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Snapshot is the state of one or more clusters at one moment.
type Snapshot struct {
	Pods      []corev1.Pod                    // of the story, without those of DaemonSets
	Requests  []fleetv1alpha1.CapacityRequest // of the story
	Workloads []kueue.Workload                // of the story
	Nodes     []corev1.Node                   // launched by Drover
	Upcoming  []fleetv1alpha1.UpcomingNode
	Available []fleetv1alpha1.AvailableCapacity
	RollUp    rollUp // of the last cluster
}

// read adds the objects of the cluster to w.
func (p *Playground) read(ctx context.Context, namespace string, w *Snapshot) error {
	var pods corev1.PodList
	var requests fleetv1alpha1.CapacityRequestList
	var workloads kueue.WorkloadList
	var nodes corev1.NodeList
	var upcoming fleetv1alpha1.UpcomingNodeList
	var available fleetv1alpha1.AvailableCapacityList
	in := client.InNamespace(namespace)
	err := errors.Join(
		p.client.List(ctx, &pods, in), p.client.List(ctx, &requests, in), p.client.List(ctx, &nodes, client.HasLabels{fleetv1alpha1.LabelProvisioned}),
		p.client.List(ctx, &upcoming), p.client.List(ctx, &available))
	if p.Kueue {
		err = errors.Join(err, p.client.List(ctx, &workloads, in))
	}
	if err != nil {
		return err
	}
	w.Pods = append(w.Pods, slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return podneeds.IsDaemonPod(&pod) })...)
	w.Requests = append(w.Requests, requests.Items...)
	w.Workloads = append(w.Workloads, workloads.Items...)
	w.Nodes = append(w.Nodes, nodes.Items...)
	w.Upcoming = append(w.Upcoming, upcoming.Items...)
	w.Available = append(w.Available, available.Items...)
	w.RollUp, err = readRollUp(ctx, p.metrics)
	return err
}

// launches counts the upcoming nodes without the failed ones, which stay for minutes.
func (w *Snapshot) launches() (n int) {
	for _, u := range w.Upcoming {
		if u.Status.Phase != fleetv1alpha1.UpcomingNodeFailed {
			n++
		}
	}
	return n
}

// Running counts the running pods.
func (w *Snapshot) Running() (n int) {
	for _, pod := range w.Pods {
		if pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil {
			n++
		}
	}
	return n
}

// Requested counts the pods that have a node or an acknowledged request.
func (w *Snapshot) Requested() (n int) {
	acknowledged := map[string]bool{}
	for _, r := range w.Requests {
		for _, owner := range r.OwnerReferences {
			acknowledged[owner.Name] = r.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged
		}
	}
	for _, pod := range w.Pods {
		if pod.Spec.NodeName != "" || acknowledged[pod.Name] {
			n++
		}
	}
	return n
}

// Ready counts the launched nodes with the condition Ready.
func (w *Snapshot) Ready() (n int) {
	for _, node := range w.Nodes {
		if conditions.NodeReady(&node) != nil {
			n++
		}
	}
	return n
}

// NodesBy counts the launched nodes by the value of a label: "40 in a, 24 in b".
func (w *Snapshot) NodesBy(label string) string {
	counts := map[string]int{}
	for _, node := range w.Nodes {
		counts[node.Labels[label]]++
	}
	var parts []string
	for value, n := range counts {
		parts = append(parts, fmt.Sprintf("%d in %s", n, value))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// Admitted counts the workloads that Kueue has admitted.
func (w *Snapshot) Admitted() (n int) {
	for _, wl := range w.Workloads {
		if apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) {
			n++
		}
	}
	return n
}

func (w *Snapshot) String() string {
	return fmt.Sprintf("%d of %d pods running, %d requests, %d of %d nodes ready, %d upcoming", w.Running(), len(w.Pods),
		len(w.Requests), w.Ready(), len(w.Nodes), len(w.Upcoming))
}

// rollUp contains the manager's metrics of the last roll-up.
type rollUp struct{ rows, bytes int }

func readRollUp(ctx context.Context, url string) (rollUp, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return rollUp{}, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return rollUp{}, err
	}
	defer resp.Body.Close()
	return parseRollUp(resp.Body)
}

func parseRollUp(r io.Reader) (found rollUp, err error) {
	wanted := map[string]*int{"drover_rollup_rows": &found.rows, "drover_rollup_bytes": &found.bytes}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), " ")
		if target := wanted[name]; target != nil {
			number, err := strconv.ParseFloat(value, 64)
			if err != nil {
				return rollUp{}, fmt.Errorf("metric %s: %w", name, err)
			}
			*target = int(number)
		}
	}
	return found, lines.Err()
}
