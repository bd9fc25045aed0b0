package rollup

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// Operators such as Strimzi deny each eviction, and move the pod themselves unless it was a dry run.
func TestAWebhookThatDeniesEvictionsGetsARealOne(t *testing.T) {
	c := api(t)
	pod := readyReplica("moved-by-its-operator", "node-00").Obj()
	create(t, c, managed(0), managed(1), pod, readyReplica("sibling", "node-01").Obj())
	asked := denyEvictions(t, c, pod)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(reclaimEach("m-00"))
	eventually(t, func() error { return is(asked.Load(), "the webhook has had only dry runs") })

	if err := c.Delete(t.Context(), pod, client.GracePeriodSeconds(0)); err != nil {
		t.Fatal(err)
	}
	wantReported(t, autoscaler, "m-00", fleetclient.Drained)
}

// denyEvictions starts a webhook that answers the evictions of a pod with 429. asked is set by one that is no dry run.
func denyEvictions(t *testing.T, c client.Client, pod *corev1.Pod) (asked *atomic.Bool) {
	t.Helper()
	asked = &atomic.Bool{}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		var eviction policyv1.Eviction
		if json.NewDecoder(r.Body).Decode(&review) != nil || json.Unmarshal(review.Request.Object.Raw, &eviction) != nil {
			http.Error(w, "not the review of an eviction", http.StatusBadRequest)
			return
		}
		if !ptr.Deref(review.Request.DryRun, false) && (eviction.DeleteOptions == nil || len(eviction.DeleteOptions.DryRun) == 0) {
			asked.Store(true)
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID,
			Result: &metav1.Status{Code: http.StatusTooManyRequests, Message: "the operator moves the pod"}}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}))
	t.Cleanup(server.Close)
	createForTest(t, c, &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: pod.Name},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			Name: "evictions.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: ptr.To(admissionregistrationv1.SideEffectClassNoneOnDryRun),
			ClientConfig: admissionregistrationv1.WebhookClientConfig{URL: &server.URL,
				CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
				Rule:       admissionregistrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods/eviction"}},
			}},
			// The API server may still use the configuration during the next test.
			MatchConditions: []admissionregistrationv1.MatchCondition{{Name: "pod", Expression: fmt.Sprintf("request.name == %q", pod.Name)}},
		}}})
	eventually(t, func() error {
		err := c.SubResource("eviction").Create(t.Context(), pod, &policyv1.Eviction{}, client.DryRunAll)
		return is(apierrors.IsTooManyRequests(err), "the webhook is not in effect: %v", err)
	})
	return asked
}

func TestAnEmptyNodeLeavesLoadBalancersAndWaitsForItsVolumes(t *testing.T) {
	c := api(t)
	attachment := &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: storagev1.VolumeAttachmentSpec{
		Attacher: "csi.example.com", NodeName: "node-00", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: ptr.To("data")}}}
	create(t, c, managed(0), managed(1))
	createForTest(t, c, attachment)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	excluded := func(n *corev1.Node) bool { return metav1.HasLabel(n.ObjectMeta, corev1.LabelNodeExcludeBalancers) }
	autoscaler.sendState(reclaimEach("m-00"))
	wantObject(t, c, managed(0), "excluded from load balancers", excluded)

	// A later drain overtakes the one that waits.
	autoscaler.sendState(reclaimEach("m-00", "m-01"))
	wantReported(t, autoscaler, "m-01", fleetclient.Drained)
	if !excluded(node(t, c, "node-01")) {
		t.Error("a node was reported drained while load balancers use it")
	}
	if autoscaler.hasReported("m-00", fleetclient.Drained) {
		t.Error("a node with an attached volume was reported drained")
	}
	if err := c.Delete(t.Context(), attachment); err != nil {
		t.Fatal(err)
	}
	wantReported(t, autoscaler, "m-00", fleetclient.Drained)

	autoscaler.sendState(&fleetpb.FeedState{})
	wantObject(t, c, managed(0), "back in service", func(n *corev1.Node) bool { return !excluded(n) && !n.Spec.Unschedulable })
}

// Operators such as CloudNativePG take a cordon for the start of a drain, and change their primary.
func TestClosingANodeNeitherSetsNorLiftsACordon(t *testing.T) {
	c := api(t)
	before := managed(1)
	after := managed(2)
	before.Spec.Unschedulable = true
	create(t, c, managed(0), before, after, replica("stays", "node-00").Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Closed: candidates(3)})
	for i := range 3 {
		wantObject(t, c, managed(i), "closed", func(n *corev1.Node) bool { return drain.Closed(n) && n.Spec.Unschedulable == (i == 1) })
	}
	mergePatch(t, c, after, `{"spec":{"unschedulable":true}}`)
	autoscaler.sendState(&fleetpb.FeedState{})
	for i := range 3 {
		wantObject(t, c, managed(i), "reopened", func(n *corev1.Node) bool { return !drain.Closed(n) && n.Spec.Unschedulable == (i > 0) })
	}
	if n := mgr.writes.of("/eviction"); n > 0 {
		t.Errorf("%d evictions, want none", n)
	}
}

// Otherwise the pod would outlive a rollout. Its node stays cordoned, as the machine may be terminating.
func TestAReleasedPodIsRestoredWithoutAFeed(t *testing.T) {
	c := api(t)
	host := underReclaim(0, "r-1")
	pod := readyReplica("released", "node-00").Obj()
	create(t, c, host)
	owners := pod.DeepCopy().OwnerReferences
	drain.MarkReleased(pod, nil, host)
	create(t, c, pod)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.stop()
	clock := &skippingClock{}
	startManager(t, conn, testConfig(), func(o *Options) { o.Clock = clock })
	// The manager's timer uses the real clock, so an event has to wake it. A change of the pod would conflict with its restoration.
	wantObject(t, c, pod, "restored", func(p *corev1.Pod) bool {
		clock.skip(5 * time.Second)
		mergePatch(t, c, host, fmt.Sprintf(`{"metadata":{"labels":{"time":"%d"}}}`, clock.Now().Unix()))
		return !drain.Released(p) && reflect.DeepEqual(p.OwnerReferences, owners)
	})
	if got := marked(t, c); len(got) != 1 {
		t.Errorf("the nodes under reclaim are %v, want %s", got, host.Name)
	}
}

