package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const chartConfig = "manifests/chart/config/scheduler.yaml"

// createUpcomingNode creates an UpcomingNode for count pods like this one, and waits until the scheduler has it.
func createUpcomingNode(t *testing.T, p *process, c client.Client, machine string, like *corev1.Pod, count int32) *fleetv1alpha1.UpcomingNode {
	t.Helper()
	un := upcomingNode(machine, like, count)
	create(t, c, un)
	t.Cleanup(func() {
		if err := client.IgnoreNotFound(c.Delete(context.Background(), un)); err != nil {
			t.Error(err)
		}
	})
	waitForPlan(t, p, machine)
	return un
}

func upcomingNode(machine string, like *corev1.Pod, count int32) *fleetv1alpha1.UpcomingNode {
	return &fleetv1alpha1.UpcomingNode{
		ObjectMeta: metav1.ObjectMeta{Namespace: fleetv1alpha1.SystemNamespace, Name: machine},
		Spec:       fleetv1alpha1.UpcomingNodeSpec{Plan: map[string]int32{podneeds.ProfileOfPod(like).ID(): count}},
	}
}

func waitForPlan(t *testing.T, p *process, machine string) {
	t.Helper()
	eventually(t, p, "the scheduler has the plan of "+machine, func(context.Context) (bool, error) {
		return strings.Contains(p.out.String(), `upcomingNode="`+fleetv1alpha1.SystemNamespace+"/"+machine+`"`), nil
	})
}

func registerNode(t *testing.T, c client.Client, machine, cpu string) {
	t.Helper()
	node := newNode(machine, cpu, map[string]string{fleetv1alpha1.LabelProvisioned: machine})
	create(t, c, node)
	t.Cleanup(func() {
		if err := c.Delete(context.Background(), node); err != nil {
			t.Error(err)
		}
	})
}

// waitForNodes waits until the pods are bound to these nodes. "" means that the pod is unschedulable.
func waitForNodes(t *testing.T, p *process, c client.Client, ns string, want map[string]string) {
	t.Helper()
	eventually(t, p, fmt.Sprint("pods are on ", want), func(ctx context.Context) (bool, error) {
		for name, node := range want {
			var pod corev1.Pod
			if err := c.Get(ctx, client.ObjectKey{Namespace: ns, Name: name}, &pod); err != nil {
				return false, err
			}
			if pod.Spec.NodeName != node || (node == "" && len(pod.Status.Conditions) == 0) {
				return false, fmt.Errorf("%s is on %q", name, pod.Spec.NodeName)
			}
		}
		return true, nil
	})
}

func TestPodsAreBoundToTheirPlannedNodes(t *testing.T) {
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	p := startScheduler(t, configFile(t, chartConfig))
	defer p.stop(t)
	addNode(t, c, "static", "1")

	for i := range 4 {
		create(t, c, pod(ns, fmt.Sprint("small-", i), "2"))
	}
	create(t, c, pod(ns, "large", "8"))
	waitForNodes(t, p, c, ns, map[string]string{"small-0": "", "small-1": "", "small-2": "", "small-3": "", "large": ""})
	createUpcomingNode(t, p, c, "for-large", pod(ns, "large", "8"), 1)
	createUpcomingNode(t, p, c, "for-small", pod(ns, "small", "2"), 4)
	registerNode(t, c, "for-large", "8")
	waitForNodes(t, p, c, ns, map[string]string{"small-0": "", "small-1": "", "small-2": "", "small-3": "", "large": "for-large"})
	registerNode(t, c, "for-small", "8")
	waitForNodes(t, p, c, ns, map[string]string{
		"small-0": "for-small", "small-1": "for-small", "small-2": "for-small", "small-3": "for-small", "large": "for-large",
	})
}

// reserveNode creates a node that is reserved for a pod of another scheduler, which does not run, and a pending pod that is small enough for it.
func reserveNode(t *testing.T, p *process, c client.Client, ns string) *fleetv1alpha1.UpcomingNode {
	t.Helper()
	elsewhere := pod(ns, "elsewhere", "8")
	elsewhere.Spec.SchedulerName = "another"
	create(t, c, elsewhere)
	un := createUpcomingNode(t, p, c, "kept-"+ns, elsewhere, 1)
	registerNode(t, c, un.Name, "8")
	create(t, c, pod(ns, "small", "2"))
	waitForNodes(t, p, c, ns, map[string]string{"small": ""})
	return un
}

func TestPodsAreRetriedWhenAReservationEnds(t *testing.T) {
	c, _ := newClient(t)
	ensureSystemNamespace(t, c)
	p := startScheduler(t, configFile(t, chartConfig))
	defer p.stop(t)
	for _, test := range []struct {
		name string
		end  func(t *testing.T, ns string, un *fleetv1alpha1.UpcomingNode)
	}{
		{"the machine fails", func(t *testing.T, _ string, un *fleetv1alpha1.UpcomingNode) {
			un.Status.Phase = fleetv1alpha1.UpcomingNodeFailed
			if err := c.Status().Update(t.Context(), un); err != nil {
				t.Fatal(err)
			}
		}},
		{"the plan changes", func(t *testing.T, _ string, un *fleetv1alpha1.UpcomingNode) {
			un.Spec.Plan = nil
			if err := c.Update(t.Context(), un); err != nil {
				t.Fatal(err)
			}
		}},
		{"its pods are deleted", func(t *testing.T, ns string, _ *fleetv1alpha1.UpcomingNode) {
			if err := c.Delete(t.Context(), pod(ns, "elsewhere", "8"), client.GracePeriodSeconds(0)); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, ns := newClient(t)
			un := reserveNode(t, p, c, ns)
			test.end(t, ns, un)
			waitForNodes(t, p, c, ns, map[string]string{"small": un.Name})
		})
	}
}

