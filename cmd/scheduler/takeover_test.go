package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// The node has room for six of the pods that fit. The leader binds three of them, and stops while it creates requests
// for the pods that do not fit.
func TestStandbyTakesOver(t *testing.T) {
	for _, test := range []struct {
		name string
		end  func(t *testing.T, leader *process)
	}{
		{"the leader is killed", func(t *testing.T, leader *process) {
			if err := leader.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			<-leader.done
		}},
		{"the leader is stopped", func(t *testing.T, leader *process) { leader.stop(t) }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, ns := newClient(t)
			ensureSystemNamespace(t, c)
			addNode(t, c, "node-of-"+ns, "6")
			config := configFile(t, chartConfig, "leaderElect: false", "leaderElect: true", "resourceName: drover-scheduler", "resourceName: "+ns)
			leader := startScheduler(t, config, "--v=3")
			defer leader.cmd.Process.Kill() // if the test fails before the leader has stopped
			leads(t, c, leader, ns)
			standby := startScheduler(t, config, "--v=3")
			defer standby.stop(t)
			eventually(t, standby, "the standby waits for the Lease", func(context.Context) (bool, error) {
				return strings.Contains(standby.out.String(), "Attempting to acquire leader lease"), nil
			})

			createPods(t, c, ns, "early", 3, "1")
			eventually(t, leader, "the leader binds the pods that fit", func(ctx context.Context) (bool, error) {
				n, err := countBound(ctx, c, ns)
				return n == 3, err
			})
			createPods(t, c, ns, "early-large", 5, "16")
			test.end(t, leader)
			createPods(t, c, ns, "late-large", 5, "16")
			createPods(t, c, ns, "late", 4, "1")

			eventually(t, standby, "the node is full, and each other pod has a request", func(ctx context.Context) (bool, error) {
				n, err := countBound(ctx, c, ns)
				if err != nil || n != 6 {
					return false, err
				}
				requested, err := requests(ctx, c, ns)
				return len(requested) == 11, err
			})
			var requests fleetv1alpha1.CapacityRequestList
			if err := c.List(t.Context(), &requests, client.InNamespace(ns)); err != nil {
				t.Fatal(err)
			}
			pods := map[types.UID]int{}
			for _, request := range requests.Items {
				pods[request.OwnerReferences[0].UID]++
				if pods[request.OwnerReferences[0].UID] > 1 {
					t.Errorf("pod %s has two requests", request.OwnerReferences[0].Name)
				}
			}
			attempts := map[string]int{}
			for _, match := range regexp.MustCompile(`"Attempting to bind pod to node" pod="`+ns+`/([^"]+)"`).
				FindAllStringSubmatch(leader.out.String()+standby.out.String(), -1) {
				attempts[match[1]]++
			}
			if len(attempts) != 6 {
				t.Errorf("the replicas have tried to bind %v, want 6 pods", attempts)
			}
			for pod, n := range attempts {
				if n != 1 {
					t.Errorf("the replicas have tried to bind %s %d times", pod, n)
				}
			}
		})
	}
}

// leads waits until a scheduler has the Lease.
func leads(t *testing.T, c client.Client, p *process, lease string) {
	t.Helper()
	eventually(t, p, "the scheduler leads", func(ctx context.Context) (bool, error) {
		var l coordinationv1.Lease
		err := c.Get(ctx, client.ObjectKey{Namespace: fleetv1alpha1.SystemNamespace, Name: lease}, &l)
		return err == nil && l.Spec.HolderIdentity != nil, client.IgnoreNotFound(err)
	})
}

func createPods(t *testing.T, c client.Client, ns, prefix string, n int, cpu string) {
	t.Helper()
	for i := range n {
		create(t, c, pod(ns, fmt.Sprint(prefix, "-", i), cpu))
	}
}

func countBound(ctx context.Context, c client.Client, ns string) (n int, err error) {
	var list corev1.PodList
	err = c.List(ctx, &list, client.InNamespace(ns))
	for _, p := range list.Items {
		if p.Spec.NodeName != "" {
			n++
		}
	}
	return n, err
}
