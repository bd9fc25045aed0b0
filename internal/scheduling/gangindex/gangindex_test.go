//go:build !kubernetes1.37

package gangindex

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/harness/builders"
)

type handleWithInformers struct {
	fwk.Handle
	informers informers.SharedInformerFactory
}

func (h handleWithInformers) SharedInformerFactory() informers.SharedInformerFactory {
	return h.informers
}

// countingSelector counts the pods that a lister reads.
type countingSelector struct {
	labels.Selector
	read int
}

func (s *countingSelector) Matches(l labels.Labels) bool {
	s.read++
	return s.Selector.Matches(l)
}

func TestAListOfAGangReadsOnlyItsMembers(t *testing.T) {
	var h fwk.Handle
	plain := handleWithInformers{informers: informers.NewSharedInformerFactory(fake.NewClientset(), 0)}
	for range 2 { // profiles
		var err error
		if h, err = WithIndex(plain, "gang"); err != nil {
			t.Fatal(err)
		}
	}
	pods := h.SharedInformerFactory().Core().V1().Pods()
	for _, pod := range []*corev1.Pod{
		builders.Pod("ns", "leader").Label("gang", "a").Label("role", "leader").Obj(),
		builders.Pod("ns", "worker").Label("gang", "a").Obj(),
		builders.Pod("ns", "other-gang").Label("gang", "b").Obj(),
		builders.Pod("ns", "alone").Obj(),
		builders.Pod("other", "other-namespace").Label("gang", "a").Obj(),
	} {
		pods.Informer().GetStore().Add(pod)
	}
	for _, test := range []struct {
		namespace, selector string
		want                []string
		read                int
	}{
		{"ns", "gang=a", []string{"leader", "worker"}, 2},
		{"ns", "gang=a,role=leader", []string{"leader"}, 2},
		{"ns", "gang=c", nil, 0},
		{"ns", "gang in (a,b)", []string{"leader", "other-gang", "worker"}, 4},
		{"ns", "!gang", []string{"alone"}, 4},
		{"", "gang=a", []string{"leader", "other-namespace", "worker"}, 5},
	} {
		parsed, _ := labels.Parse(test.selector)
		selector := &countingSelector{Selector: parsed}
		found, err := pods.Lister().Pods(test.namespace).List(selector)
		var got []string
		for _, pod := range found {
			got = append(got, pod.Name)
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(got, test.want) || selector.read != test.read {
			t.Errorf("%q in %q: got %q after reading %d pods, error %v; want %q after %d", test.selector, test.namespace, got, selector.read, err, test.want, test.read)
		}
	}
}
