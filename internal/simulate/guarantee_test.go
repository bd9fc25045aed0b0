package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

const (
	// guaranteedLaunches is the longest time for which a pod may wait while a new node would take it, in launch times.
	guaranteedLaunches = 3
	// promptWithin is how much longer than one launch most pods may wait.
	promptWithin = 15 * time.Second
)

// No seed is known to have waste here, so none may.
var guarantee = property{name: "guarantee", generate: randomServices, judge: judgeGuarantee}

// serviceClusters is how many clusters TestNoPodWaitsForEver tries by default.
var serviceClusters = 48

// TestNoPodWaitsForEver checks the guarantee of docs/scheduling.md in random clusters.
func TestNoPodWaitsForEver(t *testing.T) {
	tallies := map[string]*tally{}
	for _, v := range guarantee.check(t, serviceClusters) {
		for _, group := range []string{"all", v.scheduler} {
			tallies[group] = cmp.Or(tallies[group], &tally{}).add(v.tally)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(tallies)) {
		t.Logf("%s: %s", group, tallies[group])
	}
	// A few clusters say nothing about shares.
	if all := tallies["all"]; all != nil && all.clusters >= 40 && (100*all.slow > all.helpable || 20*all.unused > all.launched) {
		t.Errorf("want at least 99%% of the pods prompt, and at most 5%% of the nodes without a pod; DROVER_LIST=1 lists the others")
	}
}

func judgeGuarantee(ctx context.Context, scenario *Scenario) (verdict, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := newReferee(ctx)
	result, err := runWith(ctx, scenario, r.watch())
	if err != nil {
		return verdict{}, err
	}
	sum, findings := r.sum(scenario, result)
	return verdict{findings: append(harmIn(result), findings...), figures: result.Figures, scheduler: schedulerOf(scenario), tally: sum}, nil
}

// longestLaunch returns the launch time of the slowest node that has registered, as any pod may have been planned for it. It is at least
// launchTime: Drover's own delays do not shrink with faster nodes.
func (r *referee) longestLaunch() time.Duration {
	longest := launchTime
	for n := range r.uses {
		longest = max(longest, n.behaviour.Launch.Duration+n.behaviour.Register.Duration+n.behaviour.Usable.Duration)
	}
	return longest
}

func schedulerOf(scenario *Scenario) string {
	c := &scenario.Clusters[0]
	if !ptr.Deref(c.Nominations, true) {
		return c.Scheduler + " without nominations"
	}
	return c.Scheduler
}

// Kinds of findings.
const (
	podWaits, podSlow     = "WAITS", "slow"
	nodeEmpty, nodeUnused = "EMPTY", "unused"
)

// tally counts the pods and nodes of some clusters.
type tally struct {
	clusters, violated int
	// pods counts all, and late those that have waited longer than prompt.
	pods, late int
	// helpable counts the pods that got a node or could have, and slow those that a new node would have taken for longer than prompt.
	helpable, slow   int
	launched, unused int
}

func (t *tally) add(o tally) *tally {
	return &tally{t.clusters + o.clusters, t.violated + o.violated, t.pods + o.pods, t.late + o.late, t.helpable + o.helpable, t.slow + o.slow,
		t.launched + o.launched, t.unused + o.unused}
}

func (t *tally) String() string {
	percent := func(part, whole int) float64 { return 100 * float64(part) / float64(max(whole, 1)) }
	return fmt.Sprintf("%d of %d clusters fail; %.2f%% of %d pods wait at most a launch and %s while a new node would help (%.2f%% of all %d, for any reason); "+
		"%.2f%% of %d nodes never get a pod", t.violated, t.clusters, percent(t.helpable-t.slow, t.helpable), t.helpable, promptWithin,
		percent(t.pods-t.late, t.pods), t.pods, percent(t.unused, t.launched), t.launched)
}

// sum counts the pods and nodes. Of the pods of a workload, only the one with the longest wait of each kind is a finding.
func (r *referee) sum(scenario *Scenario, result *Result) (t tally, findings []finding) {
	r.pass(epoch.Add(scenario.Until.Duration))
	guaranteed := time.Duration(guaranteedLaunches+r.extraLaunches) * r.longestLaunch()
	prompt := r.longestLaunch() + promptWithin
	t = tally{clusters: 1, pods: len(r.waits), launched: result.Launches, unused: result.Launches}
	worst := map[[2]string][]*wait{}
	for _, w := range r.waits {
		t.late += count(w.total > prompt)
		t.helpable += count(w.helpable > 0 || w.pod.node != nil)
		if w.helpable > prompt {
			t.slow++
			key := [2]string{podSlow, w.pod.workload.Name}
			if w.longest > guaranteed {
				key[0] = podWaits
			}
			worst[key] = append(worst[key], w)
		}
	}
	for key, waits := range worst {
		w := slices.MaxFunc(waits, func(a, b *wait) int {
			return cmp.Or(cmp.Compare(a.longest, b.longest), cmp.Compare(b.pod.Name, a.pod.Name))
		})
		findings = append(findings, finding{key[0], fmt.Sprintf("%d pods of %s; %s would have run on %s from %s to %s, and waited %s in all; rules: %s",
			len(waits), key[1], w.pod.Name, w.lastHelper.Name, clockOf(w.end.Add(-w.longest)), clockOf(w.end), w.total.Round(time.Second), rulesOf(w.pod.Pod))})
	}
	// An empty node may become the target of a consolidation just before its reclaim, wait for the pods, and get none: three delays.
	// It may also be kept for pods that wait for other nodes.
	mostEmpty := 3*reclaimDelay(scenario, result) + guaranteed
	for _, u := range r.uses {
		t.unused -= count(u.hadPod)
		where := fmt.Sprintf("%s in %s", u.node.Name, u.node.Labels[zoneKey])
		if u.longest > mostEmpty {
			findings = append(findings, finding{nodeEmpty, fmt.Sprintf("%s has no pod from %s to %s", where, clockOf(u.end.Add(-u.longest)), clockOf(u.end))})
		} else if i := slices.IndexFunc(result.Timeline, func(d Decision) bool { return strings.HasPrefix(d.What, u.node.Name) }); !u.hadPod && i >= 0 {
			findings = append(findings, finding{nodeUnused, fmt.Sprintf("%s, requested at %s: %s", where, result.Timeline[i].Time, result.Timeline[i].Why)})
		}
	}
	slices.SortFunc(findings, func(a, b finding) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.text, b.text)) })
	t.violated = count(hasKind(findings, podWaits) || hasKind(findings, nodeEmpty))
	return t, findings
}

