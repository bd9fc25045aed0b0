package gangs_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
)

type cluster struct {
	*testing.T
	rollup  *podneeds.Rollup
	tracker *gangs.Tracker
	all     []*corev1.Pod
	result  gangs.Result
}

// newCluster has the managed node "machine", the node "static" with three CPUs for pods that tolerate it, and Volcano's default queue.
func newCluster(t *testing.T) *cluster {
	c := &cluster{T: t, rollup: podneeds.NewRollup(), tracker: gangs.NewTracker()}
	c.rollup.UpsertNode(builders.Node("machine").Machine("machine").Allocatable("cpu", "8", "pods", "10").Obj())
	c.rollup.UpsertNode(builders.Node("static").Taint("static", "", corev1.TaintEffectNoSchedule).Allocatable("cpu", "3", "pods", "10").Obj())
	c.queue("default", "spec: {}")
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) object(fields string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	c.must(yaml.Unmarshal([]byte("---\n{"+fields+"}"), &u.Object))
	return u
}

func (c *cluster) set(resource, namespace, name, fields string) gangs.Key {
	i := slices.IndexFunc(gangs.Kinds(), func(k gangs.Kind) bool { return k.Resource.GroupResource().String() == resource })
	u := c.object(fields)
	u.SetNamespace(namespace)
	u.SetName(name)
	c.tracker.Set(gangs.Kinds()[i], u)
	return gangs.Key{Kind: gangs.Kinds()[i], Namespace: namespace, Name: name}
}

func (c *cluster) volcano(name, fields string) gangs.Key {
	return c.set("podgroups.scheduling.volcano.sh", "ns", name, fields)
}
func (c *cluster) queue(name, fields string) { c.set("queues.scheduling.volcano.sh", "", name, fields) }
func (c *cluster) kai(fields string)         { c.set("podgroups.scheduling.run.ai", "ns", "g", fields) }

type option func(*builders.PodBuilder)

func ofKAI(b *builders.PodBuilder) {
	b.Scheduler("kai-scheduler").Annotation(pending.AnnotationKAI, "g")
}
func tolerant(b *builders.PodBuilder)  { b.Tolerates("static", corev1.TaintEffectNoSchedule) }
func withPort(b *builders.PodBuilder)  { b.HostPort(80) }
func overZones(b *builders.PodBuilder) { b.Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule) }
func large(b *builders.PodBuilder)     { b.Requests("cpu", "2") }
func succeeded(b *builders.PodBuilder) { b.Node("machine").Phase(corev1.PodSucceeded) }
func on(node string) option            { return func(b *builders.PodBuilder) { b.Node(node) } }
func says(message string) option       { return func(b *builders.PodBuilder) { b.Unschedulable(message) } }
func scheduler(name string) option     { return func(b *builders.PodBuilder) { b.Scheduler(name) } }
func annotated(k, v string) option     { return func(b *builders.PodBuilder) { b.Annotation(k, v) } }
func proposed(node string) option {
	return says("Pod ns/p can possibly be assigned to " + node + ", once")
}

// pods adds pods of Volcano's PodGroup g, with one CPU each and without requests.
func (c *cluster) pods(n int, options ...option) []*corev1.Pod {
	for range n {
		name := fmt.Sprintf("p%02d", len(c.all))
		b := builders.Pod("ns", name).UID(name).Owner("ReplicaSet", "r").Requests("cpu", "1").Scheduler("volcano").Annotation(pending.AnnotationVolcano, "g")
		for _, o := range options {
			o(b)
		}
		c.all = append(c.all, b.Obj())
		c.upsert(b.Obj())
	}
	return c.all[len(c.all)-n:]
}

func (c *cluster) upsert(pod *corev1.Pod) {
	c.must(c.rollup.UpsertPod(pod))
	c.tracker.SetPod(pod)
}

func (c *cluster) request(pods []*corev1.Pod) {
	for _, pod := range pods {
		request := demand.RequestFor(pod, podneeds.ProfileOfPod(pod))
		c.must(c.rollup.UpsertRequest(request))
		c.tracker.SetRequest(request)
	}
}

func (c *cluster) requested(n int, options ...option) { c.request(c.pods(n, options...)) }

