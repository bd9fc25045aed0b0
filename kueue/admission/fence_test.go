package admission

import (
	"context"
	"errors"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/fence"
)

// fenceServer answers the read of the fence with err. Its variable allNamespaces is absent if that is empty. Each namespace has the label.
type fenceServer struct {
	client.Reader
	err                  error
	allNamespaces, label string
}

func (s *fenceServer) Get(_ context.Context, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	o.SetLabels(map[string]string{"drover.sh/scheduler": s.label})
	if policy, is := o.(*admissionregistrationv1.MutatingAdmissionPolicy); is && s.allNamespaces != "" {
		policy.Spec.Variables = []admissionregistrationv1.Variable{{Name: "allNamespaces", Expression: s.allNamespaces}}
	}
	return s.err
}

var errNoFence = apierrors.NewNotFound(schema.GroupResource{}, "drover-karpenter-fence")

func scheduledBy(name string) func(*kueue.Workload) {
	return func(wl *kueue.Workload) { podSpec(wl).SchedulerName = name }
}

func optingOut(wl *kueue.Workload) {
	podSpec(wl).SchedulerName = ""
	wl.Spec.PodSets[0].Template.Labels = map[string]string{"drover.sh/scheduler": "false"}
}

func onProvisioned(operator corev1.NodeSelectorOperator) *corev1.Affinity {
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: fleetv1alpha1.LabelProvisioned, Operator: operator}},
		}},
	}}}
}

func TestPodsBehindTheFencePassWithoutAReservation(t *testing.T) {
	withAffinity := func(operator corev1.NodeSelectorOperator) func(*kueue.Workload) {
		return func(wl *kueue.Workload) { podSpec(wl).Affinity = onProvisioned(operator) }
	}
	for name, c := range map[string]struct {
		server fenceServer
		change func(*kueue.Workload)
		fenced bool
	}{
		"no scheduler is named":         {change: scheduledBy(""), fenced: true},
		"another scheduler":             {change: scheduledBy("volcano"), fenced: true},
		"a pod that the fence has seen": {change: withAffinity(corev1.NodeSelectorOpDoesNotExist), fenced: true},
		"Drover's scheduler":            {change: scheduledBy("drover-scheduler")},
		"a pod that asks for its nodes": {change: withAffinity(corev1.NodeSelectorOpExists)},
		"the cluster has no fence":      {change: scheduledBy(""), server: fenceServer{err: errNoFence}},

		"Drover's scheduler is the default":  {change: scheduledBy(""), server: fenceServer{allNamespaces: "true"}},
		"but not in this namespace":          {change: scheduledBy(""), server: fenceServer{allNamespaces: "true", label: "false"}, fenced: true},
		"nor with False for false":           {change: scheduledBy(""), server: fenceServer{allNamespaces: "true", label: "False"}, fenced: true},
		"but the pods opt out":               {change: optingOut, server: fenceServer{allNamespaces: "true"}, fenced: true},
		"but the pods name another":          {change: scheduledBy("volcano"), server: fenceServer{allNamespaces: "true"}, fenced: true},
		"it is the default in the namespace": {change: scheduledBy("default-scheduler"), server: fenceServer{allNamespaces: "false", label: "true"}},
		"it is the default in others":        {change: scheduledBy(""), server: fenceServer{allNamespaces: "false"}, fenced: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 2)
			l.fence = &fence.Reader{Live: &c.server, Cache: &c.server}
			l.submit(changed(reservedFor("w", 2, 0), c.change))
			l.admit("w")
			l.submit(changed(reservedFor("next", 2, 0), scheduledBy("drover-scheduler")))
			if !c.fenced {
				l.is("w", assess.ReasonCapacityPromised, 0, keepsQuota)
				l.is("next", assess.ReasonCapacityShort, 0, keepsQuota)
				return
			}
			l.is("w", "LeftToKarpenter", 0, keepsQuota)
			l.expect("w", kueue.CheckStateReady, "an admission policy keeps these pods off its nodes")
			l.is("next", assess.ReasonCapacityPromised, 0, keepsQuota)
		})
	}
}

func TestTheClassBooksNothingBehindTheFence(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2, changed(reservedFor("w", 2, 0), ofClass))
	server := &fenceServer{}
	l.fence = &fence.Reader{Live: server}
	for _, step := range []struct {
		answer error
		fenced bool
	}{{fenced: true}, {answer: errors.New("the API server is busy"), fenced: true}, {answer: errNoFence}} {
		server.err = step.answer
		l.clock.SetTime(l.clock.Now().Add(time.Minute))
		if verdict := l.ask("w")["w"]; (verdict.Unserved != "") != step.fenced {
			t.Errorf("after the answer %v, the turn is %+v", step.answer, verdict)
		}
	}
}