// reclaimDelay returns the longest time for which a machine had to be surplus. The autoscaler extends it after flapping.
func reclaimDelay(scenario *Scenario, result *Result) time.Duration {
	delay := scope.PolicyFrom(scenario.Policy).ConsolidationDelay
	for _, d := range result.Timeline {
		_, text, _ := strings.Cut(d.Why, "has to be surplus for ")
		if extended, err := time.ParseDuration(text); err == nil {
			delay = max(delay, extended)
		}
	}
	return delay
}

func clockOf(t time.Time) time.Duration { return t.Sub(epoch).Round(time.Second) }

// rulesOf names the required rules of a pod.
func rulesOf(p *corev1.Pod) string {
	var rules []string
	add := func(has bool, words ...string) {
		if has {
			rules = append(rules, strings.Join(words, ":"))
		}
	}
	for _, s := range p.Spec.TopologySpreadConstraints {
		add(s.WhenUnsatisfiable == corev1.DoNotSchedule, "spread", filepath.Base(s.TopologyKey))
	}
	terms := func(kind string, terms []corev1.PodAffinityTerm) {
		for _, t := range terms {
			selected := cmp.Or(t.LabelSelector.MatchLabels["app"], "team")
			add(true, kind, filepath.Base(t.TopologyKey), strings.Replace(selected, p.Labels["app"], "self", 1))
		}
	}
	a := cmp.Or(p.Spec.Affinity, &corev1.Affinity{})
	terms("joins", cmp.Or(a.PodAffinity, &corev1.PodAffinity{}).RequiredDuringSchedulingIgnoredDuringExecution)
	terms("avoids", cmp.Or(a.PodAntiAffinity, &corev1.PodAntiAffinity{}).RequiredDuringSchedulingIgnoredDuringExecution)
	add(len(p.Spec.NodeSelector) > 0 || cmp.Or(a.NodeAffinity, &corev1.NodeAffinity{}).RequiredDuringSchedulingIgnoredDuringExecution != nil, "nodes")
	add(len(p.Spec.Volumes) > 0, "volume")
	add(len(p.Spec.Containers[0].Ports) > 0, "port")
	return cmp.Or(strings.Join(rules, " "), "none")
}