func TestAPodIsReleasedOnlyIfItsOwnerAllowsASurge(t *testing.T) {
	api(t)
	crds := envtest.CRDInstallOptions{Paths: []string{"testdata/rollouts.yaml"}, ErrorIfPathMissing: true, MaxTime: waitLimit}
	if _, err := envtest.InstallCRDs(apiServer, crds); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, kind, version, maxSurge string
		budget, released              bool
	}{
		{name: "an unknown kind", kind: "Canary"},
		{name: "a Rollout with maxSurge 0", kind: "Rollout", maxSurge: "0"},
		{name: "a Rollout with maxSurge 0%", kind: "Rollout", maxSurge: "0%"},
		{name: "a Rollout with maxSurge 1", kind: "Rollout", maxSurge: "1", released: true},
		{name: "a budget, and a Rollout", kind: "Rollout", budget: true, released: true},
		{name: "a budget, and a Rollout without a scale", kind: "Rollout", version: "v1alpha2", budget: true},
		{name: "a budget, and no owner", budget: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := api(t)
			pod := readyReplica("only", "node-00").Obj()
			template := twoCores()
			owner := fromYAML(t, fmt.Sprintf(`{apiVersion: argoproj.io/%s, kind: %s, metadata: {namespace: default, name: owner, uid: owner},
  spec: {replicas: 1, strategy: {canary: {maxSurge: %s }}}}`, cmp.Or(test.version, "v1alpha1"), cmp.Or(test.kind, "Unused"), test.maxSurge))
			if test.kind == "Rollout" {
				createForTest(t, c, owner)
			}
			set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"},
				Spec: appsv1.ReplicaSetSpec{Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template}}
			if test.kind != "" {
				set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GroupVersionKind())}
			}
			createForTest(t, c, set)
			if test.budget {
				allowOneUnavailable(t, c)
			}
			create(t, c, managed(0), managed(1), pod)
			autoscaler, conn := newFakeAutoscaler(t)
			clock := &skippingClock{}
			config := testConfig()
			config.Reclaim.DrainDeadline.Duration = 24 * time.Hour // more than the test can skip
			startManager(t, conn, config, func(o *Options) { o.Clock = clock })
			autoscaler.sendState(reclaimEach("m-00"))
			if test.released {
				wantObject(t, c, pod, "held by its Rollout", func(p *corev1.Pod) bool { return drain.Released(p) && metav1.IsControlledBy(p, owner) })
				return
			}

			wantReported(t, autoscaler, "m-00", fleetclient.Draining)
			eventually(t, func() error {
				clock.skip(10 * time.Second) // the drain first waits for the controller to create a second pod
				autoscaler.mu.Lock()
				defer autoscaler.mu.Unlock()
				return is(slices.ContainsFunc(autoscaler.reports, func(o *fleetpb.MachineObservation) bool {
					return o.State == fleetclient.Kept && strings.Contains(o.Message, drain.ErrNoSurge.Error())
				}), "the drain is not refused for lack of a surge: %v", autoscaler.reports[len(autoscaler.reports)-1])
			})
			want := pod.DeepCopy()
			eviction.AddDrainTolerations(want) // all pods of a cordoned node get them
			wantObject(t, c, pod, "unchanged", func(p *corev1.Pod) bool {
				sameMetadata := maps.Equal(p.Labels, want.Labels) && maps.Equal(p.Annotations, want.Annotations)
				sameOwners := reflect.DeepEqual(p.OwnerReferences, want.OwnerReferences)
				return p.DeletionTimestamp == nil && sameMetadata && sameOwners && equality.Semantic.DeepEqual(p.Spec, want.Spec)
			})
		})
	}
}

// allowOneUnavailable creates a PodDisruptionBudget for all pods, with the status that its controller would write.
func allowOneUnavailable(t *testing.T, c client.Client) {
	t.Helper()
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "all"},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}, MaxUnavailable: new(intstr.FromInt32(1))}}
	create(t, c, budget)
	budget.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: budget.Generation, DisruptionsAllowed: 1, CurrentHealthy: 1, ExpectedPods: 1}
	if err := c.Status().Update(t.Context(), budget); err != nil {
		t.Fatal(err)
	}
}

// reclaimEach returns a feed with one reclaim for each machine.
func reclaimEach(machines ...string) *fleetpb.FeedState {
	state := &fleetpb.FeedState{}
	for _, id := range machines {
		state.Reclaims = append(state.Reclaims, &fleetpb.Reclaim{Id: "r-" + id, Candidates: []string{id}, Count: 1})
	}
	return state
}

// createForTest creates an object of a kind that clean does not delete.
func createForTest(t *testing.T, c client.Client, object client.Object) {
	t.Helper()
	create(t, c, object)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
		defer cancel()
		if err := c.Delete(ctx, object); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
	})
}

func mergePatch(t *testing.T, c client.Client, object client.Object, patch string) {
	t.Helper()
	if err := c.Patch(t.Context(), object, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}

// skippingClock is a clockAhead whose offset also counts in Since.
type skippingClock struct{ clockAhead }

func (c *skippingClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

func (c *skippingClock) skip(d time.Duration) { c.by.Add(int64(d)) }
