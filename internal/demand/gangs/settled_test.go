package gangs_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestRunningPodsAddNoWork(t *testing.T) {
	allocations := func(pods int) float64 {
		c := newCluster(t)
		c.volcano("g", "spec: {minMember: 2}")
		c.pods(pods, on("machine"))
		return testing.AllocsPerRun(10, func() { c.tracker.Apply(c.rollup) })
	}
	if few, many := allocations(2), allocations(200); many > few {
		t.Errorf("%v allocations for 200 pods, and %v for 2", many, few)
	}
}

func TestARunningGangFollowsChanges(t *testing.T) {
	for name, test := range map[string]struct {
		change func(c *cluster, group gangs.Key)
		want   []string
	}{
		"a new pod":        {func(c *cluster, _ gangs.Key) { c.pods(1, on("machine")) }, []string{"3 g min 2"}},
		"another minimum":  {func(c *cluster, _ gangs.Key) { c.volcano("g", "spec: {minMember: 1}") }, []string{"2"}},
		"no more PodGroup": {func(c *cluster, group gangs.Key) { c.tracker.Delete(group) }, []string{"2"}},
		"a booking": {func(c *cluster, _ gangs.Key) {
			request := demand.RequestFor(c.all[0], podneeds.ProfileOfPod(c.all[0]))
			request.Labels["fleet.lucy.sh/booking"] = "b"
			c.must(c.rollup.UpsertRequest(request))
			c.tracker.SetRequest(request)
		}, []string{"2"}},
		"another roll-up": {func(c *cluster, _ gangs.Key) {
			c.rollup = newCluster(c.T).rollup
			for _, pod := range c.all {
				c.must(c.rollup.UpsertPod(pod))
			}
		}, []string{"2 g min 2"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			group := c.volcano("g", "spec: {minMember: 2}")
			c.pods(2, on("machine"))
			c.expect("2 g min 2")
			test.change(c, group)
			c.expect(test.want...)
		})
	}
}

func TestARunningGangFollowsTheOlderVersionOfItsPodGroup(t *testing.T) {
	c := newCluster(t)
	c.pods(2, on("machine"), scheduler("drover-scheduler"), func(b *builders.PodBuilder) { b.SchedulingGroup("g") })
	c.expect("2 g min 0")
	c.tracker.Set(gangs.NativeKinds()[1], c.object("metadata: {namespace: ns, name: g}, spec: {schedulingPolicy: {gang: {minCount: 2}}}"))
	c.expect("2 g min 2")
}

func TestARunningGangUsesItsQueueUntilItsPodsAreGone(t *testing.T) {
	c := newCluster(t)
	c.volcano("g", "spec: {minMember: 2}")
	running := c.pods(2, on("machine"))
	c.expect("2 g min 2")
	c.queue("default", "spec: {capability: {cpu: 2}}")
	c.volcano("next", "spec: {minMember: 1}")
	c.requested(1, annotated(pending.AnnotationVolcano, "next"))
	c.expect("2 g min 2")
	key := types.NamespacedName{Namespace: "ns", Name: running[1].Name}
	c.rollup.DeletePod(key)
	c.tracker.DeletePod(key)
	c.expect("1", "1 g min 2")
}
