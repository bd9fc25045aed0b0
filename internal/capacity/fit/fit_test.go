package fit

import (
	"context"
	"maps"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/informers"
	clientsetfake "k8s.io/client-go/kubernetes/fake"
	featuregatetesting "k8s.io/component-base/featuregate/testing"
	"k8s.io/klog/v2/ktesting"
	"k8s.io/kubernetes/pkg/controller/daemon"
	"k8s.io/kubernetes/pkg/features"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/testing/defaults"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/nodevolumelimits"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"k8s.io/kubernetes/pkg/scheduler/metrics"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
)

const zone = corev1.LabelTopologyZone

// Reasons of Node.Fits.
const (
	small    = "have too little free "
	tainted  = "have taints that it does not tolerate"
	labels   = "do not match its node selector or affinity"
	taken    = "have its host port in use"
	excluded = "already have a pod that it must not share a domain with"
	attached = "attach no more volumes"
)

// row is a case: a pod and a node.
type row struct {
	rule string
	pod  *corev1.Pod
	node *corev1.Node
	// on are the pods on the node, and daemon is a DaemonSet whose pod is not created yet.
	on     []*corev1.Pod
	daemon *appsv1.DaemonSet
	// other is another node, with the pod there on it.
	other *corev1.Node
	there *corev1.Pod
	want  string // why it does not fit; empty: it fits
	// scheduler and planner explain why their result is different.
	scheduler, planner string
}

// pod asks for one CPU; change is applied to it.
func pod(name string, change ...func(*corev1.Pod)) *corev1.Pod {
	p := builders.Pod("ns", name).Label("app", "web").Requests("cpu", "1").Owner("ReplicaSet", "web").Obj()
	for _, c := range change {
		c(p)
	}
	return p
}

func asks(pairs ...string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.Containers[0].Resources.Requests = builders.Resources(pairs...) }
}

func port(container func(*corev1.Pod) *corev1.Container, ip string, protocol corev1.Protocol) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		container(p).Ports = []corev1.ContainerPort{{ContainerPort: 80, HostPort: 80, HostIP: ip, Protocol: protocol}}
	}
}

func mainOf(p *corev1.Pod) *corev1.Container { return &p.Spec.Containers[0] }

func sidecarOf(p *corev1.Pod) *corev1.Container {
	p.Spec.InitContainers = []corev1.Container{{Name: "side", RestartPolicy: ptr.To(corev1.ContainerRestartPolicyAlways)}}
	return &p.Spec.InitContainers[0]
}

func initOf(p *corev1.Pod) *corev1.Container {
	p.Spec.InitContainers = []corev1.Container{{Name: "init"}}
	return &p.Spec.InitContainers[0]
}

func apart(key, app string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = builders.Pod("ns", "x").PodAntiAffinity(key, "app", app).Obj().Spec.Affinity
	}
}

func db(p *corev1.Pod) { p.Labels["app"] = "db" }

const noSets = "only a roll-up tells it which needs a term selects"

func tolerates(t corev1.Toleration) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.Tolerations = append(p.Spec.Tolerations, t) }
}

func affinity(terms ...corev1.NodeSelectorTerm) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		b := builders.Pod("ns", "x")
		for _, t := range terms {
			b.NodeAffinityTerm(t)
		}
		p.Spec.Affinity = b.Obj().Spec.Affinity
	}
}

func labelled(key string, op corev1.NodeSelectorOperator, values ...string) corev1.NodeSelectorTerm {
	return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{builders.NodeExpr(key, op, values...)}}
}

func named(op corev1.NodeSelectorOperator, node string) corev1.NodeSelectorTerm {
	return corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{builders.NodeExpr("metadata.name", op, node)}}
}

func claims(names ...string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		for _, name := range names {
			p.Spec.Volumes = append(p.Spec.Volumes, builders.Pod("ns", "x").Claim(name).Obj().Spec.Volumes...)
		}
	}
}

