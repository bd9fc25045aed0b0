package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/discovery"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/bindings"
)

// onlySchedulers are the options of a fleet with the chart's defaults, of which only the two schedulers run.
var onlySchedulers = fleetOptions{kubeScheduler: true, without: []string{"autoscaler", "manager"}}

// awaitWebhook waits until the API server calls the webhook of a process, or until it has found that it does not.
func (f *fleet) awaitWebhook(process string, reachable bool) {
	f.t.Helper()
	if env.given {
		f.t.Skip("the API server of -kubeconfig does not reach this machine")
	}
	token := scraperToken(f.t)
	eventually(f.t, fmt.Sprint("the webhook is reachable: ", reachable), func(ctx context.Context) (bool, string) {
		value, found, err := f.metric(ctx, process, token, "drover_bindings_webhook_reachable")
		return found && (value == 1) == reachable, fmt.Sprint(value, found, err)
	})
}

// checks returns how many bindings of a source the scheduler has checked with a result.
func (f *fleet) checks(source, result string) int {
	f.t.Helper()
	n, _, err := f.metric(f.t.Context(), "scheduler", scraperToken(f.t), fmt.Sprintf("drover_bindings_checks_total{result=%q,source=%q}", result, source))
	if err != nil {
		f.t.Fatal(err)
	}
	return int(n)
}

// failedOpen matches the API server's count of the bindings that it has admitted without an answer of the webhook.
var failedOpen = regexp.MustCompile(`(?m)^apiserver_admission_webhook_fail_open_count\{name="bindings.drover.sh".*$`)

// uncheckedBindings returns a text that changes whenever a binding is admitted without a check.
func (f *fleet) uncheckedBindings() string {
	f.t.Helper()
	metrics, err := discovery.NewDiscoveryClientForConfigOrDie(env.cp.Config()).RESTClient().Get().AbsPath("/metrics").DoRaw(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	return fmt.Sprint(failedOpen.FindAllString(string(metrics), -1), f.checks("webhook", "unchecked"))
}

// compete plays a case in its own namespace, and fails if a node ever has more pods than its room. On an overloaded machine, the webhook can
// miss its deadline, and the API server then admits the binding. Such an attempt shows nothing, so it is repeated.
func (f *fleet) compete(name string, room int, play func(t *testing.T, ns string, seen *occupancy)) {
	f.t.Helper()
	const attempts = 3
	for attempt := 1; ; attempt++ {
		before := f.uncheckedBindings()
		var excess []string
		f.t.Run(name, func(t *testing.T) {
			ns := namespace(t, fmt.Sprint(strings.ReplaceAll(name, " ", "-"), "-", attempt))
			seen := followOccupancy(t, ns, room)
			defer func() { excess = seen.excess() }()
			play(t, ns, seen)
		})
		if len(excess) == 0 {
			return
		}
		if attempt == attempts || f.uncheckedBindings() == before {
			f.t.Errorf("%s, in attempt %d:\n%s", name, attempt, strings.Join(excess, "\n"))
			return
		}
		f.t.Logf("%s is repeated, as the webhook has missed its deadline", name)
	}
}

// occupancy follows the pods of a namespace, and records when a node has more of them than its room.
type occupancy struct {
	t    *testing.T
	room int

	mu     sync.Mutex
	onNode map[string]sets.Set[string]
	// bound has the names of all pods that were ever bound, in that order.
	bound []string
	// overfull describes each binding that exceeded a node's room.
	overfull []string
}

func followOccupancy(t *testing.T, ns string, room int) *occupancy {
	t.Helper()
	b := &occupancy{t: t, room: room, onNode: map[string]sets.Set[string]{}}
	follow(t, cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}}, toolscache.ResourceEventHandlerFuncs{
		AddFunc:    b.add,
		UpdateFunc: func(_, object any) { b.add(object) },
		DeleteFunc: func(object any) {
			b.mu.Lock()
			defer b.mu.Unlock()
			p := object.(*corev1.Pod)
			b.onNode[p.Spec.NodeName].Delete(p.Name)
		},
	}, &corev1.Pod{})
	return b
}

func (b *occupancy) add(object any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := object.(*corev1.Pod)
	node := p.Spec.NodeName
	if node == "" || b.onNode[node].Has(p.Name) {
		return
	}
	b.onNode[node] = b.onNode[node].Clone().Insert(p.Name)
	b.bound = append(b.bound, p.Name)
	if n := b.onNode[node].Len(); n > b.room {
		b.overfull = append(b.overfull, fmt.Sprintf("with %s, node %s has %d pods, and room for %d", p.Name, node, n, b.room))
	}
}

func (b *occupancy) excess() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.overfull)
}

