package fit_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestAPodFitsOnlyNodesThatDeclareItsFeatures(t *testing.T) {
	old := builders.Node("old").Declares("another").Obj()
	current := builders.Node("current").Declares("RestartAllContainersOnContainerExits").Obj()
	both := fit.Cluster{}.WithFeatures([]*corev1.Node{old, current})
	onlyOld := fit.Cluster{}.WithFeatures([]*corev1.Node{old})
	pod := builders.Pod("ns", "p").RestartsAllContainers().Obj()
	for _, test := range []struct {
		rule string
		node fit.Node
		pod  fit.Pod
		want string
	}{
		{"the node lacks the feature", both.Node(old, nil), both.Pod(pod), "do not declare a feature that it needs"},
		{"the node has it", both.Node(current, nil), both.Pod(pod), ""},
		{"the pod needs none", both.Node(old, nil), both.Pod(builders.Pod("ns", "p").Obj()), ""},
		{"a new node", both.New("new", nil, nil, nil), both.Pod(pod), ""},
		{"no node declares it", onlyOld.Node(old, nil), onlyOld.Pod(pod), ""},
	} {
		if _, got := test.node.Fits(&test.pod); got != test.want {
			t.Errorf("%s: got %q, want %q", test.rule, got, test.want)
		}
	}
}