// worker has room for four such pods.
func worker(name string) *builders.NodeBuilder {
	return builders.Node(name).Zone("a").Label("gen", "5").Allocatable("cpu", "4", "memory", "8Gi", "pods", "10").Ready()
}

func rows() []row {
	n := worker("n").Obj()
	const newNode, whole = "it plans new nodes", "it tells sets of pods apart, and not their parts"
	hard := worker("n").Taint("level", "5", corev1.TaintEffectNoSchedule).Obj()
	level := func(op corev1.TolerationOperator, value string) func(*corev1.Pod) {
		return tolerates(corev1.Toleration{Key: "level", Operator: op, Value: value})
	}
	any := ""
	one := "10.0.0.1"
	two := "10.0.0.2"
	tcp := corev1.ProtocolTCP
	udp := corev1.ProtocolUDP
	on := func(pods ...*corev1.Pod) []*corev1.Pod { return pods }
	agent := func(change ...func(*corev1.Pod)) *appsv1.DaemonSet {
		ds := builders.DaemonSet("ns", "agent").Obj()
		ds.Status = appsv1.DaemonSetStatus{UpdatedNumberScheduled: 1}
		ds.Spec.Template.Spec = pod("agent", change...).Spec
		return ds
	}
	return []row{
		{rule: "what is free is enough", pod: pod("p"), node: n, on: on(pod("1"), pod("2"), pod("3"))},
		{rule: "too little is free", pod: pod("p"), node: n, on: on(pod("1"), pod("2", asks("cpu", "2500m"))), want: small + "cpu"},
		{rule: "an ended pod takes nothing", pod: pod("p", asks("cpu", "4")), node: n,
			on: on(pod("1", func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded }))},
		{rule: "a pod that requests nothing fits a full node", pod: pod("p", asks()), node: n, on: on(pod("1", asks("cpu", "4")))},
		{rule: "a request of zero needs no such resource", pod: pod("p", asks("nvidia.com/gpu", "0")), node: n},
		{rule: "a resource that the node does not have", pod: pod("p", asks("nvidia.com/gpu", "1")), node: n, want: small + "nvidia.com/gpu"},
		{rule: "devices are taken by pods", pod: pod("p", asks("nvidia.com/gpu", "4")),
			node: worker("n").Allocatable("nvidia.com/gpu", "8").Obj(),
			on:   on(pod("1", asks("nvidia.com/gpu", "5"))), want: small + "nvidia.com/gpu"},
		{rule: "a place for one more pod", pod: pod("p", asks()), node: worker("n").Allocatable("pods", "2").Obj(), on: on(pod("1"))},
		{rule: "no place for one more pod", pod: pod("p", asks()), node: worker("n").Allocatable("pods", "1").Obj(),
			on: on(pod("1")), want: small + "capacity for pods"},
		{rule: "no place for any pod", pod: pod("p", asks()), node: worker("n").Allocatable("pods", "0").Obj(), want: small + "capacity for pods",
			planner: "it has no zero amounts, and a node without an amount of pods takes any number"},
		{rule: "a DaemonSet takes its share before its pod is there", pod: pod("p", asks("cpu", "3500m")), node: n, daemon: agent(), want: small + "cpu"},
		{rule: "a DaemonSet takes a place among the pods", pod: pod("p", asks()), node: worker("n").Allocatable("pods", "1").Obj(),
			daemon: agent(asks()), want: small + "capacity for pods"},
		{rule: "a DaemonSet takes nothing of a node that it does not run on", pod: pod("p", asks("cpu", "4")), node: n,
			daemon: agent(func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"gpu": "yes"} })},
		{rule: "overhead counts", pod: pod("p", asks("cpu", "4"), func(p *corev1.Pod) { p.Spec.Overhead = builders.Resources("cpu", "1m") }),
			node: n, want: small + "cpu"},
		{rule: "the largest init container counts alone", node: n, pod: pod("p", func(p *corev1.Pod) {
			initOf(p).Resources.Requests = builders.Resources("cpu", "4")
		})},
		{rule: "a sidecar counts beside the containers", node: n, pod: pod("p", func(p *corev1.Pod) {
			sidecarOf(p).Resources.Requests = builders.Resources("cpu", "3500m")
		}), want: small + "cpu"},
		{rule: "requests of the pod stand for those of its containers", node: n, pod: pod("p", asks("cpu", "1"), func(p *corev1.Pod) {
			p.Spec.Resources = &corev1.ResourceRequirements{Requests: builders.Resources("cpu", "5")}
		}), want: small + "cpu"},

		{rule: "a host port is taken", pod: pod("p", port(mainOf, any, tcp)), node: n, on: on(pod("1", port(mainOf, any, tcp))), want: taken},
		{rule: "a host port of another protocol", pod: pod("p", port(mainOf, any, udp)), node: n, on: on(pod("1", port(mainOf, any, tcp)))},
		{rule: "a host port of another address", pod: pod("p", port(mainOf, one, tcp)), node: n, on: on(pod("1", port(mainOf, two, tcp)))},
		{rule: "a host port of the same address", pod: pod("p", port(mainOf, one, tcp)), node: n,
			on: on(pod("1", port(mainOf, one, tcp))), want: taken},
		{rule: "a host port of one address where all are taken", pod: pod("p", port(mainOf, one, tcp)), node: n,
			on: on(pod("1", port(mainOf, "0.0.0.0", tcp))), want: taken, planner: whole},
		{rule: "a host port of all addresses where one is taken", pod: pod("p", port(mainOf, any, tcp)), node: n,
			on: on(pod("1", port(mainOf, one, tcp))), want: taken, planner: whole},
		{rule: "a sidecar keeps its host port", pod: pod("p", port(mainOf, any, tcp)), node: n,
			on: on(pod("1", port(sidecarOf, any, tcp))), want: taken},
		{rule: "a sidecar needs its host port", pod: pod("p", port(sidecarOf, any, tcp)), node: n,
			on: on(pod("1", port(mainOf, any, tcp))), want: taken},
		{rule: "an init container has no host port", pod: pod("p", port(initOf, any, tcp)), node: n, on: on(pod("1", port(mainOf, any, tcp)))},
		{rule: "a pod may have more host ports than a request carries", node: n, on: on(pod("1", port(mainOf, any, tcp))),
			pod: pod("p", func(p *corev1.Pod) {
				for i := range int32(20) {
					mainOf(p).Ports = append(mainOf(p).Ports, corev1.ContainerPort{HostPort: 61 + i})
				}
			}), want: taken, planner: "it knows as many as a request carries"},

		{rule: "a taint keeps the pod away", pod: pod("p"), node: hard, want: tainted},
		{rule: "a preference does not", pod: pod("p"), node: worker("n").Taint("level", "5", corev1.TaintEffectPreferNoSchedule).Obj()},
		{rule: "a toleration of the value", pod: pod("p", level("", "5")), node: hard},
		{rule: "a toleration of another value", pod: pod("p", level("", "6")), node: hard, want: tainted},
		{rule: "a toleration of any value", pod: pod("p", level(corev1.TolerationOpExists, "")), node: hard},
		{rule: "a toleration of greater values", pod: pod("p", level(corev1.TolerationOpGt, "4")), node: hard},
		{rule: "the value is not greater", pod: pod("p", level(corev1.TolerationOpGt, "5")), node: hard, want: tainted},
		{rule: "a toleration of smaller values", pod: pod("p", level(corev1.TolerationOpLt, "6")), node: hard},
		{rule: "the value is not smaller", pod: pod("p", level(corev1.TolerationOpLt, "5")), node: hard, want: tainted},
		{rule: "a toleration that runs out carries no pod for long", node: worker("n").Taint("level", "5", corev1.TaintEffectNoExecute).Obj(),
			pod:  pod("p", tolerates(corev1.Toleration{Key: "level", Operator: corev1.TolerationOpExists, TolerationSeconds: ptr.To(int64(9))})),
			want: tainted, scheduler: "it places the pod, which is evicted nine seconds later"},
		{rule: "a cordoned node takes no pod", pod: pod("p"), want: tainted,
			node: worker("n").Unschedulable().Taint(corev1.TaintNodeUnschedulable, "", corev1.TaintEffectNoSchedule).Obj()},

		{rule: "a node selector", pod: pod("p", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"gen": "6"} }),
			node: n, want: labels},
		{rule: "In", pod: pod("p", affinity(labelled(zone, "In", "a", "b"))), node: n},
		{rule: "not In", pod: pod("p", affinity(labelled(zone, "In", "b"))), node: n, want: labels},
		{rule: "one of two terms is enough", pod: pod("p", affinity(labelled(zone, "In", "b"), labelled("gen", "Exists"))), node: n},
		{rule: "NotIn holds without the label", pod: pod("p", affinity(labelled("gpu", "NotIn", "b"))), node: n},
		{rule: "NotIn", pod: pod("p", affinity(labelled(zone, "NotIn", "a"))), node: n, want: labels},
		{rule: "DoesNotExist", pod: pod("p", affinity(labelled(zone, "DoesNotExist"))), node: n, want: labels},
		{rule: "Gt", pod: pod("p", affinity(labelled("gen", "Gt", "4"))), node: n},
		{rule: "not Gt", pod: pod("p", affinity(labelled("gen", "Gt", "5"))), node: n, want: labels},
		{rule: "Lt", pod: pod("p", affinity(labelled("gen", "Lt", "6"))), node: n},
		{rule: "not Lt", pod: pod("p", affinity(labelled("gen", "Lt", "5"))), node: n, want: labels},
		{rule: "the node by name", pod: pod("p", affinity(named("In", "n"))), node: n, planner: newNode},
		{rule: "another node by name", pod: pod("p", affinity(named("In", "m"))), node: n, want: labels},
		{rule: "any node but another", pod: pod("p", affinity(named("NotIn", "m"))), node: n},
		{rule: "any node but this one", pod: pod("p", affinity(named("NotIn", "n"))), node: n,
			scheduler: "a profile leaves such names out, as no new node has them"},
		{rule: "an empty term selects nothing", pod: pod("p", affinity(corev1.NodeSelectorTerm{})), node: n, want: labels},

		{rule: "pods that exclude each other on a node", pod: pod("p", apart(corev1.LabelHostname, "web")), node: n,
			on: on(pod("1", apart(corev1.LabelHostname, "web"))), want: excluded},
		{rule: "pods that exclude each other on a node, on two", pod: pod("p", apart(corev1.LabelHostname, "web")), node: n,
			other: worker("m").Obj(), there: pod("1", apart(corev1.LabelHostname, "web"))},
		{rule: "pods that exclude each other in a zone", pod: pod("p", apart(zone, "web")), node: n,
			other: worker("m").Obj(), there: pod("1", apart(zone, "web")), want: excluded,
			planner: "the other node is not part of the plan"},
		{rule: "pods that exclude each other in a zone, in two", pod: pod("p", apart(zone, "web")), node: n,
			other: worker("m").Zone("b").Obj(), there: pod("1", apart(zone, "web"))},
		{rule: "pods that exclude each other in a zone, on a node without one", pod: pod("p", apart(zone, "web")),
			node: builders.Node("n").Allocatable("cpu", "4").Ready().Obj(), on: on(pod("1", apart(zone, "web"))),
			planner: "it keeps them apart there, too"},

		{rule: "a pod that excludes pods of another kind", pod: pod("p", apart(corev1.LabelHostname, "db")), node: n,
			on: on(pod("1", db)), want: excluded, planner: noSets},
		{rule: "a pod that pods of another kind exclude", pod: pod("p", db), node: n, on: on(pod("1", apart(corev1.LabelHostname, "db"))),
			want: excluded, planner: noSets},
		{rule: "not on another node", pod: pod("p", db), node: n, other: worker("m").Obj(), there: pod("1", apart(corev1.LabelHostname, "db"))},
		{rule: "not in another namespace", pod: pod("p", apart(corev1.LabelHostname, "db")), node: n,
			on: on(pod("1", db, func(p *corev1.Pod) { p.Namespace = "other" }))},
		{rule: "a pod that excludes another kind from its zone", pod: pod("p", apart(zone, "db")), node: n, other: worker("m").Obj(),
			there: pod("1", db), want: excluded, planner: noSets},
		{rule: "a pod that another kind excludes from its zone", pod: pod("p", db), node: n, other: worker("m").Obj(),
			there: pod("1", apart(zone, "db")), want: excluded, planner: noSets},
		{rule: "not from another zone", pod: pod("p", db), node: n, other: worker("m").Zone("b").Obj(), there: pod("1", apart(zone, "db"))},

		{rule: "a driver attaches one more volume", pod: pod("p", claims("c")), node: n, on: on(pod("1", claims("a")))},
		{rule: "a driver attaches no more volumes", pod: pod("p", claims("c")), node: n, on: on(pod("1", claims("a", "b"))), want: attached,
			planner: "it does not know volumes"},
		{rule: "a volume of two pods is attached once", pod: pod("p", claims("b")), node: n, on: on(pod("1", claims("a")), pod("2", claims("a")))},
		{rule: "a volume is there already", pod: pod("p", claims("b")), node: n, on: on(pod("1", claims("a", "b")))},
	}
}