// verdict gives all needs one verdict, some time after the start.
func (c *cluster) verdict(after time.Duration, state plan.VerdictState) {
	c.tracker.SetVerdicts(time.Unix(0, 0).Add(after), func(string) plan.VerdictState { return state })
}

// expect compares the rows of the next roll-up. A row is its count, and then the name, minimum and topology key of its group.
func (c *cluster) expect(want ...string) {
	c.Helper()
	c.result = c.tracker.Apply(c.rollup)
	var got []string
	for _, need := range c.rollup.Snapshot().Needs {
		row := fmt.Sprint(need.Count)
		if g := need.Profile.Group; g != nil {
			row = strings.TrimSpace(fmt.Sprintf("%s %s min %d %s", row, strings.TrimPrefix(g.Name, "ns/"), g.MinCount, g.TopologyKey))
		}
		got = append(got, row)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		c.Errorf("the rows are %q, want %q", got, want)
	}
}

func (c *cluster) expectWarning(part string) {
	c.Helper()
	for _, warning := range c.result.Warnings {
		if strings.Contains(warning, part) {
			return
		}
		c.Log(warning)
	}
	c.Errorf("no warning contains %q", part)
}

func TestAGangAsksForWhatItsMinimumLacks(t *testing.T) {
	type pods struct {
		n       int
		options []option
	}
	of := func(n int, options ...option) pods { return pods{n, options} }
	tried := says("0/2 nodes are unavailable: 2 Insufficient cpu.")
	rack := annotated(eviction.AnnotationRequiredTopology, "rack")
	for name, test := range map[string]struct {
		pods []pods
		want []string
	}{
		"as many pods":               {[]pods{of(8)}, []string{"8 g min 8"}},
		"more pods":                  {[]pods{of(10)}, []string{"10 g min 8"}},
		"fewer pods":                 {[]pods{of(7)}, nil},
		"two shapes":                 {[]pods{of(1, large), of(7)}, []string{"1 g min 8", "7 g min 8"}},
		"the other annotation":       {[]pods{of(8, annotated(pending.AnnotationVolcano, ""), annotated(pending.AnnotationVolcanoAlias, "g"))}, []string{"8 g min 8"}},
		"a renamed Volcano":          {[]pods{of(8, scheduler("batch"))}, []string{"8 g min 8"}},
		"another scheduler":          {[]pods{of(7, scheduler("default-scheduler"))}, []string{"7"}},
		"some run on a machine":      {[]pods{of(3, on("machine")), of(5)}, []string{"8 g min 8"}},
		"some run on a static node":  {[]pods{of(3, on("static")), of(7)}, []string{"7 g min 5"}},
		"some have succeeded":        {[]pods{of(6, succeeded), of(2)}, []string{"2 g min 2"}},
		"too few, and some run":      {[]pods{of(3, on("machine")), of(2)}, []string{"3 g min 8"}},
		"proposed for a machine":     {[]pods{of(3, proposed("machine")), of(5, tried)}, []string{"8 g min 8"}},
		"proposed for a static node": {[]pods{of(2, tolerant, proposed("static")), of(6, tolerant, tried)}, []string{"6 g min 6"}},
		"untried, and some fit":      {[]pods{of(8, tolerant)}, []string{"5 g min 5"}},
		"untried, and some may fit":  {[]pods{of(8, tolerant, overZones)}, []string{"8 g min 5"}},
		"one for each node":          {[]pods{of(8, tolerant, withPort)}, []string{"7 g min 7"}},
		"tried, and not all marked":  {[]pods{of(7, tolerant), of(1, tolerant, tried)}, []string{"5 g min 5"}},
		"tried, and none fits":       {[]pods{of(8, tolerant, tried)}, []string{"8 g min 8"}},
		"all missing seem to fit":    {[]pods{of(6, succeeded), of(2, tolerant)}, []string{"2 g min 2"}},
		"one rack":                   {[]pods{of(8, tolerant, annotated(demand.AnnotationSameTopology, "rack"))}, []string{"8 g min 8 rack"}},
		"one rack for the workers":   {[]pods{of(1), of(7, rack)}, []string{"1 g min 1", "7 workload/replicaset.r min 7 rack"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.volcano("g", "spec: {minMember: 8}")
			for _, p := range test.pods {
				c.requested(p.n, p.options...)
			}
			c.expect(test.want...)
			version := c.rollup.Version()
			c.expect(test.want...)
			if c.rollup.Version() != version {
				t.Error("a second call has changed the roll-up")
			}
		})
	}
}