// await waits until so many pods were bound, and returns their names.
func (b *occupancy) await(n int) (bound []string) {
	b.t.Helper()
	eventually(b.t, fmt.Sprintf("%d pods were bound", n), func(context.Context) (bool, string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		bound = slices.Clone(b.bound)
		return len(bound) >= n, fmt.Sprint(len(bound))
	})
	return bound
}

func endPod(t *testing.T, ns, name string) {
	t.Helper()
	if err := env.client.Delete(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}}, client.GracePeriodSeconds(0)); err != nil {
		t.Fatal(err)
	}
}

// pendingOfBoth creates n pods for each scheduler, and waits until all of them have failed.
func pendingOfBoth(t *testing.T, ns string, n int) {
	t.Helper()
	for i := range n {
		pod(t, ns, fmt.Sprint("drover-", i), requests("cpu", "1"))
		pod(t, ns, fmt.Sprint("kube-", i), requests("cpu", "1"), ofDefaultScheduler)
	}
	awaitUnschedulable(t, ns, 2*n)
}

func TestTwoSchedulersNeverBookTheSameRoom(t *testing.T) {
	const (
		nodeCount = 3
		room      = 8
		places    = nodeCount * room
	)
	f := startFleet(t, onlySchedulers)
	f.awaitWebhook("scheduler", true)
	addNodes := func(t *testing.T) {
		for n := range nodeCount {
			staticNode(t, fmt.Sprint("shared-", n), "cpu", fmt.Sprint(room))
		}
	}
	fillNodes := func(t *testing.T, ns string) {
		addNodes(t)
		for i := range places {
			pod(t, ns, fmt.Sprint("old-", i), requests("cpu", "1"), func(s *corev1.PodSpec) { s.NodeName = fmt.Sprint("shared-", i%nodeCount) })
		}
	}
	f.compete("on new nodes", room, func(t *testing.T, ns string, seen *occupancy) {
		pendingOfBoth(t, ns, places)
		addNodes(t)
		seen.await(places)
		awaitUnschedulable(t, ns, places) // the refused pods, too, so that they can preempt or get a node
	})
	f.compete("when running pods end", room, func(t *testing.T, ns string, seen *occupancy) {
		const gaps = 6
		fillNodes(t, ns)
		pendingOfBoth(t, ns, gaps)
		for i := range gaps {
			endPod(t, ns, fmt.Sprint("old-", i))
			seen.await(places + i + 1)
		}
		awaitUnschedulable(t, ns, gaps)
	})
	f.compete("in a busy cluster", room, func(t *testing.T, ns string, seen *occupancy) {
		const arrivals = 60
		fillNodes(t, ns)
		random := rand.New(rand.NewPCG(1, 1))
		for i := range arrivals {
			options := []podOption{requests("cpu", "1")}
			if random.IntN(2) == 0 {
				options = append(options, ofDefaultScheduler)
			}
			pod(t, ns, fmt.Sprint("new-", i), options...)
			if i >= room { // so that pods of both wait for each gap
				endPod(t, ns, seen.await(i - room + 1)[i-room])
			}
		}
		seen.await(places + arrivals - room)
		awaitUnschedulable(t, ns, room)
	})
	if f.checks("own", "refused")+f.checks("webhook", "refused") == 0 {
		t.Error("no binding was refused, so the schedulers have not competed")
	}
}

// bindByHand creates a pod of another scheduler, and returns the error of its binding.
func bindByHand(t *testing.T, ns, name, node string, options ...podOption) error {
	t.Helper()
	p := pod(t, ns, name, append(options, func(s *corev1.PodSpec) { s.SchedulerName = "another" })...)
	return env.client.SubResource("binding").Create(t.Context(), p, &corev1.Binding{Target: corev1.ObjectReference{Name: node}})
}

func expectNoRoom(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "other pods have taken the free capacity") {
		t.Errorf("got %v, want a refusal by the webhook", err)
	}
}