// The same table checks this package, the scheduler's filters, and the planner, which launches a node if the pod fits on it.
func TestFits(t *testing.T) {
	metrics.Register() // the plugins count
	featuregatetesting.SetFeatureGateDuringTest(t, utilfeature.DefaultFeatureGate, features.TaintTolerationComparisonOperators, true)
	for _, r := range rows() {
		t.Run(r.rule, func(t *testing.T) {
			if got := answer(r); got != r.want {
				t.Errorf("nodes %q, want %q", got, r.want)
			}
			fits := r.want == ""
			if got, says := schedules(t, r); got != (fits == (r.scheduler == "")) {
				t.Errorf("the scheduler places the pod: %v (%s)", got, says)
			}
			if got := plans(r); got != (fits == (r.planner == "")) {
				t.Errorf("the planner launches the node for the pod: %v", got)
			}
		})
	}
}

// csiNode can attach two volumes.
var csiNode = &storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: "n"}, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{
	{Name: "disk", NodeID: "n", Allocatable: &storagev1.VolumeNodeResources{Count: ptr.To(int32(2))}},
}}}

// volumes returns three volumes, each for the claim of the same name.
func volumes() (out []corev1.PersistentVolume) {
	for _, name := range []string{"a", "b", "c"} {
		v := corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}}
		v.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "ns", Name: name}
		v.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: "disk", VolumeHandle: name}
		out = append(out, v)
	}
	return out
}

