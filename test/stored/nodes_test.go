package stored

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/kwok"
)

// createNodes creates the two Nodes that the provider kwok of a release has made.
func (c *cluster) createNodes(t *testing.T, release string) (nodes []*corev1.Node) {
	data, err := os.ReadFile(filepath.Join("testdata", release, "nodes.json"))
	must(t, err)
	must(t, json.Unmarshal(data, &nodes))
	for _, n := range nodes {
		must(t, c.Create(t.Context(), n))
		t.Cleanup(func() { must(t, client.IgnoreNotFound(c.Delete(context.Background(), n))) })
	}
	return nodes
}

// The provider lists the Nodes of a release, so that they are not launched again, and it can terminate them.
func (c *cluster) nodesRemainMachines(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			nodes := c.createNodes(t, release)
			p, err := kwok.New(kwok.Options{OfferingsFile: filepath.Join("testdata", release, "config", "offerings.yaml"),
				Clusters: map[string]kubernetes.Interface{"east": c.clientset}, Clock: clock.RealClock{}, Log: logr.Discard()})
			must(t, err)
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- p.Run(ctx, func(provider.Event) {}) }()
			defer func() { stop(); <-ended }()
			listed := func(want ...*corev1.Node) {
				t.Helper()
				eventually(t, func() error {
					list, err := p.List(ctx, "east")
					if err != nil {
						return err
					}
					if len(list) != len(want) {
						return fmt.Errorf("listed %+v, want %d machines", list, len(want))
					}
					for i, m := range list {
						if m.ID != want[i].Name || !m.Launched || m.ProviderID != want[i].Spec.ProviderID || m.Offering == "" || m.Domain == "" {
							return fmt.Errorf("listed %+v for node %s", m, want[i].Name)
						}
					}
					return nil
				})
			}
			listed(nodes...)

			// An operator may have added today's label, with any value.
			if _, has := nodes[1].Labels[fleetv1alpha1.LabelProvisioned]; !has {
				nodes[1].Labels[fleetv1alpha1.LabelProvisioned] = "true"
				must(t, c.Update(ctx, nodes[1]))
			}
			must(t, p.Terminate(ctx, provider.Ref{Cluster: "east", ID: nodes[0].Name}))
			listed(nodes[1])
			if err := c.Get(ctx, client.ObjectKeyFromObject(nodes[0]), &corev1.Node{}); !apierrors.IsNotFound(err) {
				t.Errorf("the node of the terminated machine is not deleted: %v", err)
			}
			must(t, c.Delete(ctx, nodes[1]))
			listed()
		})
	}
}

// as returns a client with the chart's role and policy for a ServiceAccount.
func (c *cluster) as(t *testing.T, account string, files ...string) client.Client {
	for _, file := range files {
		for _, o := range objectsIn(t, filepath.Join(chart, file)) {
			if o.GetNamespace() == "" {
				must(t, c.Create(t.Context(), o))
			}
		}
	}
	config := rest.CopyConfig(c.config)
	config.Impersonate.UserName = "system:serviceaccount:fleet-system:" + account
	as, err := client.New(config, client.Options{Scheme: c.Scheme(), Mapper: c.RESTMapper(), DryRun: new(true)})
	must(t, err)
	return as
}

func (c *cluster) policiesAcceptTheNodes(t *testing.T) {
	autoscaler := c.as(t, "drover-autoscaler", "kwok/role.yaml", "autoscaler/role_bindings.yaml", "autoscaler/policy.yaml")
	manager := c.as(t, "drover-manager", "manager/role.yaml", "manager/role_bindings.yaml", "manager/policy.yaml")
	foreign := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "foreign"}}
	must(t, c.Create(t.Context(), foreign))
	var nodes []*corev1.Node
	for _, release := range releases {
		nodes = append(nodes, c.createNodes(t, release)...)
	}
	for policy, change := range map[string]func(*corev1.Node) error{
		"drover-autoscaler-nodes": func(n *corev1.Node) error { return autoscaler.Delete(t.Context(), n) },
		"drover-manager-nodes": func(n *corev1.Node) error {
			cordoned := n.DeepCopy()
			cordoned.Spec.Unschedulable = true
			return manager.Patch(t.Context(), cordoned, client.MergeFrom(n))
		},
	} {
		eventually(t, func() error {
			if err := change(foreign); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), policy) {
				return errors.Join(fmt.Errorf("policy %s does not protect other nodes", policy), err)
			}
			return nil
		})
		for _, n := range nodes {
			if err := change(n); err != nil {
				t.Errorf("node %s: %v", n.Name, err)
			}
		}
	}
}