func TestTheRollUpFollowsChanges(t *testing.T) {
	const overLimit = "{transitionID: '9', reasons: [{reason: OverLimit}]}"
	for name, story := range map[string]func(*cluster){
		"a gang waits for its last request": func(c *cluster) {
			c.volcano("g", "spec: {minMember: 4}")
			c.requested(3, says("no room"))
			last := c.pods(1, large)
			c.expect()
			version := c.rollup.Version()
			c.request(last)
			if c.rollup.Version() == version {
				c.Error("the request causes no roll-up")
			}
			c.expect("1 g min 4", "3 g min 4")
		},
		"a master with static room needs no request": func(c *cluster) {
			c.kai("spec: {minMember: 4}")
			c.pods(1, ofKAI, tolerant)
			c.requested(3, ofKAI)
			c.expect("3 g min 3")
		},
		"Volcano swaps the nodes of members": func(c *cluster) {
			c.volcano("g", "spec: {minMember: 4}")
			c.requested(1, tolerant, proposed("static"))
			c.requested(3, tolerant, says("0/2 nodes are unavailable"))
			c.expect("3 g min 3")
			swapped := c.all[0].DeepCopy()
			swapped.Status = c.all[1].Status
			c.upsert(swapped)
			c.expect("3 g min 3")
		},
		"the members for the static node are bound last": func(c *cluster) {
			c.kai("spec: {minMember: 5}")
			c.requested(5, ofKAI, tolerant)
			c.expect("2 g min 2")
			for _, pod := range c.all[:2] {
				pod.Spec.NodeName = "machine"
				c.upsert(pod)
				c.expect("2 g min 2")
			}
		},
		"the annotation comes and goes": func(c *cluster) {
			c.volcano("g", "spec: {minMember: 2}")
			c.requested(1)
			c.requested(1, annotated(pending.AnnotationVolcano, ""))
			c.expect("1")
			late := c.all[1].DeepCopy()
			late.Annotations[pending.AnnotationVolcano] = "g"
			c.upsert(late)
			c.expect("2 g min 2")
			c.upsert(c.all[1])
			c.expect("1")
		},
		"a PodGroup is read before the watch has it": func(c *cluster) {
			c.requested(3)
			c.expect()
			c.tracker.Answer(c.result.Unseen[0], c.object("spec: {minMember: 3}"), nil)
			c.expect("3 g min 3")
			key := c.volcano("g", "spec: {minMember: 2}")
			c.expect("3 g min 2")
			c.tracker.Delete(key)
			c.expect("3")
			c.expectWarning("does not exist")
		},
		"a PodGroup is forbidden, and then malformed": func(c *cluster) {
			c.requested(3)
			c.expect()
			c.tracker.Answer(c.result.Unseen[0], nil, errors.New("forbidden"))
			c.expect("3")
			c.expectWarning("forbidden")
			for _, spec := range []string{"{minMember: many}", "{minMember: -1}", "{minMember: 9999999999}", "7"} {
				c.volcano("g", "spec: "+spec)
				c.expect("3")
				c.expectWarning("spec.minMember")
			}
		},
		"a gang gets no node while its queue cannot be read": func(c *cluster) {
			c.volcano("g", "spec: {minMember: 3, queue: team}")
			c.requested(3)
			c.expect()
			queue := c.result.Unseen[0]
			c.tracker.Answer(queue, nil, errors.New("forbidden"))
			c.expect()
			c.tracker.Answer(queue, nil, gangs.ErrNotListed)
			c.expect("3 g min 3")
			c.queue("team", "spec: {capability: {cpu: many}}")
			c.expect()
			c.queue("team", "spec: {capability: {cpu: 3}}")
			c.expect("3 g min 3")
		},
		"a queue limits a gang": func(c *cluster) {
			c.volcano("g", "spec: {minMember: 4}, status: {phase: Pending}")
			c.requested(6)
			c.queue("parent", "spec: {parent: default, capability: {cpu: 3}}")
			c.queue("root", "spec: {capability: {cpu: 1}}")
			for fields, want := range map[string][]string{
				"spec: {capability: {cpu: 3}}":                                nil,
				"spec: {capability: {cpu: 5000m}}":                            {"5 g min 4"},
				"spec: {capability: {cpu: 5}}, status: {allocated: {cpu: 2}}": nil,
				"spec: {capability: {cpu: 0, example.com/gpu: 0}}":            {"6 g min 4"},
				"spec: {capability: {cpu: much}}":                             nil,
				"spec: {deserved: {cpu: 1}, parent: root}":                    {"6 g min 4"},
				"spec: {parent: parent}":                                      nil,
				"status: {state: Closed}":                                     nil,
			} {
				c.Log(fields)
				c.queue("default", fields)
				c.expect(want...)
			}
		},
		"two gangs share a queue": func(c *cluster) {
			c.queue("default", "spec: {capability: {cpu: 6}}")
			c.volcano("g", "spec: {minMember: 4}")
			c.volcano("h", "spec: {minMember: 4}")
			c.requested(4)
			c.requested(4, annotated(pending.AnnotationVolcano, "h"))
			c.expect("4 g min 4")
			c.volcano("h", "spec: {minMember: 4}, status: {phase: Inqueue}")
			c.expect("4 h min 4")
		},
		"a queue limits single pods": func(c *cluster) {
			c.queue("default", "spec: {capability: {cpu: 3}}")
			c.volcano("g", "spec: {minMember: 1}")
			c.pods(1, on("static"))
			c.requested(4, says("no room"))
			c.pods(4)
			c.expect("2")
		},
		"KAI refuses a gang for a while": func(c *cluster) {
			c.requested(2, ofKAI)
			c.kai("spec: {minMember: 2}")
			c.expect("2 g min 2")
			c.kai("spec: {minMember: 2}, status: {schedulingConditions: [" + overLimit + "]}")
			c.expect()
			c.kai("spec: {minMember: 2}, status: {schedulingConditions: [{transitionID: '10'}, " + overLimit + "]}")
			c.expect("2 g min 2")
		},
		"KAI's condition is stale while members run": func(c *cluster) {
			c.kai("spec: {minMember: 2}, status: {schedulingConditions: [" + overLimit + "]}")
			c.requested(2, ofKAI, on("machine"))
			c.requested(1, ofKAI)
			c.expect("3 g min 2")
			c.requested(1, ofKAI, says("team quota has reached the allowable limit of GPUs"))
			c.expect("2 g min 2")
		},
		"KAI has subgroups and a level": func(c *cluster) {
			c.requested(6, ofKAI)
			c.kai("spec: {subGroups: [{name: a, minMember: 1}, {name: b, minSubGroup: 1}, {name: c, parent: b, minMember: 3}, " +
				"{name: d, parent: b, minMember: 2}, {}], topologyConstraint: {topology: t, requiredTopologyLevel: rack}}")
			c.expect()
			c.set("topologies.kai.scheduler", "", "t", "spec: {levels: [{nodeLabel: example.com/rack, alias: rack}]}")
			c.expect("6 g min 3 example.com/rack")
		},
		"a gang that does not use its static room gets nodes for all": func(c *cluster) {
			c.kai("spec: {minMember: 8}")
			c.requested(8, ofKAI, tolerant)
			c.expect("5 g min 5")
			c.verdict(0, plan.VerdictInFlight)
			c.expect("5 g min 5")
			c.verdict(time.Hour, plan.VerdictMet)
			c.expect("5 g min 5")
			c.verdict(time.Hour+time.Minute, plan.VerdictMet)
			c.expect("8 g min 8")
			c.verdict(2*time.Hour, plan.VerdictInFlight)
			c.expect("8 g min 8")
		},
		"a gang without stock leaves the queue to others": func(c *cluster) {
			c.queue("default", "spec: {capability: {cpu: 4}}")
			c.volcano("g", "spec: {minMember: 4}")
			c.volcano("h", "spec: {minMember: 2}")
			c.requested(4)
			c.requested(2, annotated(pending.AnnotationVolcano, "h"))
			c.expect("4 g min 4")
			c.verdict(0, plan.VerdictShort)
			c.expect("2 h min 2", "4 g min 4")
		},
		"spare pods of one subgroup do not stand for another": func(c *cluster) {
			in := func(name string) option {
				return func(b *builders.PodBuilder) { b.Label("kai.scheduler/subgroup-name", name) }
			}
			c.kai("spec: {subGroups: [{name: loaders, minMember: 1}, {name: workers, minMember: 3}]}")
			c.requested(3, ofKAI, in("workers"), large)
			c.requested(4, ofKAI, in("loaders"))
			c.expect("1 g min 4", "3 g min 4")
			for _, pod := range c.all[:4] {
				pod.Spec.NodeName = "machine"
				c.upsert(pod)
			}
			c.expect("3 g min 4", "4 g min 4")
		},
		"a forbidden kind delays no pod": func(c *cluster) {
			c.tracker.Forbid(c.volcano("other", "spec: {}").Kind, errors.New("forbidden"))
			c.requested(3)
			c.expect("3")
			c.expectWarning("forbidden")
		},
		"a gang of Kubernetes counts static room unless it has a topology": func(c *cluster) {
			const gang = "schedulingPolicy: {gang: {minCount: 8}}"
			c.requested(9, tolerant, func(b *builders.PodBuilder) { b.Scheduler("drover-scheduler").SchedulingGroup("g") })
			c.set("podgroups.scheduling.k8s.io", "ns", "g", "spec: {"+gang+"}")
			c.expect("6 g min 5")
			c.set("podgroups.scheduling.k8s.io", "ns", "g", "spec: {"+gang+", schedulingConstraints: {topology: [{key: rack}]}}")
			c.expect("9 g min 8")
		},
		"a booking keeps its row": func(c *cluster) {
			c.volcano("g", "spec: {minMember: 4}")
			for _, pod := range c.pods(2) {
				request := demand.RequestFor(pod, podneeds.ProfileOfPod(pod))
				request.Labels["fleet.lucy.sh/booking"] = "b"
				c.must(c.rollup.UpsertRequest(request))
			}
			c.expect("2")
		},
	} {
		for _, onAllNodes := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/on all nodes: ", onAllNodes), func(t *testing.T) {
				c := newCluster(t)
				c.rollup.SetCountsOnAllNodes(onAllNodes)
				story(c)
			})
		}
	}
}

