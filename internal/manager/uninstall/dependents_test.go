package uninstall

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2/ktesting"
	testingclock "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/store"
)

const provisioned = "fleet.lucy.sh/provisioned"

// nodeOf returns a Node whose labels have its name as their value.
func nodeOf(name, providerID string, labels ...string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{ProviderID: providerID}}
	for _, key := range labels {
		metav1.SetMetaDataLabel(&node.ObjectMeta, key, name)
	}
	return node
}

func configOf(component, text string) client.Object {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "own", Name: "drover-" + component + "-config"},
		Data: map[string]string{component + ".yaml": text}}
}

func groupOf(namespace, name string) client.Object {
	return &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

// queueWith returns a queue, its check, and the configuration of a class of ProvisioningRequests, all with the same name.
func queueWith(name, controller, class string) []client.Object {
	key := metav1.ObjectMeta{Name: name}
	rules := []kueue.AdmissionCheckStrategyRule{{Name: kueue.AdmissionCheckReference(name)}}
	return []client.Object{
		&kueue.ClusterQueue{ObjectMeta: key, Spec: kueue.ClusterQueueSpec{AdmissionChecksStrategy: &kueue.AdmissionChecksStrategy{AdmissionChecks: rules}}},
		&kueue.AdmissionCheck{ObjectMeta: key, Spec: kueue.AdmissionCheckSpec{ControllerName: controller,
			Parameters: &kueue.AdmissionCheckParametersReference{Name: name}}},
		&kueue.ProvisioningRequestConfig{ObjectMeta: key, Spec: kueue.ProvisioningRequestConfigSpec{ProvisioningClassName: class}},
	}
}

func TestWhatDependsOnDrover(t *testing.T) {
	manager := configOf("manager", "kueue: {enabled: true}")
	for name, test := range map[string]struct {
		objects []client.Object
		want    dependents
	}{
		"only real Nodes outside NodePools, also if the autoscaler is elsewhere": {
			objects: []client.Object{manager, nodeOf("static", ""), nodeOf("real", "aws:///i-1", provisioned),
				nodeOf("pooled", "aws:///i-2", provisioned, "karpenter.sh/nodepool"), nodeOf("fake", "kwok://east/fake", provisioned),
				nodeOf("of-karpenter", "kwok://of-karpenter", provisioned)},
			want: dependents{nodes: []string{"of-karpenter", "real"}}},
		"further clusters, if the state is in a bucket": {
			objects: []client.Object{configOf("autoscaler", "{state: 's3://b', provider: {karpenter: {cluster: west, clusters: [{id: east}]}}}")},
			want:    dependents{unchecked: []string{"cluster east"}}},
		"the clusters of Cluster API, if the state is in a volume": {
			objects: []client.Object{configOf("autoscaler", "{state: 'file:///state', provider: {clusterapi: {clusters: [{id: east}]}}}")},
			want:    dependents{unchecked: []string{"cluster east"}}},
		"not the only cluster of Karpenter": {
			objects: []client.Object{configOf("autoscaler", "{state: 's3://b', provider: {karpenter: {cluster: west}}}")}},
		"WatchGroups, except the chart's": {
			objects: []client.Object{configOf("coordinator", ""), groupOf("own", "drover-manager"), groupOf("own", "shop"), groupOf("shop", "drover-manager")},
			want:    dependents{watchGroups: []string{"own/shop", "shop/drover-manager"}}},
		"no WatchGroups without a coordinator": {objects: []client.Object{groupOf("own", "shop")}},
		"a queue with Drover's check": {objects: append(queueWith("q", "fleet.lucy.sh/available-capacity", ""), manager),
			want: dependents{queues: []string{"q (AdmissionCheck q)"}}},
		"a queue with Drover's class": {objects: append(queueWith("q", kueue.ProvisioningRequestControllerName, "capacity.fleet.lucy.sh"), manager),
			want: dependents{queues: []string{"q (AdmissionCheck q)"}}},
		"no queue with another class": {objects: append(queueWith("q", kueue.ProvisioningRequestControllerName, "example.com"), manager)},
		"a queue of MultiKueue with the dispatcher": {
			objects: append(queueWith("q", kueue.MultiKueueControllerName, ""), configOf("manager", "kueue: {enabled: true, dispatcher: {enabled: true}}")),
			want:    dependents{queues: []string{"q (AdmissionCheck q)"}}},
		"no queue of MultiKueue without the dispatcher": {objects: append(queueWith("q", kueue.MultiKueueControllerName, ""), manager)},
	} {
		t.Run(name, func(t *testing.T) {
			hook := Hook{Remover: Remover{Namespace: "own", Client: fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(test.objects...).Build()}}
			got, err := hook.findDependents(t.Context())
			if diff := cmp.Diff(&test.want, got, cmp.AllowUnexported(dependents{})); diff != "" || err != nil {
				t.Errorf("got error %v, and (-want +got):\n%s", err, diff)
			}
		})
	}
}

func TestMachinesWithoutANodeDependOnDrover(t *testing.T) {
	machines := []store.Machine{
		{Cluster: "west", ID: "joined", ProviderID: "aws:///i-1"}, {Cluster: "west", ID: "launching"},
		{Cluster: "east", ID: "remote", ProviderID: "aws:///i-2"}, {Cluster: "east", ID: "fake", ProviderID: "kwok://east/fake"},
	}
	nodes := []corev1.Node{*nodeOf("n", "aws:///i-1"), *nodeOf("static", "")}
	for pools, want := range map[*configv1alpha1.KarpenterNodePools][]string{nil: {"west/launching", "east/remote"}, {}: {"east/remote"}} {
		provider := &configv1alpha1.ProviderConfig{Karpenter: &configv1alpha1.KarpenterProvider{Cluster: "west", NodePools: pools}}
		if diff := cmp.Diff(want, strandedMachines(machines, provider, nodes)); diff != "" {
			t.Errorf("with NodePools: %t (-want +got):\n%s", pools != nil, diff)
		}
	}
}

func TestALongListIsCut(t *testing.T) {
	var names []string
	for i := range 25 {
		names = append(names, fmt.Sprintf("n%02d", i))
	}
	if got := enumerate(names); !strings.HasSuffix(got, "n08, n09 and 15 more") {
		t.Errorf("got %q", got)
	}
}

func TestRemovingTheMarksNamesTheBlockedQueues(t *testing.T) {
	log := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
	c := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(queueWith("team", "fleet.lucy.sh/available-capacity", "")...).
		WithStatusSubresource(&kueue.AdmissionCheck{}).Build()
	err := (&Remover{Client: c, Clock: testingclock.NewFakeClock(time.Now()), Log: log}).Run(t.Context())
	if got := log.GetSink().(ktesting.Underlier).GetBuffer().String(); err != nil || !strings.Contains(got, "team (AdmissionCheck team)") {
		t.Errorf("got error %v and the log:\n%s", err, got)
	}
}
