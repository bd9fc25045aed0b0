package kubectl

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// restrict lets the user list kinds only in a namespace.
func (c *testCluster) restrict(namespace string, kinds ...string) {
	c.allowedIn = map[string]string{}
	for _, kind := range kinds {
		c.forbid(kind)
		c.allowedIn[kind] = namespace
	}
}

// asTenant gives the user no rights but those for a few kinds in the namespace shop.
func (c *testCluster) asTenant() {
	for _, list := range append(droverKinds(), controllerKinds()...) {
		c.forbid(kindOf(list).Elem().Name())
	}
	c.restrict("shop", "Job", "Pod", "Event", "Workload", "CapacityRequest")
}

func TestWhyExplainsAWaitingJobWithRightsInItsNamespace(t *testing.T) {
	const reason = "an admitted job (Workload UID job-secret) holds capacity"
	for name, test := range map[string]struct {
		limit func(*testCluster)
		want  []string
	}{
		"no right in the whole cluster": {limit: (*testCluster).asTenant,
			want: []string{"Nodes", "You may read CapacityRequests, Events, Pods, Workloads in namespace shop", "not locked"}},
		"Workloads only in the namespace": {limit: func(c *testCluster) { c.restrict("shop", "Event", "Workload") },
			want: []string{"You may read Events, Workloads in namespace shop", "not You may not read", "not locked"}},
		"pods only in the namespace": {limit: func(c *testCluster) { c.restrict("shop", "Pod") },
			want: []string{"Job locked/secret", "not It has no pods"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterOf(t, yamlObject("batch/v1", "Job", "namespace: shop, name: other, uid: other", "spec: {suspend: true}"),
				yamlWorkload("shop", "other", "", `status: {conditions: [{type: fleet.lucy.sh/CapacityChosen, status: "False", message: "`+reason+`"}]}`),
				yamlWorkload("locked", "secret", "", `status: {conditions: [{type: Admitted, status: "True"}]}`))
			test.limit(c)
			out := c.run("why", "job/other", "-n=shop")
			wantLines(t, out, reason, "not needs no pod now")
			wantLines(t, out, test.want...)
		})
	}
}

func TestWhyDoesNotTakeWhatItMayNotReadForMissing(t *testing.T) {
	pending := func(pod string) string { return strings.Replace(pod, "phase: Running", "phase: Pending", 1) }
	c := clusterOf(t, yamlNode("a", ""), yamlPod("runs", "a", "", "", ""), pending(yamlPod("starts", "a", "", "", "")),
		pending(yamlPod("untried", "", "", "", "schedulerName: volcano")),
		yamlObject("fleet.lucy.sh/v1alpha1", "CapacityRequest", "namespace: shop, name: warm", "spec: {resources: {cpu: '1'}}\nstatus: {phase: Acknowledged}"))
	c.asTenant()
	wantLines(t, c.run("why", "runs", "-n=shop"), "runs has node a", "not no such node")
	wantLines(t, c.run("why", "starts", "-n=shop"), "have not started after two minutes", "not no such node")
	wantLines(t, c.run("why", "untried", "-n=shop"), "The scheduler volcano may be down", "not no pod shows")
	wantLines(t, c.run("why", "warm", "-n=shop"), "You may not see whether a node is on the way")

	c = &testCluster{Reader: c.Reader, refuses: map[string]error{}}
	c.restrict("shop", "Pod")
	wantLines(t, c.run("why", "warm", "-n=shop"), "You may not see whether a ready node has room")
	o, err := readForNamespace(t.Context(), c, "shop")
	if err != nil {
		t.Fatal(err)
	}
	if err := o.List(t.Context(), &corev1.PodList{}, client.InNamespace("other")); err == nil {
		t.Error("listing the pods of another namespace succeeds, want an error")
	}
}

func TestWhyNeedsThePodsOfTheNamespace(t *testing.T) {
	c := clusterOf(t, yamlNode("a", ""))
	c.asTenant()
	wantLines(t, c.run("why", "job/train", "-n=other"), "error: listing Pods")
	wantLines(t, c.run("why", "node/a"), "error: listing Nodes")
}

// lateNodes refuses all lists. It answers for Nodes only after it has answered for Pods.
type lateNodes struct {
	client.Reader
	podsRefused chan struct{}
}

func (r lateNodes) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	if _, isPods := list.(*corev1.PodList); isPods {
		defer close(r.podsRefused)
	} else {
		<-r.podsRefused
	}
	return errors.New("refused")
}

func TestTheErrorIsForTheFirstKindAndNotForTheFirstAnswer(t *testing.T) {
	reader := lateNodes{podsRefused: make(chan struct{})}
	_, err := readObjects(t.Context(), reader, []client.ObjectList{&corev1.NodeList{}, &corev1.PodList{}})
	if want := "listing Nodes: refused"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