func answer(r row) string {
	var c Cluster
	if r.daemon != nil {
		c.Daemons = DaemonsOf([]appsv1.DaemonSet{*r.daemon}, 1)
	}
	c = c.WithVolumes(volumes(), []storagev1.CSINode{*csiNode})
	nodes := []Node{c.Node(r.node, r.on)}
	if r.other != nil {
		nodes = append(nodes, c.Node(r.other, []*corev1.Pod{r.there}))
	}
	p := c.Pod(r.pod)
	_, why := Together(nodes)[0].Fits(&p)
	return why
}

// schedules runs the default plugins of the scheduler on the pod and the node.
func schedules(t *testing.T, r row) (fits bool, says string) {
	t.Helper()
	logger, ctx := ktesting.NewTestContext(t)
	ctx, cancel := context.WithCancel(ctx)
	var bound []*corev1.Pod
	bind := func(pod *corev1.Pod, node string) {
		if !podneeds.IsTerminal(pod) { // the scheduler's cache has no others
			pod = pod.DeepCopy()
			pod.Spec.NodeName = node
			bound = append(bound, pod)
		}
	}
	for _, pod := range r.on {
		bind(pod, r.node.Name)
	}
	if r.daemon != nil {
		if runs, _ := daemon.NodeShouldRunDaemonPod(logger, r.node, r.daemon); runs {
			bind(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "agent", UID: "agent"}, Spec: r.daemon.Spec.Template.Spec}, r.node.Name)
		}
	}
	nodes := []*corev1.Node{r.node}
	objects := []runtime.Object{r.node, r.pod, csiNode}
	if r.other != nil {
		bind(r.there, r.other.Name)
		nodes = append(nodes, r.other)
	}
	for _, v := range volumes() {
		claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: v.Name,
			Annotations: map[string]string{"pv.kubernetes.io/bind-completed": "yes"}}}
		claim.Spec.VolumeName = v.Name
		claim.Status.Phase = corev1.ClaimBound
		objects = append(objects, claim, &v)
	}
	client := clientsetfake.NewClientset(objects...)
	factory := informers.NewSharedInformerFactory(client, 0)
	snapshot := internalcache.NewSnapshot(bound, nodes)
	enabled := defaults.ExpandedPluginsV1.DeepCopy()
	for _, set := range []*schedulerconfig.PluginSet{ // without the one that needs the whole scheduler
		&enabled.PreEnqueue, &enabled.PreFilter, &enabled.Filter, &enabled.PostFilter, &enabled.Score, &enabled.Reserve, &enabled.PreBind,
	} {
		set.Enabled = slices.DeleteFunc(set.Enabled, func(p schedulerconfig.Plugin) bool { return p.Name == names.DynamicResources })
	}
	f, err := frameworkruntime.NewFramework(ctx, plugins.NewInTreeRegistry(),
		&schedulerconfig.KubeSchedulerProfile{SchedulerName: "default", Plugins: enabled, PluginConfig: defaults.PluginConfigsV1},
		frameworkruntime.WithClientSet(client),
		frameworkruntime.WithInformerFactory(factory),
		frameworkruntime.WithSnapshotSharedLister(snapshot),
		frameworkruntime.WithSharedCSIManager(nodevolumelimits.NewCSIManager(factory.Storage().V1().CSINodes().Lister())),
		frameworkruntime.WithLogger(logger),
	)
	if err != nil {
		t.Fatal(err)
	}
	factory.Start(ctx.Done())
	factory.WaitForCacheSync(ctx.Done())
	t.Cleanup(func() { cancel(); factory.Shutdown() })

	state := framework.NewCycleState()
	result, status, _ := f.RunPreFilterPlugins(ctx, state, r.pod)
	if !status.IsSuccess() || (!result.AllNodes() && !result.NodeNames.Has(r.node.Name)) {
		return false, status.Message()
	}
	info, err := snapshot.NodeInfos().Get(r.node.Name)
	if err != nil {
		t.Fatal(err)
	}
	status = f.RunFilterPlugins(ctx, state, r.pod, info)
	return status.IsSuccess(), status.Message()
}