func TestPodsAreRetriedWhenAReservationExpires(t *testing.T) {
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	p := startScheduler(t, configFile(t, chartConfig, "reservationTime: 1m", "reservationTime: 5s"))
	defer p.stop(t)
	un := reserveNode(t, p, c, ns)
	waitForNodes(t, p, c, ns, map[string]string{"small": un.Name})
}

func TestHigherPriorityIgnoresReservations(t *testing.T) {
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: ns}, Value: 1000}
	create(t, c, class)
	p := startScheduler(t, configFile(t, chartConfig))
	defer p.stop(t)
	un := reserveNode(t, p, c, ns)
	high := pod(ns, "high", "8")
	high.Spec.PriorityClassName = class.Name
	create(t, c, high)
	waitForNodes(t, p, c, ns, map[string]string{"high": un.Name, "small": ""})
}

// The pod is unschedulable only because of the reservation. No other plugin requeues it when the preempted pod is deleted.
func TestPreemptionOnAReservedNode(t *testing.T) {
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: ns}, Value: -10}
	create(t, c, class)
	p := startScheduler(t, configFile(t, chartConfig))
	defer p.stop(t)
	elsewhere := pod(ns, "elsewhere", "6")
	elsewhere.Spec.SchedulerName = "another"
	create(t, c, elsewhere)
	un := createUpcomingNode(t, p, c, "kept-"+ns, elsewhere, 1)
	registerNode(t, c, un.Name, "8")
	low := pod(ns, "low", "2")
	low.Spec.PriorityClassName = class.Name
	create(t, c, low)
	waitForNodes(t, p, c, ns, map[string]string{"low": un.Name})
	create(t, c, pod(ns, "small", "2"))
	waitForNodes(t, p, c, ns, map[string]string{"small": un.Name})
}

func TestSchedulerRestartsBeforeNodesRegister(t *testing.T) {
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	config := configFile(t, chartConfig)
	p := startScheduler(t, config)
	for i := range 4 {
		create(t, c, pod(ns, fmt.Sprint("small-", i), "2"))
	}
	create(t, c, pod(ns, "large", "8"))
	createUpcomingNode(t, p, c, "large-"+ns, pod(ns, "large", "8"), 1)
	createUpcomingNode(t, p, c, "small-"+ns, pod(ns, "small", "2"), 4)
	waitForNodes(t, p, c, ns, map[string]string{"small-3": "", "large": ""})
	p.stop(t)
	p = startScheduler(t, config)
	defer p.stop(t)
	waitForPlan(t, p, "small-"+ns)
	waitForPlan(t, p, "large-"+ns)
	registerNode(t, c, "small-"+ns, "8")
	registerNode(t, c, "large-"+ns, "8")
	want := map[string]string{"large": "large-" + ns}
	for i := range 4 {
		want[fmt.Sprint("small-", i)] = "small-" + ns
	}
	waitForNodes(t, p, c, ns, want)
}

// If the scheduler cannot read UpcomingNodes, it ignores reservations.
func TestSchedulerWithoutPlans(t *testing.T) {
	c, ns := newClient(t)
	ensureSystemNamespace(t, c)
	stock, err := plane.KubeconfigForUser("system:kube-scheduler")
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := pod(ns, "elsewhere", "8")
	elsewhere.Spec.SchedulerName = "another"
	create(t, c, elsewhere)
	for _, test := range []struct {
		name    string
		prepare func(t *testing.T) (config string)
	}{
		{"no rights", func(t *testing.T) string {
			return configFile(t, chartConfig, plane.Kubeconfig(), stock)
		}},
		{"no CustomResourceDefinition", func(t *testing.T) string {
			crd := &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: "upcomingnodes.fleet.lucy.sh"}}
			if err := c.Delete(t.Context(), crd); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				poll(t, "the resource exists again", func(context.Context) (bool, error) {
					_, err := envtest.InstallCRDs(plane.Config(), envtest.CRDInstallOptions{
						Paths: []string{filepath.Join("..", "..", "manifests", "chart", "crd")}, ErrorIfPathMissing: true,
					})
					return err == nil, err
				})
			})
			return configFile(t, chartConfig)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, ns := newClient(t)
			machine := "m-" + ns
			create(t, c, upcomingNode(machine, elsewhere, 1))
			config := test.prepare(t)
			registerNode(t, c, machine, "8")
			p := startScheduler(t, config)
			defer p.stop(t)
			create(t, c, pod(ns, "small", "2"))
			waitForNodes(t, p, c, ns, map[string]string{"small": machine})
		})
	}
}

func ensureSystemNamespace(t *testing.T, c client.Client) {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fleetv1alpha1.SystemNamespace}}
	if err := client.IgnoreAlreadyExists(c.Create(t.Context(), ns)); err != nil {
		t.Fatal(err)
	}
}
