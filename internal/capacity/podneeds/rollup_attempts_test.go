package podneeds_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// attemptStory plays events. The pods web and web2 have one need, and the pod other has another.
type attemptStory struct {
	*testing.T
	*podneeds.Rollup
}

// node adds or changes a node. Each trait is a taint, or "gpu".
func (s attemptStory) node(name string, traits []string) {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	for _, trait := range traits {
		switch trait {
		case "gpu":
			n.Status.Allocatable = corev1.ResourceList{"example.com/gpu": resource.MustParse("1")}
		case "tolerated":
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeNotReady, Effect: corev1.TaintEffectNoExecute})
		default:
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: trait, Effect: corev1.TaintEffectNoSchedule})
		}
	}
	s.UpsertNode(n)
}

func (s attemptStory) pod(name, reason, message string) {
	requests := corev1.ResourceList{"example.com/gpu": resource.MustParse("1")}
	if name == "other" {
		requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1")}
	}
	meta := metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name)}
	pod := &corev1.Pod{ObjectMeta: meta}
	pod.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute,
		TolerationSeconds: new(int64(300))}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: reason, Message: message}}
	meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: name, UID: pod.UID}}
	request := &fleetv1alpha1.CapacityRequest{ObjectMeta: meta}
	request.Spec.Resources.Requests = fleetv1alpha1.ResourceList(requests)
	if err := s.UpsertPod(pod); err != nil {
		s.Fatal(err)
	}
	if err := s.UpsertRequest(request); err != nil {
		s.Fatal(err)
	}
}

func (s attemptStory) play(event string) {
	words := strings.Fields(event)
	name := words[1]
	switch words[0] {
	case "node":
		s.node(name, words[2:])
	case "remove":
		s.DeleteNode(name)
	case "error":
		s.pod(name, corev1.PodReasonSchedulerError, "Binding rejected: too many requests")
	case "says":
		s.pod(name, corev1.PodReasonUnschedulable, strings.Join(words[2:], " "))
	case "fails":
		s.pod(name, corev1.PodReasonUnschedulable, fmt.Sprintf("0/%s nodes are available: %s. preemption: 9 node(s) had untolerated taint(s).",
			words[2], cmp.Or(strings.Join(words[3:], " "), words[2]+" Insufficient cpu")))
	}
}

// describe returns the untried nodes of web.
func (s attemptStory) describe() string {
	attempts := s.Attempts(func(node string) string { return strings.TrimPrefix(node, "static") })
	need, _ := s.NeedOf(types.NamespacedName{Namespace: "shop", Name: "web"})
	last, known := attempts.Needs[need]
	if !known {
		return "unknown"
	}
	untried := slices.Sorted(slices.Values(attempts.Machines[:last.Untried]))
	if last.Outdated {
		untried = append(untried, "outdated")
	}
	return strings.Join(untried, " ")
}

func TestAnAttemptHasSeenTheNodesThatWereUsableBeforeIt(t *testing.T) {
	const start = "node old; fails web 1; fails web2 1; fails other 1; "
	for name, test := range map[string]struct{ events, want string }{
		"nodes are added":                     {"node a; node static; node b", "a b outdated"},
		"one of its pods has failed there":    {"node a; fails web2 2", ""},
		"it has failed on the first":          {"node a; fails web 2; node b", "b outdated"},
		"only another need has failed there":  {"node a; fails other 2", "a outdated"},
		"a binding has failed":                {"node a; fails web 2; error web2", "unknown"},
		"the error is over":                   {"node a; error web2; fails web2 2", ""},
		"the error is that of another need":   {"node a; fails web 2; error other", ""},
		"the scheduler's cache was behind":    {"node a; node b; fails web 2", "b outdated"},
		"the manager's cache was behind":      {"fails web 2; node a; node b", "b outdated"},
		"another node is removed meanwhile":   {"node a; remove old", "a"},
		"it has failed on a startup taint":    {"node a starting; fails web 2 1 node(s) had untolerated taint(s); node a", "a outdated"},
		"a later node is for other pods":      {"node a; node b dedicated", "a b outdated"},
		"only a node for other pods is added": {"node a dedicated", ""},
		"a tolerated taint ends":              {"node a tolerated; fails web 2; node a", ""},
		"its device has come later":           {"node a; fails web 2; node a gpu", "a"},
		"the pod changes, but no message":     {"node a; fails web 2; node a gpu; fails web 2", "a"},
		"it has failed with the device":       {"node a; fails web 2; node a gpu; fails web 2 2 Too many pods", ""},
		"a message without a count is older":  {"says web no room; says web2 no room; node a", "a"},
		"a message without a count is newer":  {"node a; says web no room", ""},
		"a plugin has skipped a booting node": {"node a starting; fails web 2 2 node(s) didn't satisfy plugin(s) [Racks]; node a", "a"},
		"a plugin has rejected all nodes":     {"node a starting; fails web 2 the quota is used up; node a", "a"},
		"the cluster had no nodes":            {"remove old; says web no nodes available to schedule pods; error web2; says web2 none; node a", "a outdated"},
	} {
		t.Run(name, func(t *testing.T) {
			s := attemptStory{T: t, Rollup: podneeds.NewRollup()}
			for event := range strings.SplitSeq(start+test.events, ";") {
				before := s.describe()
				version := s.Version()
				s.play(event)
				if s.describe() != before && s.Version() == version {
					t.Errorf("%s changes the attempts, but not the version", event)
				}
			}
			if got := s.describe(); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