// plans reports whether the planner needs only one node of an offering like the row's node for the pod and those on the node.
func plans(r row) bool {
	offering := capacity.Offering{Name: "n", Labels: maps.Clone(r.node.Labels), Taints: r.node.Spec.Taints, Cost: 1,
		Allocatable: capacity.ResourcesOf(r.node.Status.Allocatable), Domains: []capacity.Domain{{Name: "a", Available: 1}}}
	delete(offering.Labels, corev1.LabelHostname)
	in := plan.Cluster{ID: "c"}
	for _, pod := range append(slices.Clone(r.on), r.pod) {
		if podneeds.IsTerminal(pod) {
			continue
		}
		profile := podneeds.ProfileOfPod(pod)
		if i := slices.IndexFunc(in.Needs, func(n podneeds.Need) bool { return n.ID == profile.ID() }); i >= 0 {
			in.Needs[i].Count++
			continue
		}
		in.Needs = append(in.Needs, podneeds.Need{ID: profile.ID(), Profile: profile, Count: 1})
	}
	if r.daemon != nil {
		in.Daemons = []podneeds.Daemon{podneeds.DaemonOf(r.daemon)}
	}
	made := plan.Make([]capacity.Offering{offering}, &in)
	return len(made.Launches) == 1 && !slices.ContainsFunc(made.Verdicts, func(v plan.Verdict) bool { return v.Short > 0 })
}

