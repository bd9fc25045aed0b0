package podneeds

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func pendingAgent(namespace string) *corev1.Pod {
	return builders.Pod(namespace, "agent").Daemon("agent").Requests("cpu", "2").ForNode("n0").Unschedulable(noCPU).Obj()
}

func TestADaemonSetMovesThePodsOfOtherNamespacesOnlyIfItIsTrusted(t *testing.T) {
	type change = func(*Rollup)
	add := func(pod *corev1.Pod, edits ...func(*corev1.Pod)) change {
		for _, edit := range edits {
			edit(pod)
		}
		return func(r *Rollup) {
			if err := r.UpsertPod(pod); err != nil {
				t.Error(err)
			}
		}
	}
	web := func(namespace string) *corev1.Pod { return builders.Pod(namespace, "web").Node("n0").Obj() }
	label := func(namespace, value string) change {
		labels := map[string]string{fleetv1alpha1.LabelTrustedDaemonSets: value}
		return func(r *Rollup) {
			r.UpsertNamespace(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace, Labels: labels}})
		}
	}
	priority := func(class string, value *int32) change {
		return add(pendingAgent("tenant"), func(p *corev1.Pod) {
			p.Spec.PriorityClassName = class
			p.Spec.Priority = value
		})
	}
	terminating := func(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{} }
	released := func(p *corev1.Pod) { p.Annotations = map[string]string{fleetv1alpha1.AnnotationReleased: "web"} }
	deleteWeb := func(r *Rollup) { r.DeletePod(types.NamespacedName{Namespace: "shop", Name: "web"}) }
	shop := add(web("shop"))
	for name, tc := range map[string]struct {
		namespace string
		changes   []change
		wantKept  bool
	}{
		"its own pod":                     {"tenant", []change{add(web("tenant"))}, false},
		"another namespace's pod":         {"tenant", []change{shop}, true},
		"pods of both":                    {"tenant", []change{add(web("tenant")), shop}, true},
		"the other pod is released":       {"tenant", []change{add(web("shop"), released)}, true},
		"the released pod is deleted":     {"tenant", []change{add(web("shop"), released), deleteWeb}, false},
		"the other pod is terminating":    {"tenant", []change{shop, add(web("shop"), terminating)}, false},
		"the other pod is of a DaemonSet": {"tenant", []change{add(builders.Pod("shop", "logs").Daemon("logs").Node("n0").Obj())}, false},
		"kube-system":                     {"kube-system", []change{shop}, false},
		"a system class":                  {"tenant", []change{shop, priority("system-node-critical", nil)}, false},
		"the value of a system class":     {"tenant", []change{shop, priority("", new(int32(2_000_000_000)))}, false},
		"the highest other class":         {"tenant", []change{shop, priority("high", new(int32(1_000_000_000)))}, true},
		"the label":                       {"tenant", []change{shop, label("tenant", "true")}, false},
		"the label is changed":            {"tenant", []change{shop, label("tenant", "true"), label("tenant", "false")}, true},
		"the other namespace's label":     {"tenant", []change{shop, label("shop", "true")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewRollup()
			r.UpsertNode(builders.Node("n0").Machine("m0").Obj())
			ds := builders.DaemonSet(tc.namespace, "agent").Requests("cpu", "2").Obj()
			ds.Status.DesiredNumberScheduled = 1
			if err := r.UpsertDaemonSet(ds); err != nil {
				t.Fatal(err)
			}
			add(pendingAgent(tc.namespace))(r)
			pending := func() *PendingDaemon { return r.Snapshot().Daemons[0].Pending }
			for i, change := range tc.changes {
				before := pending()
				version := r.Version()
				change(r)
				if !slices.Equal(before.Kept, pending().Kept) && r.Version() == version {
					t.Errorf("change %d has changed the roll-up, but not its version", i)
				}
			}
			if got := pending(); !slices.Equal(got.AllMachines(), []string{"m0"}) || (len(got.Kept) > 0) != tc.wantKept {
				t.Errorf("the pod is pending on %v, and on the kept machines %v; want m0, kept: %t", got.Machines, got.Kept, tc.wantKept)
			}
		})
	}
}

func TestOnlyTheEventOfATenantsDaemonSetNamesTheLabel(t *testing.T) {
	for namespace, want := range map[string]bool{"tenant": true, "kube-system": false} {
		message := Classify(pendingAgent(namespace), Facts{Rejections: []Rejection{{Reason: "Insufficient cpu"}}}).Message
		if strings.Contains(message, "fleet.lucy.sh/trusted-daemonsets=true") != want {
			t.Errorf("in %s, the message is %q; want the label in it: %t", namespace, message, want)
		}
	}
}