// The room belongs to a binding that the webhook has admitted, and that the API server has then rejected. No scheduler sees that.
func TestAGangIsCompleteAfterTheBindingOfAMemberWasRefused(t *testing.T) {
	const members = 2
	play := func(t *testing.T, f *fleet, ns string, labels map[string]string, options ...podOption) {
		f.awaitWebhook("scheduler", true)
		node := staticNode(t, "shared", "cpu", fmt.Sprint(members)).Name
		rival := pod(t, ns, "rival", requests("cpu", "1"), func(s *corev1.PodSpec) { s.SchedulerName = "another" })
		takeRoom := func() {
			outdated := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}, Target: corev1.ObjectReference{Name: node}}
			if err := env.client.SubResource("binding").Create(t.Context(), rival, outdated); !apierrors.IsConflict(err) {
				t.Fatalf("got %v, want a conflict", err)
			}
		}
		takeRoom()
		for i := range members {
			create(t, &corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprint("train-", i), Labels: labels},
				Spec:       podSpec(append(options, requests("cpu", "1"))...),
			})
		}
		eventually(t, "the binding of a member is refused", func(context.Context) (bool, string) {
			takeRoom() // it would be free again after some seconds
			return f.checks("own", "refused") > 0, ""
		})
		endPod(t, ns, rival.Name)
		waitRunning(t, ns, "train", members)
	}
	without := []string{"autoscaler", "manager"}
	t.Run("of Coscheduling", func(t *testing.T) {
		f := startFleet(t, fleetOptions{values: "coscheduling.enabled=true", without: without})
		ns := namespace(t, "refused-member")
		mustApply(t, fmt.Sprintf("{apiVersion: scheduling.x-k8s.io/v1alpha1, kind: PodGroup, metadata: {name: train}, spec: {minMember: %d}}", members), "-n", ns)
		play(t, f, ns, map[string]string{"app": "train", "scheduling.x-k8s.io/pod-group": "train"})
	})
	t.Run("of Kubernetes", func(t *testing.T) {
		f := startFleet(t, fleetOptions{nativeGangs: true, without: without})
		ns := namespace(t, "refused-native-member")
		play(t, f, ns, map[string]string{"app": "train"}, nativeGang(t, ns, "train", members))
	})
}

func registeredWebhooks(t *testing.T) *admissionregistrationv1.ValidatingWebhookConfiguration {
	t.Helper()
	config := &admissionregistrationv1.ValidatingWebhookConfiguration{}
	if err := env.client.Get(t.Context(), client.ObjectKey{Name: bindings.ConfigurationName}, config); err != nil {
		t.Fatal(err)
	}
	return config
}

func expectLeaderLabel(t *testing.T, want string) {
	t.Helper()
	var got []string
	for _, p := range schedulerPods(t) {
		if p.Labels[bindings.LeaderLabel] == "true" {
			got = append(got, p.Name)
		}
	}
	if !slices.Equal(got, []string{want}) {
		t.Errorf("the Service selects %v, want %s", got, want)
	}
}

