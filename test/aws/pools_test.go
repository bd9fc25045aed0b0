package aws

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/pages"
)

// follow runs the commands in a section of the guide for EKS.
func (b *bench) follow(section string) {
	b.t.Helper()
	commands, err := pages.Commands(filepath.Join(b.root, "docs/karpenter.md"), section, "kubectl", "helm")
	b.check(err)
	b.check(unless(len(commands) > 0, "the section %q has no commands", section))
	for _, c := range commands {
		b.must(c.Args...)
	}
}

// awaitNoMarks waits until NodePools, NodeClaims and Nodes have nothing of Drover's but the label that gives a NodePool back.
func (b *bench) awaitNoMarks() {
	b.t.Helper()
	b.eventually("Drover's marks are removed", func() error {
		all := strings.ReplaceAll(b.kubectl("get", "nodepools,nodeclaims,nodes", "-o=yaml"), "fleet.lucy.sh/managed", "")
		return unless(!strings.Contains(all, "fleet.lucy.sh/") && !strings.Contains(all, "do-not-disrupt"), "the objects are:\n%s", all)
	})
}

func TestTheGuideLeadsToDroverAndBack(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.apply(nodePool("general", "default", in(corev1.LabelInstanceTypeStable, "m5.large")))
	b.deploy(1, app("earlier", "cpu", "1500m"))
	b.awaitRunning("earlier", 1)
	expect := func(byKarpenter, byDrover int) {
		t.Helper()
		planned := map[bool]int{}
		for _, claim := range b.claims("general") {
			planned[claim.GetGenerateName() != ""]++ // only Karpenter lets the API server generate the name
		}
		if planned[true] != byKarpenter || planned[false] != byDrover || len(b.launches()) != byKarpenter+byDrover {
			t.Fatalf("Karpenter has planned %d nodes and Drover %d, want %d and %d and no other launch", planned[true], planned[false], byKarpenter, byDrover)
		}
	}
	b.follow("Install")
	b.follow("Take a NodePool over")
	b.awaitEvent("general", "Drover launches and removes")
	b.follow("Get the first node")
	expect(1, 3)

	b.follow("Give the NodePool back")
	b.awaitNoMarks()
	b.deploy(1, app("later", "cpu", "1500m"))
	b.awaitRunning("later", 1)
	expect(2, 3)

	b.follow("Take a NodePool over")
	b.eventually("the manager has all nodes again", func() error {
		names := strings.Fields(b.kubectl("get", "nodes", "-l", "fleet.lucy.sh/machine", "-o=name"))
		return unless(len(names) == 5, "it has %v", names)
	})
	b.follow("Uninstall")
	b.awaitNoMarks()
	expect(2, 3)
}

func TestChangesOfANodePoolAreFollowed(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.apply(nodePool("web", "default", in(corev1.LabelInstanceTypeStable, "m5.large"), in(capacityTypeLabel, "on-demand")),
		nodePool("impossible", "default", in(corev1.LabelInstanceTypeStable, "z9.large")))
	change := func(spec string) { b.kubectl("patch", "nodepool", "web", "--type=merge", "-p", "spec: "+spec) }
	change(`{limits: {cpu: "2"}}`)
	b.install("karpenter.nodePools.names={web,impossible}")
	b.awaitEvent("impossible", "Karpenter keeps the NodePool: spec.template.spec.requirements: node.kubernetes.io/instance-type In [z9.large]")
	b.awaitEvent("web", "Drover launches and removes")

	b.deploy(2, app("web", "cpu", "1500m"))
	b.awaitRunning("web", 1)
	if got := len(b.claims("web")); got != 1 {
		t.Errorf("there are %d NodeClaims, and the limit allows one", got)
	}
	change(`{limits: {cpu: "10"}}`)
	b.awaitRunning("web", 2)

	old := b.instances()
	change(`{template: {metadata: {labels: {release: next}}, spec: {expireAfter: 100h, terminationGracePeriod: 2h}}}`)
	b.eventually("a node that has drifted is replaced", func() error {
		return unless(slices.ContainsFunc(old, func(l machines.Launch) bool { return b.launchOf(l.Node).Terminated }), "all still run")
	})
	if got := b.kubectl("get", "nodeclaims", "-l", "release=next", "-o=jsonpath={.items[0].spec.expireAfter} {.items[0].spec.terminationGracePeriod}"); !strings.HasPrefix(got, "100h") || !strings.Contains(got, " 2h") {
		t.Errorf("the replacement has the expiry and the grace period %q", got)
	}
	b.awaitRunning("web", 2)

	change(`{limits: {cpu: "99"}, template: {spec: {requirements: [{key: node.kubernetes.io/instance-type, operator: In, values: [m5.large, m5.xlarge], minValues: 2}]}}}`)
	b.deploy(1, app("large", "cpu", "3"))
	b.awaitEvent("web", "NotHonoured: spec.template.spec.requirements: minValues: 2")
}

func TestAGracePeriodEndsProtectedPodsAfterDrift(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.apply(nodePool("jobs", "default", in(corev1.LabelInstanceTypeStable, "m5.large"), in(capacityTypeLabel, "on-demand")))
	change := func(spec string) { b.kubectl("patch", "nodepool", "jobs", "--type=merge", "-p", "spec: "+spec) }
	change(`{template: {spec: {terminationGracePeriod: 40s}}, disruption: {budgets: [{nodes: "100%"}]}}`)
	b.install("autoscaler.config.policy.surveyPeriod=3s", "autoscaler.config.policy.replacement.maxNodes=100%")
	b.takeOver("jobs")
	b.deploy(2, app("job", "cpu", "1500m").Annotation("karpenter.sh/do-not-disrupt", "true"))
	old := b.awaitLaunches("job", 2)
	b.kubectl("annotate", "node", old[0].Node, "cluster-autoscaler.kubernetes.io/scale-down-disabled=true")

	change(`{template: {metadata: {labels: {release: next}}}}`)
	b.awaitTermination(old[1])
	b.awaitRunning("job", 2)
	if at := b.kubectl("get", "nodeclaim", old[0].NodeClaim, "-o=jsonpath={.metadata.deletionTimestamp}"); at != "" || len(b.launches()) != 3 {
		t.Errorf("got %v and the deletion time %q, want that the protected Node stays, and one replacement", b.launches(), at)
	}
}