// A DaemonSet's requests are subtracted once, whether or not its pod is created already.
func TestDaemonSetsAreSubtractedOnce(t *testing.T) {
	ds := appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{UID: "agent"},
		Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 2, UpdatedNumberScheduled: 1}}
	ds.Spec.Template.Spec = builders.Pod("ns", "agent").Requests("cpu", "2").Obj().Spec
	cluster := Cluster{Daemons: DaemonsOf([]appsv1.DaemonSet{ds}, 2)}
	n := builders.Node("n").Allocatable("cpu", "8", "pods", "10").Obj()
	if free := cluster.Node(n, nil).Free; free["cpu"] != 6000 || free["pods"] != 9 {
		t.Errorf("a new node has %v free, want 6 cores and 9 pods", free)
	}
	yes := true
	agent := builders.Pod("ns", "agent-x").Requests("cpu", "2").Node("n").Obj()
	agent.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: "agent", UID: "agent", Controller: &yes}}
	if free := cluster.Node(n, []*corev1.Pod{agent}).Free; free["cpu"] != 6000 || free["pods"] != 9 {
		t.Errorf("with its DaemonSet's pod the node has %v free, want 6 cores and 9 pods", free)
	}
	tainted := builders.Node("t").Taint("gpu", "yes", corev1.TaintEffectNoSchedule).Allocatable("cpu", "8").Obj()
	if free := cluster.Node(tainted, nil).Free; free["cpu"] != 8000 {
		t.Errorf("a node that the DaemonSet does not tolerate has %v free", free)
	}
}