func TestTheBindingWebhookFollowsTheCertificateAndTheLeader(t *testing.T) {
	const standby = "scheduler-standby"
	var replicas []corev1.Pod
	eventually(t, "the scheduler has two pods", func(context.Context) (bool, string) {
		replicas = schedulerPods(t)
		return len(replicas) == 2, fmt.Sprint(len(replicas))
	})
	f := newFleet(t, fleetOptions{})
	certDir := filepath.Join(t.TempDir(), "tls")
	f.args["scheduler"] = append(f.args["scheduler"], "--binding-webhook-cert-dir="+certDir)
	port := f.port()
	f.args[standby] = append(slices.Clone(f.args["scheduler"]), fmt.Sprint("--secure-port=", port))
	f.ready[standby] = "https://" + address(port) + "/readyz"
	f.metrics[standby] = "https://" + address(port) + "/metrics"
	f.pods[standby] = replicas[1].Name
	ns := namespace(t, "webhook")
	node := staticNode(t, "shared", "cpu", "2").Name

	t.Log("Without a certificate, the scheduler works and registers nothing.")
	f.start("scheduler")
	f.awaitWebhook("scheduler", false)
	pod(t, ns, "first", requests("cpu", "1"))
	waitRunning(t, ns, "first", 1)
	if got := registeredWebhooks(t).Webhooks; len(got) > 0 {
		t.Errorf("registered %v", got)
	}

	t.Log("With one, it checks the bindings of others. Its own need no call.")
	if err := os.Symlink(certDirOf("scheduler"), certDir); err != nil {
		t.Fatal(err)
	}
	f.start(standby)
	f.awaitWebhook("scheduler", true)
	expectLeaderLabel(t, replicas[0].Name)
	pod(t, ns, "second", requests("cpu", "1"))
	waitRunning(t, ns, "second", 1)
	own := f.checks("own", "admitted")
	calls := f.checks("webhook", "admitted")
	if own != 2 || calls != 0 {
		t.Errorf("checked %d own bindings and got %d calls, want 2 and 0", own, calls)
	}
	expectNoRoom(t, bindByHand(t, ns, "refused", node, requests("cpu", "1")))
	expectNoRoom(t, env.client.Create(t.Context(), &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "refused"}, Target: corev1.ObjectReference{Name: node},
	}))

	t.Log("A leader that hangs stops no binding.")
	if err := syscall.Kill(f.running["scheduler"].PID(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if err := bindByHand(t, ns, "unchecked", node, requests("cpu", "1")); err != nil {
		t.Error(err)
	}

	t.Log("The standby takes over, and notices whether the API server calls it.")
	setSelector := func(selector string) {
		must(t, "patch", "validatingwebhookconfiguration", bindings.ConfigurationName, "--type=json", "-p",
			`[{"op": "replace", "path": "/webhooks/0/objectSelector", "value": `+selector+`}]`)
	}
	setSelector(`{"matchLabels": {"no-binding": "has-this"}}`)
	if err := errors.Join(f.running["scheduler"].Kill(), removeLease(t.Context(), "drover-scheduler")); err != nil {
		t.Fatal(err)
	}
	f.awaitWebhook(standby, false)
	eventually(t, "the webhook is registered only for the probe", func(context.Context) (bool, string) {
		conditions := fmt.Sprint(registeredWebhooks(t).Webhooks[0].MatchConditions)
		return strings.Contains(conditions, "probe"), conditions
	})
	setSelector("{}")
	f.awaitWebhook(standby, true)
	expectLeaderLabel(t, replicas[1].Name)
	expectNoRoom(t, bindByHand(t, ns, "refused-again", node, requests("cpu", "1")))

	const role = "drover-scheduler-webhook"
	granted := grantedTo(t, role, kindOf[rbacv1.ClusterRole](t, f.chart, "ClusterRole"), kindOf[rbacv1.Role](t, f.chart, "Role"))
	expectUsed(t, role, usedRights(t)["drover-scheduler"], granted)
}

func TestSecuritySchedulerRegistersOnlyItsWebhook(t *testing.T) {
	type webhook = admissionregistrationv1.ValidatingWebhook
	scheduler := client.NewDryRunClient(as(t, system, "drover-scheduler"))
	register := func(change func(*webhook)) error {
		w := webhook{
			Name: "bindings.drover.sh", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionregistrationv1.SideEffectClassNone),
			FailurePolicy: new(admissionregistrationv1.Ignore), TimeoutSeconds: new(int32(1)),
			ClientConfig: admissionregistrationv1.WebhookClientConfig{Service: &admissionregistrationv1.ServiceReference{Namespace: system, Name: "drover-scheduler"}},
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
				Rule:       admissionregistrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods/binding"}},
			}},
		}
		change(&w)
		before := registeredWebhooks(t)
		after := before.DeepCopy()
		after.Webhooks = []webhook{w}
		return scheduler.Patch(t.Context(), after, client.MergeFrom(before))
	}
	if err := register(func(*webhook) {}); err != nil {
		t.Error(err)
	}
	for what, change := range map[string]func(*webhook){
		"another Service": func(w *webhook) { w.ClientConfig.Service.Name = "other" },
		"a URL": func(w *webhook) {
			w.ClientConfig = admissionregistrationv1.WebhookClientConfig{URL: new("https://127.0.0.1")}
		},
		"other resources":  func(w *webhook) { w.Rules[0].Resources = []string{"secrets"} },
		"failing closed":   func(w *webhook) { w.FailurePolicy = new(admissionregistrationv1.Fail) },
		"a longer timeout": func(w *webhook) { w.TimeoutSeconds = new(int32(2)) },
	} {
		refused(t, what, "drover-scheduler-webhook", register(change))
	}
}

func TestSecuritySchedulerChangesOnlyTheLeaderLabel(t *testing.T) {
	const leaderLabel = `{"metadata": {"labels": {"` + bindings.LeaderLabel + `": "true"}}}`
	scheduler := client.NewDryRunClient(as(t, system, "drover-scheduler"))
	patch := func(app, change string) error {
		var pods corev1.PodList
		eventually(t, app+" has a pod", func(ctx context.Context) (bool, string) {
			failure := list(ctx, &pods, client.InNamespace(system), client.MatchingLabels{"app.kubernetes.io/name": app})
			return len(pods.Items) > 0, failure
		})
		return scheduler.Patch(t.Context(), &pods.Items[0], client.RawPatch(types.StrategicMergePatchType, []byte(change)))
	}
	if err := patch("drover-scheduler", leaderLabel); err != nil {
		t.Error(err)
	}
	refused(t, "a pod of the manager", "drover-scheduler-leader", patch("drover-manager", leaderLabel))
	for _, change := range []string{
		`{"metadata": {"labels": {"other": "true"}}}`,
		`{"metadata": {"labels": {"app.kubernetes.io/part-of": null}}}`,
		`{"metadata": {"annotations": {"other": "true"}}}`,
		`{"spec": {"containers": [{"name": "scheduler", "image": "other"}]}}`,
	} {
		refused(t, change, "drover-scheduler-leader", patch("drover-scheduler", change))
	}
}