func TestOnlyMembersOfAGangKeepTheirNode(t *testing.T) {
	c := newCluster(t)
	pods := c.pods(2, on("machine"))
	for _, step := range []struct {
		minMember int
		row       string
		staying   int32
	}{{1, "2", 0}, {2, "2 g min 2", 2}, {1, "2", 0}} {
		c.volcano("g", fmt.Sprintf("spec: {minMember: %d}", step.minMember))
		c.expect(step.row)
		c.upsert(pods[0])
		staying := c.rollup.SurveyAt(time.Time{}).Unprotected["machine"]
		if inGang := c.tracker.InGang(pods[0]); staying != step.staying || inGang != (staying > 0) {
			t.Errorf("minMember %d: %d pods stay, want %d; InGang is %t", step.minMember, staying, step.staying, inGang)
		}
	}
}

func TestARunningGroupOfKubernetesHasAMinimumWithoutRequests(t *testing.T) {
	native := func(b *builders.PodBuilder) { b.Scheduler("drover-scheduler").SchedulingGroup("g") }
	for _, test := range []struct{ version, spec, want string }{
		{"v1alpha2", "{schedulingPolicy: {gang: {minCount: 3}}}", "3 g min 3"},
		{"v1alpha2", "{disruptionMode: PodGroup}", "3 g min 2"},
		{"v1alpha2", "{disruptionMode: Pod}", "3 g min 0"},
		{"v1beta1", "{disruptionMode: {all: {}}}", "3 g min 2"},
		{"v1beta1", "{disruptionMode: {single: {}}}", "3 g min 0"},
	} {
		c := newCluster(t)
		c.pods(3, native, on("machine"))
		for _, kind := range gangs.Kinds() {
			if kind.Resource.GroupVersion().String() == "scheduling.k8s.io/"+test.version {
				c.tracker.Set(kind, c.object("metadata: {namespace: ns, name: g}, spec: "+test.spec))
			}
		}
		c.expect(test.want)
		c.requested(1, native)
		c.expect("4" + test.want[1:])
	}
}