// Users may create a DaemonSet that requests 100,000 CPUs.
func TestDaemonSetsWhosePodsDoNotRunAreIgnored(t *testing.T) {
	for name, status := range map[string]appsv1.DaemonSetStatus{
		"it selects no node yet":            {},
		"a quota refuses its pods":          {DesiredNumberScheduled: 10, NumberUnavailable: 10},
		"its pods fit nowhere":              {DesiredNumberScheduled: 10, UpdatedNumberScheduled: 10, NumberUnavailable: 10},
		"it selects one node of ten":        {DesiredNumberScheduled: 1, UpdatedNumberScheduled: 1},
		"the pods of its update do not fit": {DesiredNumberScheduled: 10, UpdatedNumberScheduled: 5, NumberUnavailable: 5},
	} {
		if daemons := DaemonsOf([]appsv1.DaemonSet{{Status: status}}, 10); len(daemons) > 0 {
			t.Errorf("%s: it takes room", name)
		}
	}
}

func TestAntiAffinityBetweenWorkloadsFollowsPodsThatMove(t *testing.T) {
	for _, key := range []string{corev1.LabelHostname, zone} {
		for _, pods := range [][]*corev1.Pod{{pod("1", db), pod("2", apart(key, "db"))}, {pod("2", apart(key, "db")), pod("1", db)}} {
			var c Cluster
			original := []Node{c.Node(worker("a").Obj(), pods[:1]), c.Node(worker("b").Zone("b").Obj(), nil), c.Node(worker("c").Zone("b").Obj(), nil)}
			nodes := Together(original)
			moves := c.Pod(pods[0])
			other := c.Pod(pods[1])
			fitting := func(nodes []*Node) (names string) {
				for _, n := range nodes {
					if pods, _ := n.Fits(&other); pods > 0 {
						names += n.Name
					}
				}
				return names
			}
			before := fitting(nodes)
			nodes[0].Release(&moves, 1)
			nodes[1].Take(&moves, 1)
			want := map[string]string{corev1.LabelHostname: "ac", zone: "a"}[key]
			if after, untouched := fitting(nodes), fitting(Together(original)); before != "bc" || after != want || untouched != "bc" {
				t.Errorf("%s: pod %s fits on %s, after the move on %s, and on the originals %s; want bc, %s, bc", key, pods[1].Name, before, after, untouched, want)
			}
		}
	}
}