// Here the autoscaler launches or reclaims nothing, so the referee has to find each pod that a new node would take, and each empty node.
func TestTheRefereeFindsViolations(t *testing.T) {
	const (
		spread = "topologySpreadConstraints: [{topologyKey: " + zoneKey + ", maxSkew: 1, whenUnsatisfiable: DoNotSchedule, " +
			"labelSelector: {matchLabels: {app: web}}, nodeAffinityPolicy: Ignore}], "
		inZoneA = "nodeSelector: {" + zoneKey + ": a}, "
		agent   = ": {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: " + hostKey + ", labelSelector: {matchLabels: {app: agent}}}]}}, "
	)
	for name, test := range map[string]struct{ policy, rules, cpu, rejects, want string }{
		"a new node would do":               {"dryRun", "", "3", "other", podWaits},
		"the DaemonSet leaves too little":   {"dryRun", "", "3500m", "other", ""},
		"the DaemonSet meets the affinity":  {"dryRun", "affinity: {podAffinity" + agent, "3", "other", podWaits},
		"the DaemonSet is avoided":          {"dryRun", "affinity: {podAntiAffinity" + agent, "3", "other", ""},
		"a new zone evens out the spread":   {"dryRun", spread, "3", "other", podWaits},
		"a full node in zone b is a domain": {"dryRun", spread + inZoneA, "3", "other", ""},
		"an unknown filter rejects the pod": {"dryRun", "", "3", "web", ""},
		"a node is never reclaimed":         {"disableReclaim", "", "3", "other", nodeEmpty},
	} {
		scenario := parse(t, fmt.Sprintf(`
until: 30m
policy: {%s: true}
offerings: [{name: cpu, allocatable: {cpu: "4"}, cost: 1, domains: [{name: a, stock: 9}, {name: c, stock: 9}]}]
nodes: [{offering: "", rejects: {app: %s}}]
clusters:
- id: c
  staticNodes: [{count: 1, allocatable: {cpu: "4"}, labels: {%[5]s: a}}, {count: 1, allocatable: {cpu: "1"}, labels: {%[5]s: b}}]
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {metadata: {labels: {app: agent}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}]
events:
- {cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}},
    spec: {%[3]s containers: [{name: c, resources: {requests: {cpu: "%[4]s"}}}]}}}}
- {at: 5m, cluster: c, delete: {name: web}}
`, test.policy, test.rejects, test.rules, test.cpu, zoneKey))
		v, err := judgeGuarantee(t.Context(), scenario)
		if err != nil {
			t.Fatal(err)
		}
		var kinds []string
		for _, f := range v.findings {
			kinds = append(kinds, f.kind)
		}
		if strings.Join(kinds, " ") != test.want {
			t.Errorf("%s: found %v, want %q", name, v.findings, test.want)
		}
	}
}
